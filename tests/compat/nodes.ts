/**
 * The two brokers as processes of their own, started with the same configuration: Takhin by the
 * command that its users have, and Apache Kafka 4.3.1.
 */
import { formatProperties } from "../../lib/text/properties.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { ReservedPorts } from "../../server/local_cluster/free_ports.ts";
import { cached, CLASS_PATH, ownFile, PROJECT } from "./paths.ts";
import { mustRun } from "./processes.ts";
import { RunningProgram } from "./running_program.ts";

export const HOST = "127.0.0.1";

/** How many ports are chosen at a time. */
const PORTS = 10;

/** Ports that are this process's until it ends, and that no node has yet. */
const ports: number[] = [];

/** A port that nobody listens on, and that nobody else is given. */
export function freePort(): number {
  if (ports.length === 0) {
    const distances = Array.from({ length: PORTS }, (_, i) => i);
    const { first } = ReservedPorts.find(distances, systemRandom);
    ports.push(...distances.map((distance) => first + distance));
  }
  return ports.pop()!;
}

/** Where a node lies and listens; the same for every start of it. */
export interface NodeSite {
  readonly port: number;
  readonly controllerPort: number;
  /** The file that it is started with. */
  readonly config: string;
  /** Its `log.dirs`, or the folder that they are in where there are several. */
  readonly data: string;
  readonly logDirs: readonly string[];
  /** What a new folder is formatted with. */
  readonly clusterId: string;
}

/**
 * Writes the configuration of a node of broker and controller, in the form that Kafka's users have,
 * with one log directory or several.
 */
export async function makeSite(
  folder: string,
  extra: Readonly<Record<string, string>> = {},
  directories = 1,
  { clusterId = randomUuid(systemRandom), controllerPort = freePort() } = {},
): Promise<NodeSite> {
  await Deno.mkdir(folder, { recursive: true });
  const port = freePort();
  const data = joinPath(folder, "logs");
  const logDirs = directories === 1
    ? [data]
    : Array.from({ length: directories }, (_, i) => joinPath(data, String(i)));
  const config = joinPath(folder, "server.properties");
  await Deno.writeTextFile(
    config,
    formatProperties(Object.entries({
      "process.roles": "broker,controller",
      "node.id": "1",
      "controller.quorum.voters": `1@${HOST}:${controllerPort}`,
      "listeners": `PLAINTEXT://${HOST}:${port},CONTROLLER://${HOST}:${controllerPort}`,
      "advertised.listeners": `PLAINTEXT://${HOST}:${port}`,
      "controller.listener.names": "CONTROLLER",
      "inter.broker.listener.name": "PLAINTEXT",
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
      "log.dirs": logDirs.join(","),
      "offsets.topic.replication.factor": "1",
      "transaction.state.log.replication.factor": "1",
      "transaction.state.log.min.isr": "1",
      "share.coordinator.state.topic.replication.factor": "1",
      "share.coordinator.state.topic.min.isr": "1",
      "group.initial.rebalance.delay.ms": "0",
      // The records' timestamps are years old.
      "log.retention.ms": "-1",
      ...extra,
    })),
  );
  return { port, controllerPort, config, data, logDirs, clusterId };
}

/** The defaults of a cluster that is to lose a node at any time. */
const REPLICATED = {
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
  "offsets.topic.replication.factor": "3",
  "transaction.state.log.replication.factor": "3",
  "transaction.state.log.min.isr": "2",
};

/** The same for the nodes of a cluster, three at least, each below a folder of its own. */
export function makeSites(
  folder: string,
  count: number,
  extra: Readonly<Record<string, string>> = {},
): Promise<NodeSite[]> {
  const clusterId = randomUuid(systemRandom);
  const ports = Array.from({ length: count }, freePort);
  const voters = ports.map((port, i) => `${i + 1}@${HOST}:${port}`).join(",");
  return Promise.all(ports.map((controllerPort, i) => {
    const id = String(i + 1);
    const own = { "node.id": id, "cluster.id": clusterId, "controller.quorum.voters": voters };
    const configs = { ...REPLICATED, ...extra, ...own };
    return makeSite(joinPath(folder, `node-${id}`), configs, 1, { clusterId, controllerPort });
  }));
}

