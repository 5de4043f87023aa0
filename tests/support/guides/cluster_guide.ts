/** Follows a section of docs/operate/cluster.md on real processes, replacing only hosts, ports and paths. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { systemRandom } from "../../../lib/random.ts";
import { ReservedPorts } from "../../../server/local_cluster/free_ports.ts";
import { NodeProcess } from "../processes/node_process.ts";
import { runProgram } from "../processes/takhin.ts";
import type { TemporaryDirectory } from "../temporary_directory.ts";

const GUIDE = new URL("../../../docs/operate/cluster.md", import.meta.url);

/** The distance between a node's client port and its controller port. */
const CONTROLLER_PORT_OFFSET = 100;

/** Returns the non-empty lines of a section's code blocks in one language, in order. */
export async function guideLines(heading: string, language: string): Promise<string[]> {
  const sections = (await Deno.readTextFile(GUIDE)).split(/^## /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`));
  assert(section !== undefined, `the guide has no section "${heading}"`);
  const blocks = section.matchAll(new RegExp(`\`\`\`${language}\n([^\`]*)\`\`\``, "g"));
  const lines = Array.from(blocks, ([, block]) => block.split("\n")).flat();
  return lines.map((line) => line.trim()).filter((line) => line !== "");
}

/** The guide's three machines, on loopback ports. */
export class GuideMachines implements AsyncDisposable {
  private readonly ports = ReservedPorts.find([0, 1, 2, 100, 101, 102], systemRandom);
  private readonly started: NodeProcess[] = [];

  /** `settings` holds extra configs that the test needs and the guide does not mention. */
  constructor(
    readonly directory: TemporaryDirectory,
    private readonly settings: Readonly<Record<string, string>>,
  ) {}

  /** Node 1 uses `d`, the name of the data directory in the archives of earlier releases. */
  dataDirectory(id: number): string {
    return this.directory.join(id === 1 ? "d" : `node-${id}`);
  }

  address(id: number, guidePort = "9092"): string {
    const offset = guidePort === "9092" ? 0 : CONTROLLER_PORT_OFFSET;
    return `127.0.0.1:${this.ports.first + offset + id - 1}`;
  }

  /** Replaces the guide's hosts, ports and paths with the local ones for machine `id`. */
  private localize(line: string, id: number): string {
    return line
      .replace(/kafka-(\d)\.example\.org:(\d+)/g, (_, host, port) => this.address(+host, port))
      .replace(/0\.0\.0\.0:(\d+)/g, (_, port) => this.address(id, port))
      .replace("/var/lib/takhin", this.dataDirectory(id));
  }

  /** Starts the first node without a configuration file. */
  startSingle(settings: Readonly<Record<string, string>> = {}): Promise<NodeProcess> {
    return this.startProcess(1, { ...settings, "listeners": `PLAINTEXT://${this.address(1)}` }, []);
  }

  /** Starts a node with the guide's configuration for node 1, adapted as the guide describes. */
  async start(id: number, properties: readonly string[]): Promise<NodeProcess> {
    const meta = await Deno.readTextFile(`${this.dataDirectory(1)}/meta.properties`);
    const lines = properties.map((line) => {
      if (line.startsWith("cluster.id=")) return /^cluster\.id=.*$/m.exec(meta)![0];
      if (line.startsWith("node.id=")) return `node.id=${id}`;
      const isAdvertised = line.startsWith("advertised.listeners=");
      return this.localize(isAdvertised ? line.replaceAll("kafka-1", `kafka-${id}`) : line, id);
    });
    const file = this.directory.join(`node-${id}.properties`);
    await Deno.writeTextFile(file, lines.join("\n"));
    return await this.startProcess(id, { "listeners": null, "log.dirs": null }, ["--config", file]);
  }

  private async startProcess(
    id: number,
    settings: Record<string, string | null>,
    args: readonly string[],
  ): Promise<NodeProcess> {
    const node = await NodeProcess.start({
      dataDirectory: this.dataDirectory(id),
      settings: { ...this.settings, ...settings },
      arguments: args,
    });
    this.started.push(node);
    return node;
  }

  /** Runs a `takhin` command line on machine `id`, requires success, and returns its output. */
  async run(line: string, id = 1, input?: string): Promise<string> {
    const [program, ...args] = this.localize(line, id).split(" ");
    assertEquals(program, "takhin");
    const result = await runProgram([...args, "--bootstrap-server", this.address(id)], { input });
    assertEquals(result.code, 0, `${line}: ${result.stderr}`);
    return result.stdout;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.started.map((node) => node.kill()));
    this.ports[Symbol.dispose]();
  }
}
