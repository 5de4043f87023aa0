/**
 * Starts either broker as a separate process with the same configuration: Takhin with its
 * user-facing command, and Apache Kafka 4.3.1.
 */
import { formatProperties } from "../../lib/text/properties.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { ReservedPorts } from "../../server/local_cluster/free_ports.ts";
import { cached, CLASS_PATH, compatFile, PROJECT } from "./paths.ts";
import { mustRun } from "./processes.ts";
import { RunningProgram } from "./running_program.ts";

export const HOST = "127.0.0.1";

/** The number of ports reserved at a time. */
const PORTS = 10;

/** Unassigned ports, reserved until this process exits. */
const ports: number[] = [];

/** Returns an unused port that is reserved for the caller. */
export function freePort(): number {
  if (ports.length === 0) {
    const distances = Array.from({ length: PORTS }, (_, i) => i);
    const { first } = ReservedPorts.find(distances, systemRandom);
    ports.push(...distances.map((distance) => first + distance));
  }
  return ports.pop()!;
}

/** A node's paths and ports, which stay the same across restarts. */
export interface NodeSite {
  readonly port: number;
  readonly controllerPort: number;
  /** The path of its configuration file. */
  readonly config: string;
  /** Its log directory, or their parent if it has several. */
  readonly data: string;
  readonly logDirs: readonly string[];
  /** The cluster ID for formatting a new log directory. */
  readonly clusterId: string;
}

/**
 * Writes a standard `server.properties` for a combined broker and controller with one or more log
 * directories.
 */
export async function createSite(
  directory: string,
  extra: Readonly<Record<string, string>> = {},
  directories = 1,
  { clusterId = randomUuid(systemRandom), controllerPort = freePort() } = {},
): Promise<NodeSite> {
  await Deno.mkdir(directory, { recursive: true });
  const port = freePort();
  const data = joinPath(directory, "logs");
  const logDirs = directories === 1
    ? [data]
    : Array.from({ length: directories }, (_, i) => joinPath(data, String(i)));
  const config = joinPath(directory, "server.properties");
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
      // The test records have timestamps that are years old.
      "log.retention.ms": "-1",
      ...extra,
    })),
  );
  return { port, controllerPort, config, data, logDirs, clusterId };
}

/** Defaults for a cluster that must tolerate the loss of a node. */
const REPLICATED = {
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
  "offsets.topic.replication.factor": "3",
  "transaction.state.log.replication.factor": "3",
  "transaction.state.log.min.isr": "2",
  "share.coordinator.state.topic.replication.factor": "3",
  "share.coordinator.state.topic.min.isr": "2",
};

/** Like `createSite`, for a cluster of at least three nodes, each in a separate subdirectory. */
export function createSites(
  directory: string,
  count: number,
  extra: Readonly<Record<string, string>> = {},
): Promise<NodeSite[]> {
  const clusterId = randomUuid(systemRandom);
  const ports = Array.from({ length: count }, freePort);
  const voters = ports.map((port, i) => `${i + 1}@${HOST}:${port}`).join(",");
  return Promise.all(ports.map((controllerPort, i) => {
    const id = String(i + 1);
    const identity = { "node.id": id, "cluster.id": clusterId, "controller.quorum.voters": voters };
    const configs = { ...REPLICATED, ...extra, ...identity };
    return createSite(joinPath(directory, `node-${id}`), configs, 1, { clusterId, controllerPort });
  }));
}

/** A running node. Disposing of it kills the process. */
export class RunningNode implements AsyncDisposable {
  private constructor(readonly site: NodeSite, private readonly program: RunningProgram) {}

  /** Starts the process and waits for its ready line. */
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

  /** Shuts the node down. Throws `ProgramError` if the shutdown is not graceful. */
  stop(): Promise<void> {
    return this.program.stop();
  }

  /** Sends SIGKILL. */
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

/**
 * Returns the command line that runs Takhin with its normal permissions. The caller appends a
 * subcommand.
 */
export async function takhinCommand(): Promise<string[]> {
  const { tasks } = JSON.parse(await Deno.readTextFile(joinPath(PROJECT, "deno.json")));
  const [, ...args] = String(tasks.takhin).split(" ");
  return [Deno.execPath(), ...args];
}

/**
 * Created by `install/class_archive.ts`. Java also starts if it is missing or from another Java
 * version.
 */
export const CLASS_ARCHIVE = cached("archive/classes.jsa");

/** Returns the command line of a JVM with Kafka on its class path. */
export function javaCommand(
  heapMiB: number,
  logLevel: string,
  sharing: readonly string[] = [`-XX:SharedArchiveFile=${CLASS_ARCHIVE}`],
): string[] {
  return [
    "java",
    ...sharing,
    // Archive warnings would be mixed into the program's output.
    "-Xlog:cds=off",
    "-Xlog:cds+dynamic=off",
    `-Xmx${heapMiB}m`,
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    `-Dcompat.log.level=${logLevel}`,
    `-Dlog4j2.configurationFile=${compatFile("install/log4j2.properties")}`,
    "-cp",
    CLASS_PATH,
  ];
}

/** Starts Apache Kafka. An unformatted log directory is first formatted with `formatOptions`. */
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