/** A node that runs. Leaving the scope of `await using` ends it at once, if it still does. */
export class RunningNode implements AsyncDisposable {
  private constructor(readonly site: NodeSite, private readonly program: RunningProgram) {}

  /** Starts a program and waits for the line that says it serves. */
  static async start(
    name: string,
    site: NodeSite,
    command: readonly string[],
    readyLine: RegExp,
    env?: Record<string, string>,
  ): Promise<RunningNode> {
    const log = `${site.config}.log`;
    return new RunningNode(
      site,
      await RunningProgram.start(name, log, command, readyLine, { env }),
    );
  }

  get name(): string {
    return this.program.name;
  }

  get pid(): number {
    return this.program.pid;
  }

  /** `HOST:PORT` for clients. */
  get bootstrap(): string {
    return `${HOST}:${this.site.port}`;
  }

  get host(): string {
    return HOST;
  }

  get port(): number {
    return this.site.port;
  }

  /** Asks it to stop, and waits. Throws `ProgramError` where it does not do so in order. */
  stop(): Promise<void> {
    return this.program.stop();
  }

  /** Ends it at once, as `kill -9` does. */
  kill(): Promise<void> {
    return this.program.kill();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}

/** Starts Takhin as `deno task start` does. */
export async function startTakhin(
  site: NodeSite,
  env?: Record<string, string>,
): Promise<RunningNode> {
  return RunningNode.start(
    "Takhin",
    site,
    [...await takhinCommand(), "start", "--config", site.config],
    /takhin is ready/,
    env,
  );
}

/** The program with the permissions that its users give it; a command of it follows. */
export async function takhinCommand(): Promise<string[]> {
  const { tasks } = JSON.parse(await Deno.readTextFile(joinPath(PROJECT, "deno.json")));
  const [, ...args] = String(tasks.takhin).split(" ");
  return [Deno.execPath(), ...args];
}

/** What `install/class_archive.ts` makes. Java starts without it as well, or with that of another Java. */
export const CLASS_ARCHIVE = cached("archive/classes.jsa");

/** The arguments of a Java virtual machine that sees Kafka's classes. */
export function javaCommand(
  heapMiB: number,
  logLevel: string,
  sharing: readonly string[] = [`-XX:SharedArchiveFile=${CLASS_ARCHIVE}`],
): string[] {
  return [
    "java",
    ...sharing,
    // It would say so among what programs write.
    "-Xlog:cds=off",
    "-Xlog:cds+dynamic=off",
    `-Xmx${heapMiB}m`,
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    `-Dcompat.log.level=${logLevel}`,
    `-Dlog4j2.configurationFile=${ownFile("install/log4j2.properties")}`,
    "-cp",
    CLASS_PATH,
  ];
}

/** Starts Apache Kafka; a folder that is not there yet is formatted, with these further options. */
export async function startKafka(
  site: NodeSite,
  formatOptions: readonly string[] = [],
  sharing?: readonly string[],
): Promise<RunningNode> {
  const formatted = await Deno.stat(joinPath(site.logDirs[0], "meta.properties")).catch(() => null);
  if (formatted === null) {
    await mustRun([
      ...javaCommand(256, "warn"),
      "kafka.tools.StorageTool",
      "format",
      `--cluster-id=${site.clusterId}`,
      `--config=${site.config}`,
      ...formatOptions,
    ]);
  }
  return RunningNode.start(
    "Apache Kafka",
    site,
    [...javaCommand(1024, "info", sharing), "kafka.Kafka", site.config],
    /Kafka Server started/,
  );
}
