/**
 * Runs the examples of docs/security/secure-a-cluster.md with a shell and real processes, replacing
 * only hosts, ports and paths.
 */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { systemRandom } from "../../../lib/random.ts";
import { ReservedPorts } from "../../../server/local_cluster/free_ports.ts";
import { NodeProcess } from "../processes/node_process.ts";
import { runText } from "../processes/run.ts";
import { takhinCommand } from "../processes/takhin.ts";
import { TemporaryDirectory } from "../temporary_directory.ts";

const GUIDE = new URL("../../../docs/security/secure-a-cluster.md", import.meta.url);

/** Offsets from the first reserved port. Those of 9092 and 9093 are also what `--nodes 3` uses. */
const PORT_OFFSETS: Readonly<Record<string, number>> = { 9092: 0, 9093: 100, 9094: 3 };

/** Returns the code blocks under the `###` heading `step` of the `##` heading `section`. */
export async function guideBlocks(section: string, step: string): Promise<string[]> {
  const under = (text: string, marker: RegExp, heading: string): string => {
    const found = text.split(marker).find((each) => each.startsWith(`${heading}\n`));
    assert(found !== undefined, `the guide has no heading "${heading}"`);
    return found;
  };
  const text = under(under(await Deno.readTextFile(GUIDE), /^## /m, section), /^### /m, step);
  return Array.from(text.matchAll(/```\w+\n([^`]*)```/g), ([, block]) => block);
}

/** The guide's configuration for node 1, with the first three keys changed for another node. */
export function forMachine(block: string, id: number): string {
  return block.replace("node.id=1", `node.id=${id}`).replace(
    /^(advertised\.listeners|ssl\.keystore\.location)=.*$/gm,
    (line) => line.replaceAll("kafka-1", `kafka-${id}`),
  );
}

/** A user's working directory and shell, with `takhin` on the PATH. */
export class GuideReader implements AsyncDisposable {
  readonly nodes: NodeProcess[] = [];
  private readonly ports = ReservedPorts.find([0, 1, 2, 3, 4, 5, 100, 101, 102], systemRandom);

  private constructor(readonly directory: TemporaryDirectory) {}

  static async create(): Promise<GuideReader> {
    const directory = await TemporaryDirectory.create();
    const command = takhinCommand().map((word) => `'${word}'`).join(" ");
    await Deno.mkdir(directory.join("bin"));
    const script = `#!/bin/sh\nexec ${command} "$@"\n`;
    await Deno.writeTextFile(directory.join("bin/takhin"), script, { mode: 0o700 });
    return new GuideReader(directory);
  }

  /**
   * Saves the blocks that name a file and runs the others as machine `id`, with `startFlags` added to
   * `takhin start`. Returns the standard output; nodes keep starting in the background.
   */
  async follow(
    blocks: readonly string[],
    id = 1,
    startFlags: readonly string[] = [],
  ): Promise<string> {
    let output = "";
    for (const block of blocks.map((each) => this.localized(each, id))) {
      const file = /^# (\S+)\n/.exec(block)?.[1];
      if (file !== undefined) {
        await Deno.writeTextFile(this.directory.join(this.localized(file, id)), block);
        continue;
      }
      const start = /^(\w+)=(\S+) takhin start (.*)\n$/m.exec(block);
      output += await this.shell(block.slice(0, start?.index));
      if (start !== null) {
        this.start({ [start[1]]: start[2] }, [...start[3].split(" "), ...startFlags]);
      }
    }
    return output;
  }

  /** Runs a script, requires that each of its commands succeeds, and returns the standard output. */
  async shell(script: string): Promise<string> {
    const { code, stdout, stderr } = await runText(["sh", "-ec", script], {
      cwd: this.directory.path,
      env: { PATH: `${this.directory.join("bin")}:${Deno.env.get("PATH")}`, NO_COLOR: "1" },
    });
    assertEquals(code, 0, `${script}\n${stderr}`);
    return stdout;
  }

  private start(environment: Record<string, string>, args: readonly string[]): void {
    const { path } = this.directory;
    const settings = { "listeners": null, "log.dirs": null };
    const options = { dataDirectory: path, cwd: path, settings, environment, arguments: args };
    this.nodes.push(NodeProcess.launch(options));
  }

  private localized(text: string, id: number): string {
    const address = (node: number, port: string) =>
      `localhost:${this.ports.first + PORT_OFFSETS[port] + node - 1}`;
    return text
      .replace(/localhost:(9092)/g, (_, port) => address(1, port))
      .replace(/kafka-(\d)\.example\.org:(\d+)/g, (_, node, port) => address(Number(node), port))
      .replace(/0\.0\.0\.0:(\d+)/g, (_, port) => address(id, port))
      .replace("kafka-$n.example.org", "localhost")
      .replaceAll("server.properties", `server-${id}.properties`)
      .replace("/var/lib/takhin", `node-${id}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    this.ports[Symbol.dispose]();
    await this.directory[Symbol.asyncDispose]();
  }
}
