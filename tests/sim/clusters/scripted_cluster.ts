/** A three-node cluster on virtual time, for tests that inject one specific sequence of faults. */
import { ClusterClient } from "../../../client/cluster.ts";
import type { Partition } from "../../../cluster/replicas/partition.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DescribeQuorum } from "../../../protocol/messages/55_describe_quorum.ts";
import { ElectLeaders } from "../../../protocol/messages/43_elect_leaders.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import { bytesOf } from "../../../storage/testing/test_log.ts";
import { CLUSTER_METADATA_TOPIC } from "../../../storage/topic_partition.ts";
import { internalsOf } from "../core/internals.ts";
import { SimulatedProcess } from "../core/simulated_process.ts";
import { CLIENT_PORT, Machine, NODE_IDS } from "../core/machine.ts";
import { Network } from "../core/network.ts";
import { batchOf, produceBatch, valuesIn } from "../../support/wire_records.ts";
import { WireClient } from "../../support/wire_client.ts";
import { runUntilDone, Simulation } from "../core/simulation.ts";

const ELECTION_TIMEOUT_MS = 1000;

export const CLIENT_ADDRESS = 101;

/** How often `until` checks its condition, and for how long, in virtual milliseconds. */
const POLL_MS = 20;
const WAIT_MS_MAX = 20_000;

type Config = Readonly<Record<string, string | null>>;

/** Overrides that restore the default timeouts, which simulated machines shorten. */
export const DEFAULT_TIMEOUTS: Config = Object.fromEntries([
  "controller.quorum.election.timeout.ms",
  "controller.quorum.fetch.timeout.ms",
  "controller.quorum.election.backoff.max.ms",
  "controller.quorum.request.timeout.ms",
  "broker.heartbeat.interval.ms",
  "broker.session.timeout.ms",
  "replica.lag.time.max.ms",
  "replica.fetch.wait.max.ms",
  "replica.socket.timeout.ms",
  "replica.fetch.backoff.ms",
  "request.timeout.ms",
].map((key) => [key, null]));

export class ScriptedCluster {
  readonly network: Network;
  protected readonly machines: readonly Machine[];

  protected constructor(
    config: Config,
    seed: number,
    readonly sim = new Simulation(seed, new Map()),
  ) {
    const network = this.network = new Network(sim);
    this.machines = NODE_IDS.map((id) =>
      new Machine(sim, network, id, NODE_IDS, undefined, { config, seed })
    );
  }

  /** Starts a cluster and runs `script` against it. An error includes the nodes' log. */
  static async run(
    config: Config,
    script: (cluster: ScriptedCluster) => Promise<void>,
    seed = 1,
  ): Promise<void> {
    const cluster = new ScriptedCluster(config, seed);
    const { sim, machines } = cluster;
    try {
      const started = Promise.all(machines.map((machine) => machine.start()));
      await runUntilDone(sim, started.then(() => script(cluster)));
    } catch (error) {
      throw new Error(`${error}\n${sim.eventLog}`, { cause: error });
    } finally {
      for (const machine of machines) machine.crash("killed");
    }
  }

  node(id: number): Machine {
    return this.machines[NODE_IDS.indexOf(id)];
  }

