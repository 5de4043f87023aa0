/** One or three nodes that purge tombstones and markers within a second. */
import { ClusterClient } from "../../../../client/cluster.ts";
import type { Partition } from "../../../../cluster/replicas/partition.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { ElectLeaders } from "../../../../protocol/messages/43_elect_leaders.ts";
import { AlterPartitionReassignments } from "../../../../protocol/messages/45_alter_partition_reassignments.ts";
import { forbidFalseAlarms } from "../../checks/false_alarms.ts";
import { healthProblems } from "../../checks/health.ts";
import { ADMIN_TIMEOUT_MS, AdminClient } from "../../clients/admin_client.ts";
import { type ClientOptions, SimulatedClient } from "../../clients/simulated_client.ts";
import { internalsOf } from "../../core/internals.ts";
import { CLIENT_PORT, Machine, MIN_ISR, NODE_IDS } from "../../core/machine.ts";
import { Network } from "../../core/network.ts";
import { SimulatedProcess } from "../../core/simulated_process.ts";
import { InvariantViolationError, type Simulation } from "../../core/simulation.ts";
import {
  DELETE_RETENTION_MS,
  EVENTS,
  fsyncsAll,
  isFsynced,
  TABLE,
  TOPICS,
  TRANSACTION_TIMEOUT_MS,
  type Variant,
} from "./variant.ts";

const CLIENT_ADDRESS = 101;
const POLL_MS = 50;
const WAIT_MS_MAX = 20_000;

const CONFIG = {
  "broker.heartbeat.interval.ms": "300",
  "replica.fetch.wait.max.ms": "250",
  "replica.lag.time.max.ms": "800",
  "replica.socket.timeout.ms": "800",
  "log.initial.task.delay.ms": "0",
  "log.cleaner.enable": "true",
  "log.cleaner.backoff.ms": "200",
  "log.cleaner.dedupe.buffer.size": "2097152",
  "log.cleaner.min.cleanable.ratio": "0.01",
  "log.cleaner.delete.retention.ms": `${DELETE_RETENTION_MS}`,
  "transaction.max.timeout.ms": `${TRANSACTION_TIMEOUT_MS}`,
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "300",
} as const;

/** Only closed segments are compacted, but a roll also fsyncs, which leaves less for a power failure to lose. */
const SHORT_SEGMENT_MS = 300;
const LONG_SEGMENT_MS = 60_000;

export class AgreementCluster {
  readonly network: Network;
  readonly ids: readonly number[];
  readonly machines: readonly Machine[];
  readonly clients: SimulatedClient[] = [];
  private readonly admin: SimulatedClient;

  constructor(readonly sim: Simulation, readonly variant: Variant) {
    const network = this.network = new Network(sim);
    const ids = this.ids = NODE_IDS.slice(0, variant.nodes);
    const isOneMachine = variant.fsync === "oneMachine";
    const config = {
      ...CONFIG,
      "min.insync.replicas": `${Math.min(MIN_ISR, ids.length)}`,
      "log.flush.interval.messages": variant.fsync === "brokerWide" ? "1" : null,
      "takhin.acks.fsync.enable": ids.length === 1 && !isOneMachine ? "false" : null,
      "replica.high.watermark.checkpoint.interval.ms": sim.pick(["500", null]),
    };
    this.machines = ids.map((id) => new Machine(sim, network, id, ids, undefined, { config }));
    for (const machine of this.machines) {
      if (isOneMachine) machine.kernel = 1;
      forbidFalseAlarms(sim, machine);
    }
    this.admin = this.createClient();
  }

  createClient(options?: ClientOptions): SimulatedClient {
    const client = new SimulatedClient(this.sim, this.network, CLIENT_ADDRESS, this.ids, options);
    this.clients.push(client);
    return client;
  }

  /** Returns the client that the CLI uses. The caller must close it. */
  createClusterClient(): ClusterClient {
    const { clock, seed } = this.sim;
    return new ClusterClient({
      bootstrapServers: this.ids.map((id) => `10.0.0.${id}:${CLIENT_PORT}`).join(),
      clock,
      random: new SeededRandom(seed),
      connect: this.network.connect({
        machine: CLIENT_ADDRESS,
        process: new SimulatedProcess(clock),
      }),
    });
  }

  async start(): Promise<void> {
    const { sim, variant } = this;
    await Promise.all(this.machines.map((machine) => machine.start()));
    for (const name of TOPICS) {
      const rollsOften = name !== EVENTS && sim.chance(name === TABLE ? 90 : 50);
      const configs = {
        "cleanup.policy": name === EVENTS ? "delete" : "compact",
        "segment.ms": `${rollsOften ? SHORT_SEGMENT_MS : LONG_SEGMENT_MS}`,
        ...!fsyncsAll(variant) && isFsynced(variant, name) && { "flush.messages": "1" },
      };
      await new AdminClient(this.admin, this.ids).createTopic({
        name,
        numPartitions: 1,
        replicationFactor: variant.nodes,
        configs,
      });
    }
    await this.untilHealthy();
  }

  replicaOn({ broker }: Machine, topic: string): Partition | undefined {
    return broker === null ? undefined : internalsOf(broker).replicas.find(topic, 0);
  }

  /** Tries once to make a node the leader of these topics. */
  async requestElection({ id }: Machine, topics: readonly string[]): Promise<void> {
    this.sim.log(`node ${id} is proposed as the leader of ${topics}`);
    const replicas = [id, ...this.ids.filter((each) => each !== id)];
    await this.admin.send(id, AlterPartitionReassignments, 1, [{
      timeoutMs: ADMIN_TIMEOUT_MS,
      topics: topics.map((name) => ({ name, partitions: [{ partitionIndex: 0, replicas }] })),
    }]);
    await this.admin.send(id, ElectLeaders, 2, [{
      timeoutMs: ADMIN_TIMEOUT_MS,
      topicPartitions: topics.map((topic) => ({ topic, partitions: [0] })),
    }]);
  }

  /** Makes a node the leader of all topics, and so both coordinators. */
  elect(machine: Machine): Promise<void> {
    return this.untilResolved(async () => {
      const topics = TOPICS.filter((topic) =>
        this.machines.some((each) => this.replicaOn(each, topic)?.leaderId !== machine.id)
      );
      if (topics.length === 0) return null;
      await this.requestElection(machine, topics);
      return `node ${machine.id} does not become the leader of ${topics}`;
    });
  }

  untilHealthy(): Promise<void> {
    const { machines } = this;
    return this.untilResolved(() => {
      if (machines.length > 1) return healthProblems(machines).join("; ") || null;
      // A single node has a static quorum, without the directory IDs that `healthProblems` expects.
      const offline = TOPICS.find((topic) => !this.replicaOn(machines[0], topic)?.isLeader);
      return offline === undefined ? null : `${offline} has no leader`;
    });
  }

  /** Waits until `problem` returns null. On timeout, its last result is the violation. */
  async untilResolved(problem: () => string | null | Promise<string | null>): Promise<void> {
    const { sim } = this;
    const deadlineMs = sim.nowMs + WAIT_MS_MAX;
    for (let found = await problem(); found !== null; found = await problem()) {
      if (sim.nowMs > deadlineMs) throw new InvariantViolationError(`no progress: ${found}`);
      await sim.sleep(POLL_MS);
    }
  }
}
