/** Repeatedly creates, writes to, changes and deletes a topic with one name. */
import { ConfigResourceType, type MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { CreatePartitions } from "../../../protocol/messages/37_create_partitions.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import type { Broker } from "../../../server/broker.ts";
import { batchOf, valuesIn } from "../../support/wire_records.ts";
import { internalsOf, readBatches } from "../core/internals.ts";
import { NODE_IDS } from "../core/machine.ts";
import { ADMIN_TIMEOUT_MS, type AdminClient } from "./admin_client.ts";

const PARTITIONS_MAX = 3;

/** The first version of Produce that identifies a topic by its id. */
const PRODUCE_BY_ID = 13;

/** One of the topics that have had the name. */
interface Incarnation {
  readonly id: string;
  /** The acknowledged number of partitions. */
  partitions: number;
  readonly records: { readonly partition: number; readonly value: string }[];
}

export class TopicChurn {
  private current: Incarnation | null = null;
  private readonly deletedIds = new Set<string>();
  private written = 0;

  constructor(private readonly admin: AdminClient, private readonly name: string) {}

  async run(isDone: () => boolean): Promise<void> {
    const { client, client: { sim } } = this.admin;
    const steps = [
      this.produce,
      this.produce,
      this.produce,
      this.alterConfig,
      this.reassign,
      this.addPartition,
      this.delete,
      this.delete,
    ];
    while (!isDone()) {
      if (this.current === null) await this.create();
      else await sim.pick(steps).call(this, this.current);
      await client.think();
    }
  }

  private async create(): Promise<void> {
    const { admin, admin: { client: { sim } }, name } = this;
    const numPartitions = sim.between(1, PARTITIONS_MAX - 1);
    const created = await admin.createTopic({
      name,
      numPartitions,
      replicationFactor: sim.between(2, NODE_IDS.length),
      configs: { "max.message.bytes": `${sim.between(10_000, 20_000)}` },
    });
    // If the topic exists, an attempt without a response has created it, maybe with other settings.
    const id = created ?? (await this.describe())?.topicId;
    if (id === undefined || this.deletedIds.has(id)) return;
    this.current = { id, partitions: created === null ? 1 : numPartitions, records: [] };
  }

  /** Returns the topic as one node knows it, which may be outdated. */
  private async describe() {
    const { client } = this.admin;
    const body = { topics: [{ name: this.name }], allowAutoTopicCreation: false };
    const [response] = await client.send(client.sim.pick(NODE_IDS), Metadata, 12, [body]);
    return response?.topics.find(({ errorCode }) => errorCode === ErrorCode.NONE);
  }

  /** Each value starts with the topic id, which identifies a record that appears in another topic. */
  private async produce({ id, partitions, records }: Incarnation): Promise<void> {
    const { client, client: { sim } } = this.admin;
    const partition = sim.between(0, partitions - 1);
    const leader = (await this.describe())?.partitions[partition]?.leaderId ?? -1;
    if (leader < 0) return;
    const value = `${id} ${this.written++}`;
    const [response] = await client.send(leader, Produce, PRODUCE_BY_ID, [{
      acks: -1,
      timeoutMs: ADMIN_TIMEOUT_MS,
      topicData: [{
        topicId: id,
        partitionData: [{ index: partition, records: batchOf([value]) }],
      }],
    }]);
    const code = response?.responses[0].partitionResponses[0].errorCode;
    if (code === undefined) return;
    sim.log(`"${value}" to ${this.name}-${partition} at node ${leader}: ${errorName(code)}`);
    if (code === ErrorCode.NONE) records.push({ partition, value });
    else if (!isRetriable(code)) sim.fail(`Produce to ${this.name}: ${errorName(code)}`);
  }

  private async alterConfig(): Promise<void> {
    const { admin, admin: { client: { sim } } } = this;
    const [key, value] = sim.pick([
      ["max.message.bytes", `${sim.between(10_000, 20_000)}`],
      ["min.insync.replicas", `${sim.between(2, NODE_IDS.length)}`],
      ["cleanup.policy", sim.pick(["delete", ""])],
    ]);
    await admin.alterConfig(ConfigResourceType.TOPIC, this.name, key, value);
  }

  private async reassign({ partitions }: Incarnation): Promise<void> {
    const { admin, admin: { client: { sim } }, name } = this;
    const replicas = sim.shuffled(NODE_IDS).slice(0, sim.between(2, NODE_IDS.length));
    const partitionIndex = sim.between(0, partitions - 1);
    await admin.request(
      AlterPartitionReassignments,
      1,
      {
        timeoutMs: ADMIN_TIMEOUT_MS,
        topics: [{ name, partitions: [{ partitionIndex, replicas }] }],
      },
      ({ errorCode, responses }) => errorCode || responses[0].partitions[0].errorCode,
      { retried: [ErrorCode.INVALID_REPLICA_ASSIGNMENT] },
    );
  }

  private async addPartition(topic: Incarnation): Promise<void> {
    if (topic.partitions === PARTITIONS_MAX) return;
    const count = topic.partitions + 1;
    await this.admin.request(
      CreatePartitions,
      3,
      { timeoutMs: ADMIN_TIMEOUT_MS, topics: [{ name: this.name, count, assignments: null }] },
      ({ results }) => results[0].errorCode,
      // INVALID_PARTITIONS reports that the topic already has at least this many.
      { accepted: [ErrorCode.INVALID_PARTITIONS], retried: [ErrorCode.INVALID_REPLICATION_FACTOR] },
    );
    topic.partitions = count;
  }

  private async delete({ id }: Incarnation): Promise<void> {
    await this.admin.request(
      DeleteTopics,
      6,
      { timeoutMs: ADMIN_TIMEOUT_MS, topics: [{ name: null, topicId: id }] },
      ({ responses }) => responses[0].errorCode,
      // The client or the forwarding broker may have retried a successful deletion.
      { accepted: [ErrorCode.UNKNOWN_TOPIC_ID] },
    );
    this.deletedIds.add(id);
    this.current = null;
  }

  private fail(problem: string): void {
    this.admin.client.sim.fail(`topic ${this.name}: ${problem}`);
  }

  /** Checks the metadata and the logs of a node that has caught up. */
  check(broker: Broker, image: MetadataImage): void {
    const { current, name } = this;
    const node = `node ${broker.nodeId}`;
    const topic = image.topicsByName.get(name);
    if (topic !== undefined && this.deletedIds.has(topic.id)) {
      return this.fail(`the deletion of ${topic.id} was acknowledged, but ${node} has it`);
    }
    if (
      current !== null && (topic?.id !== current.id || topic.partitions.length < current.partitions)
    ) {
      return this.fail(`${node} lacks ${current.id} with ${current.partitions} partitions`);
    }
    for (
      const { topic: other, topicId, index, log } of internalsOf(broker).replicas.openPartitions
    ) {
      if (other !== name) continue;
      const values = [...readBatches(log)].flatMap(([, batch]) => valuesIn(batch));
      const foreign = values.find((value) => !value.startsWith(topicId));
      if (foreign !== undefined) this.fail(`${node} has "${foreign}" in topic ${topicId}`);
      for (const { partition, value } of current?.records ?? []) {
        if (partition === index && !values.includes(value)) this.fail(`${node} lacks "${value}"`);
      }
    }
  }
}
