/** Several nodes in one process, for tests of programs that are to live through the loss of one. */
import type { Broker } from "../broker.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { type LogLevelControl, type LogOutput, silentLog } from "../../lib/logging/log_output.ts";
import { systemRandom } from "../../lib/random.ts";
import { type ClusterPlan, planCluster } from "./cluster_plan.ts";
import { isFree } from "./free_ports.ts";
import { type Configs, type NodeConfigs, portOf } from "./node_configs.ts";
import { startNode } from "../start_node.ts";

export interface ClusterOptions {
  /** How many nodes there are; 3 unless given. */
  readonly nodes?: number;
  /**
   * Kafka's broker configs by name, for all nodes. Without `listeners` they take ports that are free, and
   * without `log.dirs` a folder that is removed at the end.
   */
  readonly config?: Configs;
  /** Gets the log lines of all nodes, each with its `node`. */
  readonly logger?: LogOutput & LogLevelControl;
}

const NODES = 3;

/** How many turns of the event loop it may take until listeners are closed, and nobody writes any more. */
const TURNS_MAX = 1_000;

const SILENT: LogOutput & LogLevelControl = { ...silentLog, level: "silent" };

/** The same log, with a node's id in each line. */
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

/** Fulfils once a node's ports can be listened on again: the runtime takes some turns to let go of them. */
async function portsFreed({ boundAddresses }: Broker): Promise<void> {
  const ports = boundAddresses.map(portOf);
  for (let turn = 0; turn < TURNS_MAX && !ports.every(isFree); turn++) {
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}

/** Removes a folder into which nodes that were ended may still be writing for a moment. */
async function removeFolder(path: string): Promise<void> {
  for (let turn = 0; systemFiles.exists(path); turn++) {
    try {
      await Deno.remove(path, { recursive: true });
    } catch (error) {
      if (turn === TURNS_MAX) throw error;
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  }
}

export class Cluster implements AsyncDisposable {
  private readonly brokers = new Map<number, Broker>();

  /** What clients take as `bootstrap.servers`: the addresses of all nodes. */
  readonly bootstrapServers: string;
  readonly clusterId: string;
  private readonly nodes: readonly NodeConfigs[];
  private readonly reserved: Disposable;

  /** Use `startCluster`. */
  constructor(
    { bootstrapServers, clusterId, nodes, reserved }: ClusterPlan,
    private readonly logger: LogOutput & LogLevelControl,
    private readonly temporaryFolder: string | null,
  ) {
    this.bootstrapServers = bootstrapServers;
    this.clusterId = clusterId;
    this.nodes = nodes;
    this.reserved = reserved;
  }

  get nodeIds(): number[] {
    return this.nodes.map(({ id }) => id);
  }

  /** The nodes that run at present. */
  get running(): number[] {
    return this.nodeIds.filter((id) => this.brokers.has(id));
  }

  /** Starts a node that does not run, on its data; fulfils once it serves clients. */
  async start(nodeId: number): Promise<void> {
    const node = this.nodes.find(({ id }) => id === nodeId);
    if (node === undefined) {
      throw new RangeError(`there is no node ${nodeId}, only ${this.nodeIds}`);
    }
    if (this.brokers.has(nodeId)) throw new Error(`node ${nodeId} runs already`);
    const logger = nodeLogger(this.logger, nodeId);
    this.brokers.set(nodeId, await startNode({ config: node.configs, logger }));
  }

  /** Ends a node at once, as a crash would. */
  async kill(nodeId: number): Promise<void> {
    const broker = this.take(nodeId);
    broker.abandon();
    await portsFreed(broker);
  }

  /** Stops a node in order: what it leads goes to the others first. */
  async stop(nodeId: number): Promise<void> {
    const broker = this.take(nodeId);
    await broker.close();
    await portsFreed(broker);
  }

  private take(nodeId: number): Broker {
    const broker = this.brokers.get(nodeId);
    if (broker === undefined) throw new Error(`node ${nodeId} does not run`);
    this.brokers.delete(nodeId);
    return broker;
  }

  /** Ends all nodes; what they kept in a temporary folder is gone. */
  async close(): Promise<void> {
    // With the folder goes all that they could hand over or write down.
    if (this.temporaryFolder === null) await Promise.all(this.running.map((id) => this.stop(id)));
    for (const nodeId of this.running) this.take(nodeId).abandon();
    this.reserved[Symbol.dispose]();
    if (this.temporaryFolder !== null) await removeFolder(this.temporaryFolder);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Starts a cluster and fulfils once all its nodes serve clients.
 *
 *     await using cluster = await startCluster({ nodes: 3 });
 *     await cluster.kill(1);
 */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const { nodes: count = NODES, config = {}, logger = SILENT } = options;
  const isTemporary = !("log.dirs" in config || "log.dir" in config);
  const folder = isTemporary ? Deno.makeTempDirSync({ prefix: "takhin_" }) : null;
  const defaults = { "listeners": "PLAINTEXT://127.0.0.1:0" };
  const configs = { ...defaults, ...config, ...folder === null ? {} : { "log.dirs": folder } };
  const plan = planCluster(configs, count, { files: systemFiles, random: systemRandom });
  const cluster = new Cluster(plan, logger, folder);
  try {
    await Promise.all(cluster.nodeIds.map((id) => cluster.start(id)));
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}
