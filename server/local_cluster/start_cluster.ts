/** Runs several nodes in one process, for testing how applications handle a node failure. */
import type { Broker } from "../broker.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { createScratchDirectory, releaseScratchDirectory } from "../../lib/fs/scratch_directory.ts";
import { type LogLevelControl, type LogOutput, silentLog } from "../../lib/logging/log_output.ts";
import { systemRandom } from "../../lib/random.ts";
import { type ClusterPlan, planCluster } from "./cluster_plan.ts";
import { isFree } from "./free_ports.ts";
import { type Configs, type NodeConfigs, portOf } from "./node_configs.ts";
import { startNode } from "../start_node.ts";
import { inTemporaryDirectory } from "../temporary_data.ts";

export interface ClusterOptions {
  /** The number of nodes (default: 3). */
  readonly nodes?: number;
  /**
   * Kafka broker configs for all nodes. Without `listeners`, the nodes use free ports. Without
   * `log.dirs`, they use a temporary directory that is deleted on close.
   */
  readonly config?: Configs;
  /** Receives the log lines of all nodes, each with a `node` field. */
  readonly logger?: LogOutput & LogLevelControl;
}

const DEFAULT_NODES = 3;

/** The maximum number of polls while waiting for listeners to close or for writes to finish. */
const POLLS_MAX = 1_000;

const SILENT: LogOutput & LogLevelControl = { ...silentLog, level: "silent" };

/** Wraps a logger to add the node's ID to each line. */
function nodeLogger(log: LogOutput & LogLevelControl, node: number): LogOutput & LogLevelControl {
  return {
    debug: (message, fields) => log.debug(message, { node, ...fields }),
    info: (message, fields) => log.info(message, { node, ...fields }),
    warn: (message, fields) => log.warn(message, { node, ...fields }),
    error: (message, fields) => log.error(message, { node, ...fields }),
    get level() {
      return log.level;
    },
    set level(level) {
      log.level = level;
    },
  };
}

/**
 * Resolves once a node's ports can be bound again. The runtime takes a few event loop iterations to
 * release them.
 */
async function waitForFreePorts({ boundAddresses }: Broker): Promise<void> {
  const ports = boundAddresses.map(portOf);
  for (let attempt = 0; attempt < POLLS_MAX && !ports.every(isFree); attempt++) {
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}

/** Deletes a directory, retrying because killed nodes may still write to it briefly. */
async function removeDirectory(path: string): Promise<void> {
  releaseScratchDirectory(path);
  for (let attempt = 0; systemFiles.exists(path); attempt++) {
    try {
      await Deno.remove(path, { recursive: true });
    } catch (error) {
      if (attempt === POLLS_MAX) throw error;
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  }
}

export class Cluster implements AsyncDisposable {
  private readonly brokers = new Map<number, Broker>();

  /** The addresses of all nodes, in the format of `bootstrap.servers`. */
  readonly bootstrapServers: string;
  readonly clusterId: string;
  private readonly nodes: readonly NodeConfigs[];
  private readonly reserved: Disposable;

  /** Use `startCluster`. */
  constructor(
    { bootstrapServers, clusterId, nodes, reserved }: ClusterPlan,
    private readonly logger: LogOutput & LogLevelControl,
    private readonly temporaryDirectory: string | null,
  ) {
    this.bootstrapServers = bootstrapServers;
    this.clusterId = clusterId;
    this.nodes = nodes;
    this.reserved = reserved;
  }

  get nodeIds(): number[] {
    return this.nodes.map(({ id }) => id);
  }

  /** The IDs of the running nodes. */
  get running(): number[] {
    return this.nodeIds.filter((id) => this.brokers.has(id));
  }

  /** Starts a stopped node with its existing data. Resolves once it serves clients. */
  async start(nodeId: number): Promise<void> {
    const node = this.nodes.find(({ id }) => id === nodeId);
    if (node === undefined) {
      throw new RangeError(`node ${nodeId} not found; the node IDs are ${this.nodeIds}`);
    }
    if (this.brokers.has(nodeId)) throw new Error(`node ${nodeId} is already running`);
    const logger = nodeLogger(this.logger, nodeId);
    this.brokers.set(nodeId, await startNode({ config: node.configs, logger }));
  }

  /** Stops a node immediately, like a crash. */
  async kill(nodeId: number): Promise<void> {
    const broker = this.take(nodeId);
    broker.abandon();
    await waitForFreePorts(broker);
  }

  /** Shuts a node down gracefully, after moving its partition leadership to other nodes. */
  async stop(nodeId: number): Promise<void> {
    const broker = this.take(nodeId);
    await broker.close();
    await waitForFreePorts(broker);
  }

  private take(nodeId: number): Broker {
    const broker = this.brokers.get(nodeId);
    if (broker === undefined) throw new Error(`node ${nodeId} is not running`);
    this.brokers.delete(nodeId);
    return broker;
  }

  /** Stops all nodes and deletes the temporary directory, if there is one. */
  async close(): Promise<void> {
    // A graceful shutdown is pointless if the data is about to be deleted.
    if (this.temporaryDirectory === null) {
      await Promise.all(this.running.map((id) => this.stop(id)));
    }
    for (const nodeId of this.running) this.take(nodeId).abandon();
    this.reserved[Symbol.dispose]();
    if (this.temporaryDirectory !== null) await removeDirectory(this.temporaryDirectory);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Starts a cluster, and resolves once all nodes serve clients.
 *
 *     await using cluster = await startCluster({ nodes: 3 });
 *     await cluster.kill(1);
 */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const { nodes: count = DEFAULT_NODES, config = {}, logger = SILENT } = options;
  const isTemporary = !("log.dirs" in config || "log.dir" in config);
  const directory = isTemporary ? createScratchDirectory() : null;
  const listening = { "listeners": "PLAINTEXT://127.0.0.1:0", ...config };
  const configs = directory === null ? listening : inTemporaryDirectory(directory, listening);
  const plan = planCluster(configs, count, { files: systemFiles, random: systemRandom });
  const cluster = new Cluster(plan, logger, directory);
  try {
    await Promise.all(cluster.nodeIds.map((id) => cluster.start(id)));
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}
