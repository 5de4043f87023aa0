/** Three simulated nodes on virtual time, for tests that script one sequence of faults. */
import type { PartitionImage } from "../../cluster/image/metadata_image.ts";
import type { ReplicaManager } from "../../cluster/replica_manager.ts";
import { assertEquals } from "../../lib/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { bytesOf } from "../../storage/testing/test_log.ts";
import { Machine } from "./cluster_simulation/machine.ts";
import { Network } from "./cluster_simulation/network.ts";
import { RoamingClient } from "./cluster_simulation/roaming_client.ts";
import { batchOf, NAMED_VERSION, valuesIn } from "./records.ts";
import { drive, World } from "./simulation/world.ts";

export const NODE_IDS = [1, 2, 3];

/** Virtual time. */
const WAIT_MS_MAX = 15_000;
const POLL_MS = 5;

const ATTEMPTS_MAX = 100;
const CLIENT_ADDRESS = 101;

export class ScriptedCluster {
  readonly machines: readonly Machine[];
  private readonly client: RoamingClient;

  private constructor(readonly world: World) {
    const network = new Network(world);
    this.machines = NODE_IDS.map((id) => new Machine(world, network, id, NODE_IDS));
    this.client = new RoamingClient(world, network, CLIENT_ADDRESS, NODE_IDS);
  }

  /** Runs a script on a new cluster. A failure includes what the nodes have logged. */
  static async run(script: (cluster: ScriptedCluster) => Promise<void>): Promise<void> {
    const world = new World(1, new Map());
    const cluster = new ScriptedCluster(world);
    try {
      await drive(world, cluster.start(...NODE_IDS).then(() => script(cluster)));
    } catch (error) {
      if (error instanceof Error) error.message += `\n${world.story}`;
      throw error;
    } finally {
      for (const machine of cluster.machines) machine.end("killed");
    }
  }

  node(id: number): Machine {
    return this.machines[id - 1];
  }

  async start(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.node(id).start()));
  }

  /** Shuts nodes down gracefully, one after the other. */
  async stop(...ids: readonly number[]): Promise<void> {
    for (const id of ids) await this.node(id).stop();
  }

  /** Sends a request to a running node. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const { id } = this.machines.find(({ broker }) => broker !== null)!;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const [response] = await this.client.ask(id, api, version, [body]);
      if (response !== null) return response;
    }
    throw new Error(`node ${id} does not respond to ${api.name}`);
  }

  /** Creates a topic with one partition. The first replica is its leader. */
  async createTopic(
    name: string,
    configs: Readonly<Record<string, string>> = {},
    brokerIds: readonly number[] = NODE_IDS,
  ): Promise<void> {
    const { topics } = await this.request(CreateTopics, 7, {
      topics: [{
        name,
        numPartitions: -1,
        replicationFactor: -1,
        assignments: [{ partitionIndex: 0, brokerIds: [...brokerIds] }],
        configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
      }],
      timeoutMs: 1000,
    });
    assertEquals(topics[0].errorCode, ErrorCode.NONE);
  }

  /** Writes one batch for each value with acks=all, once the partition has a leader. */
  async produce(topic: string, values: readonly string[]): Promise<void> {
    await this.until(`${topic} has a leader`, () => this.leaderOf(topic) !== undefined);
    const bodies = values.map((value) => ({
      acks: -1,
      timeoutMs: 1000,
      topicData: [{ name: topic, partitionData: [{ index: 0, records: batchOf([value]) }] }],
    }));
    for (const body of bodies) {
      const [response] = await this.client.ask(this.leaderOf(topic)!, Produce, NAMED_VERSION, [
        body,
      ]);
      assertEquals(response?.responses[0].partitionResponses[0].errorCode, ErrorCode.NONE);
    }
  }

  replicasOf(id: number): ReplicaManager | undefined {
    return (this.node(id).broker as { readonly replicas?: ReplicaManager } | null)?.replicas;
  }

  leaderOf(topic: string): number | undefined {
    return NODE_IDS.find((id) => this.replicasOf(id)?.find(topic, 0)?.isLeader);
  }

  /** The partition's state as a node knows it. */
  stateOn(id: number, topic: string): PartitionImage | undefined {
    return this.replicasOf(id)?.find(topic, 0)?.image ?? undefined;
  }

  /** Everything in a node's log, committed or not. */
  valuesOn(id: number, topic: string): string[] {
    const { log } = this.replicasOf(id)!.require(topic, 0);
    const values: string[] = [];
    for (let offset = log.logStartOffset; offset < log.logEndOffset; offset++) {
      values.push(...valuesIn(bytesOf(log.read(offset, 1, offset + 1, true))));
    }
    return values;
  }

  /** Waits until these nodes know that they are all in the ISR. */
  inSync(topic: string, ids: readonly number[] = NODE_IDS): Promise<void> {
    const isInSync = (id: number) => this.stateOn(id, topic)?.isr.length === ids.length;
    return this.until(`${ids} are in the ISR of ${topic}`, () => ids.every(isInSync));
  }

  async until(condition: string, holds: () => boolean): Promise<void> {
    const deadlineMs = this.world.nowMs + WAIT_MS_MAX;
    while (!holds()) {
      if (this.world.nowMs > deadlineMs) throw new Error(`timed out waiting until ${condition}`);
      await this.world.pause(POLL_MS);
    }
  }
}
