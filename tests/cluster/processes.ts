/** The nodes of a cluster as processes of their own, to be killed, stopped and started one by one. */
import { ClusterClient } from "../../client/cluster.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { planCluster } from "../../server/local_cluster/cluster_plan.ts";
import type { Configs } from "../../server/local_cluster/node_configs.ts";
import type { ClusterNetwork } from "./network.ts";
import { type ClusterNode, startNode } from "./node.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

const LOCAL = "127.0.0.1";

/** How often it is looked whether a process has ended, in milliseconds. */
const LOOK_MS = 50;

/** Where a node is reached. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface ClusterProcessesOptions {
  readonly folder: string;
  readonly count: number;
  /** Broker configs of all nodes. */
  readonly settings?: Configs;
  /** Where links can be cut; absent: that of this machine. */
  readonly network?: ClusterNetwork;
}

function exists(path: string): Promise<boolean> {
  return Deno.stat(path).then(() => true, (error) => {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  });
}

/** The same configs where each node has an address of its own. */
function spread(configs: Configs, id: number, { hostOf }: Pick<ClusterNetwork, "hostOf">): Configs {
  const spreadValue = (value: string) =>
    value.replaceAll(/(\d+)@127\.0\.0\.1/g, (_, voter) => `${voter}@${hostOf(Number(voter))}`)
      .replaceAll(LOCAL, hostOf(id));
  return Object.fromEntries(
    Object.entries(configs).map(([key, value]) => [key, spreadValue(value)]),
  );
}

export class ClusterProcesses implements AsyncDisposable {
  readonly ids: readonly number[];
  readonly bootstrapServers: string;
  private readonly configs: ReadonlyMap<number, Configs>;
  private readonly nodes = new Map<number, ClusterNode>();
  private readonly reserved: Disposable;

  private readonly ports: readonly number[];

  private constructor(private readonly options: ClusterProcessesOptions) {
    const { folder, count, settings, network } = options;
    const common = { "listeners": `PLAINTEXT://${LOCAL}:0`, "log.dirs": folder, ...settings };
    const plan = planCluster(common, count, { files: systemFiles, random: systemRandom });
    const { nodes, bootstrapServers, reserved } = plan;
    this.reserved = reserved;
    this.ids = nodes.map(({ id }) => id);
    this.ports = bootstrapServers.split(",").map((address) => Number(address.split(":")[1]));
    this.configs = new Map(nodes.map(({ id, configs }) => [
      id,
      network === undefined ? configs : spread(configs, id, network),
    ]));
    this.bootstrapServers = this.ids.map((id) => Object.values(this.addressOf(id)).join(":"))
      .join();
  }

  static async start(options: ClusterProcessesOptions): Promise<ClusterProcesses> {
    const cluster = new ClusterProcesses(options);
    try {
      await cluster.start(...cluster.ids);
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Starts nodes that do not run, all at once; fulfils when they serve clients. */
  async start(...ids: number[]): Promise<void> {
    const started = await Promise.allSettled(ids.map(async (id) => {
      const through = this.options.network?.through(id);
      this.nodes.set(id, await startNode(this.configs.get(id)!, through));
    }));
    for (const each of started) if (each.status === "rejected") throw each.reason;
  }

  private take(id: number): ClusterNode {
    const node = this.nodes.get(id)!;
    this.nodes.delete(id);
    return node;
  }

  /** Ends nodes at once, as a power cut ends their processes. */
  async kill(...ids: number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.take(id).kill()));
  }

  /** Fulfils once a node has ended by itself. */
  async ended(id: number): Promise<void> {
    const node = this.nodes.get(id)!;
    const hasExited = async () => !await exists(`/proc/${node.pid}`);
    await waitUntil(hasExited, `node ${id} to exit`, { intervalMs: LOOK_MS });
    await this.kill(id);
  }

  /** Stops a node in order. Throws where it does not end so. */
  stop(id: number): Promise<void> {
    return this.take(id).stop();
  }

  /** Has a process stand still, or go on. */
  signal(id: number, signal: "SIGSTOP" | "SIGCONT"): void {
    Deno.kill(this.nodes.get(id)!.pid, signal);
  }

  folderOf(id: number): string {
    return this.configs.get(id)!["log.dirs"];
  }

  /** Where clients reach a node. */
  addressOf(id: number): Address {
    return { host: this.options.network?.hostOf(id) ?? LOCAL, port: this.ports[id - 1] };
  }

  /** The network whose links can be cut. Throws where the cluster was not given one. */
  get network(): ClusterNetwork {
    const { network } = this.options;
    if (network === undefined) throw new Error("links can only be cut in a network of its own");
    return network;
  }

  /** A client that knows all nodes, to be closed. */
  client(): ClusterClient {
    return new ClusterClient({ bootstrapServers: this.bootstrapServers, clientId: "takhin-test" });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A process that stands still ends by this signal, too.
    await this.kill(...this.nodes.keys());
    this.reserved[Symbol.dispose]();
  }
}
