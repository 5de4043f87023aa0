/**
 * A cluster whose nodes are separate processes that can be killed, stopped and started
 * individually.
 */
import { ClusterClient } from "../../client/cluster.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { planCluster } from "../../server/local_cluster/cluster_plan.ts";
import type { Configs } from "../../server/local_cluster/node_configs.ts";
import type { LogLine } from "../support/processes/node_process.ts";
import type { ClusterNetwork } from "./network.ts";
import { type ClusterNode, startNode } from "./node.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

const LOCAL = "127.0.0.1";

/** The poll interval while waiting for a process to exit, in milliseconds. */
const POLL_MS = 50;

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface ClusterProcessesOptions {
  readonly directory: string;
  readonly count: number;
  /** Broker configs for all nodes. */
  readonly settings?: Configs;
  /** A network that can be partitioned (default: loopback). */
  readonly network?: ClusterNetwork;
}

function exists(path: string): Promise<boolean> {
  return Deno.stat(path).then(() => true, (error) => {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  });
}

/** Replaces the loopback addresses in the configs with each node's own address. */
function withNodeAddresses(
  configs: Configs,
  id: number,
  { hostOf }: Pick<ClusterNetwork, "hostOf">,
): Configs {
  const replaceHosts = (value: string) =>
    value.replaceAll(/(\d+)@127\.0\.0\.1/g, (_, voter) => `${voter}@${hostOf(Number(voter))}`)
      .replaceAll(LOCAL, hostOf(id));
  return Object.fromEntries(
    Object.entries(configs).map(([key, value]) => [key, replaceHosts(value)]),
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
    const { directory, count, settings, network } = options;
    const common = { "listeners": `PLAINTEXT://${LOCAL}:0`, "log.dirs": directory, ...settings };
    const plan = planCluster(common, count, { files: systemFiles, random: systemRandom });
    const { nodes, bootstrapServers, reserved } = plan;
    this.reserved = reserved;
    this.ids = nodes.map(({ id }) => id);
    this.ports = bootstrapServers.split(",").map((address) => Number(address.split(":")[1]));
    this.configs = new Map(nodes.map(({ id, configs }) => [
      id,
      network === undefined ? configs : withNodeAddresses(configs, id, network),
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

  /** Starts stopped nodes concurrently, and resolves when they serve clients. */
  async start(...ids: number[]): Promise<void> {
    const started = await Promise.allSettled(ids.map(async (id) => {
      const wrapper = this.options.network?.wrapperFor(id);
      this.nodes.set(id, await startNode(this.configs.get(id)!, wrapper));
    }));
    for (const each of started) if (each.status === "rejected") throw each.reason;
  }

  private remove(id: number): ClusterNode {
    const node = this.nodes.get(id)!;
    this.nodes.delete(id);
    return node;
  }

  /** Kills the nodes with SIGKILL. */
  async kill(...ids: number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.remove(id).kill()));
  }

  /** Resolves once a node has exited on its own. */
  async awaitExit(id: number): Promise<void> {
    const node = this.nodes.get(id)!;
    const hasExited = async () => !await exists(`/proc/${node.pid}`);
    await waitUntil(hasExited, `node ${id} to exit`, { intervalMs: POLL_MS });
    await this.kill(id);
  }

  /** Shuts a node down gracefully. Throws if that fails. */
  stop(id: number): Promise<void> {
    return this.remove(id).stop();
  }

  /** Pauses or resumes a node's process. */
  signal(id: number, signal: "SIGSTOP" | "SIGCONT"): void {
    Deno.kill(this.nodes.get(id)!.pid, signal);
  }

  /** Returns the lines that a running node has logged since its start. */
  logOf(id: number): readonly LogLine[] {
    return this.nodes.get(id)!.log ?? [];
  }

  directoryOf(id: number): string {
    return this.configs.get(id)!["log.dirs"];
  }

  /** Returns a node's client address. */
  addressOf(id: number): Address {
    return { host: this.options.network?.hostOf(id) ?? LOCAL, port: this.ports[id - 1] };
  }

  /** The partitionable network. Throws if the cluster was started without one. */
  get network(): ClusterNetwork {
    const { network } = this.options;
    if (network === undefined) throw new Error("network faults require a ClusterNetwork");
    return network;
  }

  /** Returns a new client for the whole cluster, which the caller must close. */
  client(): ClusterClient {
    return new ClusterClient({ bootstrapServers: this.bootstrapServers, clientId: "takhin-test" });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // SIGKILL also kills a paused process.
    await this.kill(...this.nodes.keys());
    this.reserved[Symbol.dispose]();
  }
}
