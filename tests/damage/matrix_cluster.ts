/** One node or three on simulated disks, with an object store and a client. */
import { ClusterClient } from "../../client/cluster.ts";
import { MemoryStore } from "../../lib/object_store/testing/memory_store.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
// A node loads this module on demand, which would take real time in the first trial.
import "../../server/node_tiering.ts";
import { healthProblems } from "../sim/checks/health.ts";
import { internalsOf } from "../sim/core/internals.ts";
import { CLIENT_PORT, Machine, STANDALONE_CONFIG } from "../sim/core/machine.ts";
import { Network } from "../sim/core/network.ts";
import { SimulatedProcess } from "../sim/core/simulated_process.ts";
import type { Simulation } from "../sim/core/simulation.ts";
import { requestLeader } from "./leadership.ts";
import { BROKER_CONFIG, type Topic, TOPICS } from "./workload.ts";

export const DATA_DIRECTORY = "/data";
export const SCRUB_INTERVAL_MS = 1000;

const CONFIG = {
  ...BROKER_CONFIG,
  "takhin.log.scrub.interval.ms": `${SCRUB_INTERVAL_MS}`,
  // The simulated store replaces this one, which can neither be created nor reach the network.
  "takhin.remote.url": "file:///dev/null/simulated",
  // An idle cluster costs less with fewer requests.
  "broker.heartbeat.interval.ms": "300",
  "replica.fetch.wait.max.ms": "300",
  "replica.socket.timeout.ms": "1000",
  "replica.lag.time.max.ms": "1500",
} as const;

const CLIENT_ADDRESS = 101;
const POLL_MS_MAX = 1000;

/** The virtual time within which the cluster must reach an expected state. It covers a metadata scrub. */
const WAIT_MS_MAX = 15_000;

/** The durable state of a stopped cluster. */
export interface StoredCluster {
  readonly disks: readonly MemoryFiles[];
  readonly objects: MemoryStore["objects"];
}

/** A node creates its ballast file only on a disk that can allocate space. */
function enableBallast(disk: MemoryFiles): void {
  disk.allocate = (path, position, length) =>
    disk.writeFile(path, new Uint8Array(position + length));
}

export class MatrixCluster implements Disposable {
  readonly machines: readonly Machine[];
  readonly store: MemoryStore;
  readonly client: ClusterClient;

  constructor(readonly sim: Simulation, readonly ids: readonly number[], stored?: StoredCluster) {
    const { clock } = sim;
    const network = new Network(sim);
    network.latencyMsMax = 0;
    this.store = new MemoryStore(clock, new SeededRandom(sim.seed));
    for (const [key, object] of stored?.objects ?? []) this.store.objects.set(key, object);
    const standalone = { ...STANDALONE_CONFIG, "process.roles": null };
    const config = this.isSingleNode
      ? { ...standalone, ...CONFIG, listeners: `PLAINTEXT://10.0.0.1:${CLIENT_PORT}` }
      : CONFIG;
    const voters = this.isSingleNode ? [] : ids;
    this.machines = ids.map((id, i) =>
      new Machine(sim, network, id, voters, stored?.disks[i].copy(), { config })
    );
    for (const machine of this.machines) {
      machine.store = this.store;
      machine.beforeStart = () => enableBallast(machine.disk);
    }
    this.client = new ClusterClient({
      bootstrapServers: ids.map((id) => `10.0.0.${id}:${CLIENT_PORT}`).join(),
      clock,
      retryTimeoutMs: WAIT_MS_MAX,
      connect: network.connect({ machine: CLIENT_ADDRESS, process: new SimulatedProcess(clock) }),
    });
  }

  get isSingleNode(): boolean {
    return this.ids.length === 1;
  }

  get activeController(): Machine {
    return this.machines.find(({ id, broker }) =>
      broker !== null && internalsOf(broker).metadata.raft.leaderAndEpoch.leaderId === id
    )!;
  }

  async start(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.start()));
    await this.untilHealthy();
  }

  async untilHealthy(): Promise<void> {
    if (this.isSingleNode) return;
    const problems = await this.poll(() => healthProblems(this.machines));
    if (problems.length > 0) throw new Error(`the cluster is unhealthy: ${problems.join("; ")}`);
  }

  /** Makes a node the leader of the topics. Returns those that it does not lead in time. */
  async elect(machine: Machine, topics: readonly Topic[] = TOPICS): Promise<Topic[]> {
    const replicas = [machine.id, ...this.ids.filter((id) => id !== machine.id)];
    const isLeader = (topic: Topic) =>
      machine.broker !== null && internalsOf(machine.broker).replicas.find(topic, 0)?.isLeader;
    const failed = await this.poll(async () => {
      const remaining = topics.filter((topic) => !isLeader(topic));
      if (remaining.length > 0) await requestLeader(this.client, remaining, replicas);
      return remaining;
    });
    for (const topic of TOPICS) this.client.invalidateTopic(topic);
    return failed;
  }

  /** Polls with a backoff until there are no problems. Returns the remaining ones on timeout. */
  async poll<T>(findProblems: () => T[] | Promise<T[]>): Promise<T[]> {
    const deadlineMs = this.sim.nowMs + WAIT_MS_MAX;
    for (let delayMs = 25;; delayMs = Math.min(2 * delayMs, POLL_MS_MAX)) {
      const problems = await findProblems();
      if (problems.length === 0 || this.sim.nowMs > deadlineMs) return problems;
      await this.sim.sleep(delayMs);
    }
  }

  [Symbol.dispose](): void {
    this.client.close();
    for (const machine of this.machines) machine.crash("killed");
  }
}