  async start(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.node(id).start()));
  }

  /** Shuts nodes down gracefully, one after the other. */
  async stop(...ids: readonly number[]): Promise<void> {
    for (const id of ids) await this.node(id).stop();
  }

  /** Sends a request to the first running node. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    using client = await this.connect(this.running[0]);
    return await client.request(api, version, body);
  }

  protected get running(): number[] {
    return NODE_IDS.filter((id) => this.node(id).broker !== null);
  }

  /** Opens a connection without a request timeout. */
  async connect(id: number): Promise<WireClient> {
    const host = { machine: CLIENT_ADDRESS, process: new SimulatedProcess(this.sim.clock) };
    const address = { hostname: `10.0.0.${id}`, port: CLIENT_PORT };
    return WireClient.over(await this.network.connect(host)(address));
  }

  /** Returns a client that bootstraps from these nodes. The caller must close it. */
  client(ids: readonly number[] = NODE_IDS): ClusterClient {
    const { clock } = this.sim;
    return new ClusterClient({
      bootstrapServers: ids.map((id) => `10.0.0.${id}:${CLIENT_PORT}`).join(),
      clock,
      connect: this.network.connect({
        machine: CLIENT_ADDRESS,
        process: new SimulatedProcess(clock),
      }),
    });
  }

  /** Isolates a node from the other nodes, but not from clients. */
  isolateFromPeers(id: number): void {
    this.sim.log(`node ${id} is isolated from its peers`);
    for (const other of NODE_IDS.filter((each) => each !== id)) {
      this.network.block(id, other);
      this.network.block(other, id);
    }
  }

  /** Creates a topic with one partition, and waits until every running node knows it. */
  async createTopic(
    name: string,
    replicas: readonly number[] = NODE_IDS,
    topicConfigs: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    const configs = Object.entries(topicConfigs).map(([name, value]) => ({ name, value }));
    using client = await this.connect(replicas[0]);
    const assignments = [{ partitionIndex: 0, brokerIds: [...replicas] }];
    const { topics } = await client.request(CreateTopics, 7, {
      topics: [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }],
      timeoutMs: WAIT_MS_MAX,
    });
    assertEquals(errorName(topics[0].errorCode), "NONE");
    for (const id of this.running) {
      await this.until(`node ${id} knows ${name}`, async () => !!await this.partition(id, name));
    }
  }

  /** The first partition of a topic, as one node reports it. */
  async partition(id: number, name: string) {
    using client = await this.connect(id);
    const request = { topics: [{ name }], allowAutoTopicCreation: false };
    const { topics: [topic] } = await client.request(Metadata, 12, request);
    return topic.errorCode === ErrorCode.NONE ? topic.partitions[0] : undefined;
  }

  /** Writes one batch for each value, once the first partition has a leader. */
  async produce(topic: string, values: readonly string[], acks: 1 | -1 = -1): Promise<void> {
    await this.until(`${topic} has a leader`, () => this.leaderOf(topic) !== undefined);
    using client = await this.connect(this.leaderOf(topic)!);
    for (const value of values) {
      const { errorCode } = await produceBatch(client, topic, batchOf([value]), { acks });
      assertEquals(errorName(errorCode), "NONE");
    }
  }

  /** A node's replica of a topic's first partition, if the node is running and the log is usable. */
  replicaOn(id: number, topic: string): Partition | undefined {
    const { broker } = this.node(id);
    return broker === null ? undefined : internalsOf(broker).replicas.find(topic, 0);
  }

  leaderOf(topic: string): number | undefined {
    return NODE_IDS.find((id) => this.replicaOn(id, topic)?.isLeader);
  }

  /** The values in a replica's log, committed or not. Each batch must have one record. */
  valuesOn(id: number, topic: string): string[] {
    const { log } = this.replicaOn(id, topic)!;
    const values: string[] = [];
    for (let offset = log.logStartOffset; offset < log.logEndOffset; offset++) {
      values.push(...valuesIn(bytesOf(log.read(offset, 1, offset + 1, true))));
    }
    return values;
  }

  /** Waits until these nodes know that they are the ISR. */
  inSync(topic: string, ids: readonly number[] = NODE_IDS): Promise<void> {
    const isInSync = (id: number) => this.replicaOn(id, topic)?.isrSize === ids.length;
    return this.until(`${ids} are the ISR of ${topic}`, () => ids.every(isInSync));
  }

  /** Makes the first of `replicas` the leader of a topic's only partition. */
  async elect(topic: string, replicas: readonly number[]): Promise<void> {
    using client = await this.connect(replicas[0]);
    await client.request(AlterPartitionReassignments, 1, {
      timeoutMs: ELECTION_TIMEOUT_MS,
      topics: [{ name: topic, partitions: [{ partitionIndex: 0, replicas }] }],
    });
    // After a restart, a follower's report that the node is unreachable must expire first (ADR 69).
    await this.until(`node ${replicas[0]} is available to lead ${topic}`, async () => {
      const { replicaElectionResults: [result] } = await client.request(ElectLeaders, 2, {
        timeoutMs: ELECTION_TIMEOUT_MS,
        topicPartitions: [{ topic, partitions: [0] }],
      });
      return result?.partitionResult[0].errorCode !== ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE;
    });
    const isLeader = () => this.replicaOn(replicas[0], topic)!.isLeader;
    await this.until(`node ${replicas[0]} leads ${topic}`, isLeader);
  }

  async activeController(): Promise<number> {
    using client = await this.connect(NODE_IDS[0]);
    const topics = [{ topicName: CLUSTER_METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }];
    const response = await client.request(DescribeQuorum, 2, { topics });
    return response.topics[0].partitions[0].leaderId;
  }

  async until(description: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
    const deadlineMs = this.sim.nowMs + WAIT_MS_MAX;
    while (!await isMet()) {
      if (this.sim.nowMs > deadlineMs) throw new Error(`timed out waiting until ${description}`);
      await this.sim.sleep(POLL_MS);
    }
  }
}
