/** Kafka's command-line tools, each command given to both brokers, whose answers must be the same. */
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../eventually.ts";
import type { KafkaTool, KafkaTools, ToolResult } from "../kafka_tools.ts";
import { HOST, type NodeSite, type RunningNode } from "../nodes.ts";
import type { Pair } from "../pair.ts";
import { dataFolder, filesBelow } from "../paths.ts";
import { CheckError, type Report, requireSame, requireTrue } from "../report.ts";

export interface ToolCommand {
  /**
   * Tool and arguments; a word that begins with `FILES/` names a file for commands, with `OWN/` one
   * that the broker has for itself, with `DATA/` files below the broker's `log.dirs`.
   */
  readonly line: string;
  readonly input?: string;
  /** What both must say, so that they do not agree by failing alike. */
  readonly says: RegExp;
  /** It takes a while until they say it: they are asked until they do. */
  readonly settles?: true;
  /** It goes to the controller's listener. */
  readonly toController?: true;
  /** Picks what is compared, where ids must still be told apart. */
  readonly select?: (output: string) => string;
  /** Brings into one form what may differ. */
  readonly normalise?: (output: string) => string;
}

/** Where the files lie that commands name. */
export const commandFile = (name: string) => `${dataFolder("tools")}/${name}`;

/** The same for a file that is not the same for both brokers. */
export const ownCommandFile = ({ config }: NodeSite, name: string) => `${config}.${name}`;

/** Rows come in the order of a hash map. */
export const sorted = (output: string) => output.split("\n").sort().join("\n");

/** 16 bytes in base64, of which the last character holds two bits: ids of topics and members. */
const UUID = /(?<![\w-])[\w-]{21}[AQgw](?![\w-])/g;

/** What the coordinator, and a classic member itself, adds to names to make ids of members. */
const HEX_UUID = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;

/** What Kafka's classes log stands behind the time. */
const LOG_TIME = /^\[[^\]]*\] (?=[A-Z]+ )/gm;

/** Names in a set: each virtual machine has an order of its own for them. */
const NAMES = /(?<=\()'[^')]*'(?:, '[^')]*')+(?=\))/g;

/** Where in the client an error was made depends on when the answer came. */
const STACK = /^\s+(at |\.\.\. \d+ more).*\n/gm;

export class ToolPair {
  constructor(
    private readonly pair: Pair,
    private readonly tools: KafkaTools,
    private readonly report: Report,
  ) {}

  /** Gives commands to both, in order. */
  async compareAll(commands: readonly ToolCommand[]): Promise<void> {
    for (const command of commands) {
      const { line, toController } = command;
      const name = toController ? `${line} (controller)` : line;
      await this.report.check(name, () => this.compare(command));
    }
  }

  private async compare(command: ToolCommand): Promise<void> {
    let [theirs, ours] = await this.askBoth(command);
    // A tool that fails has been seen to end without the error that it logs; it has changed nothing.
    const isFailure = theirs.code !== 0 && theirs.code === ours.code;
    if (isFailure && failureOf(theirs.stderr) !== failureOf(ours.stderr)) {
      [theirs, ours] = await this.askBoth(command);
    }
    for (const { stdout, stderr } of [theirs, ours]) {
      const output = stdout + stderr;
      requireTrue(
        command.says.test(output),
        `${JSON.stringify(output)} does not say ${command.says}`,
      );
    }
    if (ours.code !== theirs.code) {
      throw new CheckError(`exit code ${ours.code} instead of ${theirs.code}: ${ours.stderr}`);
    }
    const { normalise = (output: string) => output } = command;
    const sameForm = theirs.code === 0 ? normalise : failureOf;
    requireSame(sameForm(ours.stdout), sameForm(theirs.stdout), "standard output");
    requireSame(sameForm(ours.stderr), sameForm(theirs.stderr), "standard error");
  }

  private askBoth(command: ToolCommand): Promise<[theirs: ToolResult, ours: ToolResult]> {
    return Promise.all([
      this.settled(command, this.pair.kafka),
      this.settled(command, this.pair.takhin),
    ]);
  }

  private settled(command: ToolCommand, node: RunningNode): Promise<ToolResult> {
    if (!command.settles) return this.give(command, node);
    return eventually(`${node.name} says ${command.says}`, async (say) => {
      const result = await this.give(command, node);
      const output = result.stdout + result.stderr;
      say(output);
      return command.says.test(output) ? result : undefined;
    });
  }

  /** Runs a command against one of the brokers. What is bound to be its own is replaced. */
  private async give(
    { line, input, toController, select = (output) => output }: ToolCommand,
    { bootstrap, site }: RunningNode,
  ): Promise<ToolResult> {
    const [tool, ...words] = line.split(" ");
    const args = await Promise.all(words.map((word) => pathsOf(word, site)));
    const address = toController
      ? ["--bootstrap-controller", `${HOST}:${site.controllerPort}`]
      : ["--bootstrap-server", bootstrap];
    const { code, stdout, stderr } = await this.tools.run(
      tool as KafkaTool,
      withAddress(tool, args, address),
      input,
    );
    const ownForm = (text: string) =>
      text.replaceAll(String(site.port), "PORT")
        .replaceAll(String(site.controllerPort), "CONTROLLER-PORT")
        .replaceAll(site.data, "DATA")
        .replace(HEX_UUID, "(id)")
        .replace(UUID, "(id)")
        .replace(NAMES, (names) => names.split(", ").sort().join(", "))
        .replace(LOG_TIME, "")
        .replace(STACK, "");
    return { code, stdout: ownForm(select(stdout)), stderr: ownForm(stderr) };
  }
}

/** Puts paths in the place of what stands for them; those that a `*` stands for are joined by commas. */
async function pathsOf(word: string, site: NodeSite): Promise<string> {
  const { data } = site;
  if (word.startsWith("OWN/")) return ownCommandFile(site, word.slice("OWN/".length));
  if (word.startsWith("FILES/")) return commandFile(word.slice("FILES/".length));
  if (!word.startsWith("DATA/")) return word;
  const [begin, end] = joinPath(data, word.slice("DATA/".length)).split("*");
  if (end === undefined) return begin;
  const files = (await filesBelow(data)).filter((path) =>
    path.startsWith(begin) && path.endsWith(end)
  );
  return files.join(",");
}

function withAddress(tool: string, args: string[], address: string[]): string[] {
  switch (tool) {
    case "kafka-dump-log":
      return args;
    // The tools that have subcommands take the address before or after theirs, but not alike.
    case "kafka-cluster":
      return [...args, ...address];
    default:
      return [...address, ...args];
  }
}

/** Of a failure its kind matters, not its wording. */
function failureOf(output: string): string {
  const kinds = output.match(/\b\w+(?:\.\w+)+(?:Exception|Error)\b/g) ?? [];
  return [...new Set(kinds)].join("\n");
}
