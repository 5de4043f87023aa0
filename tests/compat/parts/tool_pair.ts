/** Runs each Kafka tool command against both brokers and compares the output. */
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import type { NodeSite } from "../../support/processes/node_site.ts";
import { HOST } from "../../support/processes/ports.ts";
import type { RunningNode } from "../../support/processes/running_node.ts";
import { sleep } from "../../support/sleep.ts";
import type { KafkaTool, KafkaTools, ToolResult } from "../kafka_tools.ts";
import type { Pair } from "../pair.ts";
import { dataDirectory, filesBelow } from "../paths.ts";
import { CheckError, type Report, requireSame, requireTrue } from "../report.ts";

export interface ToolCommand {
  /**
   * The tool and its arguments. An argument that starts with `FILES/` refers to a shared input
   * file, `BROKER/` to a per-broker input file, and `DATA/` to files under the broker's `log.dirs`.
   */
  readonly line: string;
  readonly input?: string;
  /** Both outputs must match this, so that the check cannot pass because both commands failed. */
  readonly expected: RegExp;
  /** Repeats the command until its output matches. */
  readonly retryUntilMatch?: true;
  /** Sends the command to the controller listener. */
  readonly toController?: true;
  /** Selects the output to compare. Runs before IDs are masked. */
  readonly select?: (output: string) => string;
  /** Normalizes permitted differences. */
  readonly normalize?: (output: string) => string;
}

/** Returns the path of a shared input file. */
export const commandFile = (name: string) => `${dataDirectory("tools")}/${name}`;

/** Returns the path of a per-broker input file. */
export const brokerCommandFile = ({ config }: NodeSite, name: string) => `${config}.${name}`;

/** Sorts rows that are printed in hash map order. */
export const sorted = (output: string) => output.split("\n").sort().join("\n");

/** Topic and member IDs: 16 bytes in base64, where the last character holds two bits. */
const UUID = /(?<![\w-])[\w-]{21}[AQgw](?![\w-])/g;

/** The UUID suffix of classic member IDs. */
const HEX_UUID = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;

/** The timestamp prefix of Kafka's log lines. */
const LOG_TIME = /^\[[^\]]*\] (?=[A-Z]+ )/gm;

/** A set of names, whose order differs between JVMs. */
const NAMES = /(?<=\()'[^')]*'(?:, '[^')]*')+(?=\))/g;

/** Stack traces, which depend on when the response arrived. */
const STACK = /^\s+(at |\.\.\. \d+ more).*\n/gm;

/**
 * Kafka's broker applies a metadata change some time after the controller has acknowledged it, so a
 * query that differs is repeated there. The first output of the broker under test must be correct.
 */
const QUERY = / --(?:describe|list)(?: |$)/;
const QUERY_REPEATS_MAX = 5;
const QUERY_BACKOFF_MS = 1000;

export class ToolPair {
  constructor(
    private readonly pair: Pair,
    private readonly tools: KafkaTools,
    private readonly report: Report,
  ) {}

  /** Runs the commands in order against both brokers. */
  async compareAll(commands: readonly ToolCommand[]): Promise<void> {
    for (const command of commands) {
      const { line, toController } = command;
      const name = toController ? `${line} (controller)` : line;
      await this.report.check(name, () => this.compare(command));
    }
  }

  private async compare(command: ToolCommand): Promise<void> {
    let [theirs, ours] = await this.runOnBoth(command);
    // A failing tool sometimes exits before it logs its error. It has changed nothing, so a retry
    // is safe.
    const isFailure = theirs.code !== 0 && theirs.code === ours.code;
    if (isFailure && failureOf(theirs.stderr) !== failureOf(ours.stderr)) {
      [theirs, ours] = await this.runOnBoth(command);
    }
    for (let repeats = QUERY.test(command.line) ? QUERY_REPEATS_MAX : 0;; repeats--) {
      try {
        return requireSameResult(command, theirs, ours);
      } catch (error) {
        if (!(error instanceof CheckError) || repeats === 0) throw error;
      }
      await sleep(QUERY_BACKOFF_MS);
      theirs = await this.runOn(command, this.pair.kafka);
    }
  }

  private runOnBoth(command: ToolCommand): Promise<[theirs: ToolResult, ours: ToolResult]> {
    return Promise.all([
      this.runWithRetries(command, this.pair.kafka),
      this.runWithRetries(command, this.pair.takhin),
    ]);
  }

  private runWithRetries(command: ToolCommand, node: RunningNode): Promise<ToolResult> {
    if (!command.retryUntilMatch) return this.runOn(command, node);
    return eventually(
      `the output for ${node.name} matches ${command.expected}`,
      async (observe) => {
        const result = await this.runOn(command, node);
        const output = result.stdout + result.stderr;
        observe(output);
        return command.expected.test(output) ? result : undefined;
      },
    );
  }

  /** Runs a command against one broker and masks the broker-specific values in the output. */
  private async runOn(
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
    const mask = (text: string) =>
      text.replaceAll(String(site.port), "PORT")
        .replaceAll(String(site.controllerPort), "CONTROLLER-PORT")
        .replaceAll(site.data, "DATA")
        .replace(HEX_UUID, "(id)")
        .replace(UUID, "(id)")
        .replace(NAMES, (names) => names.split(", ").sort().join(", "))
        .replace(LOG_TIME, "")
        .replace(STACK, "");
    return { code, stdout: mask(select(stdout)), stderr: mask(stderr) };
  }
}

function requireSameResult(command: ToolCommand, theirs: ToolResult, ours: ToolResult): void {
  for (const [broker, { stdout, stderr }] of Object.entries({ Kafka: theirs, Takhin: ours })) {
    const output = stdout + stderr;
    requireTrue(
      command.expected.test(output),
      `${broker}'s output ${JSON.stringify(output)} does not match ${command.expected}`,
    );
  }
  if (ours.code !== theirs.code) {
    throw new CheckError(`exit code ${ours.code} instead of ${theirs.code}: ${ours.stderr}`);
  }
  const { normalize = (output: string) => output } = command;
  const comparable = theirs.code === 0 ? normalize : failureOf;
  requireSame(comparable(ours.stdout), comparable(theirs.stdout), "standard output");
  requireSame(comparable(ours.stderr), comparable(theirs.stderr), "standard error");
}

/** Expands a path placeholder. Paths that match a `*` are joined with commas. */
async function pathsOf(word: string, site: NodeSite): Promise<string> {
  const { data } = site;
  if (word.startsWith("BROKER/")) return brokerCommandFile(site, word.slice("BROKER/".length));
  if (word.startsWith("FILES/")) return commandFile(word.slice("FILES/".length));
  if (!word.startsWith("DATA/")) return word;
  const [prefix, suffix] = joinPath(data, word.slice("DATA/".length)).split("*");
  if (suffix === undefined) return prefix;
  const files = (await filesBelow(data)).filter((path) =>
    path.startsWith(prefix) && path.endsWith(suffix)
  );
  return files.join(",");
}

function withAddress(tool: string, args: string[], address: string[]): string[] {
  switch (tool) {
    case "kafka-dump-log":
      return args;
    // Tools with subcommands differ in whether the address goes before or after the subcommand.
    case "kafka-cluster":
      return [...args, ...address];
    default:
      return [...address, ...args];
  }
}

/** Reduces a failure to its exception classes, because the messages may differ. */
function failureOf(output: string): string {
  const kinds = output.match(/\b\w+(?:\.\w+)+(?:Exception|Error)\b/g) ?? [];
  return [...new Set(kinds)].join("\n");
}
