/** Workloads on tiered topics whose replicas may differ. Each history runs one of them. */
import { CHURN_PREFIX } from "../../checks/health.ts";
import type { AdminClient } from "../../clients/admin_client.ts";
import { Consumer } from "../../clients/consumer.ts";
import { PaddedProducer } from "../../clients/padded_producer.ts";
import { keyedBatchOf, Producer, RECORDS_PER_KEY } from "../../clients/producer.ts";
import type { SimulatedClient } from "../../clients/simulated_client.ts";
import type { SimulatedCluster } from "../../clusters/simulated_cluster.ts";
import { NODE_IDS } from "../../core/machine.ts";
import type { StoreChecks } from "./store_checks.ts";
import { TieredTopic } from "./tiered_topic.ts";

export interface SideWorkload {
  readonly topic: TieredTopic;
  readonly replicas: number;
  readonly brokerConfig: Readonly<Record<string, string>>;
  create(admin: AdminClient): Promise<void>;
  run(checks: StoreChecks, isDone: () => boolean): Promise<void>;
  /** Called after all records have been uploaded. */
  checkEnd(checks: StoreChecks): Promise<void>;
}

/** The log and its copy in the store must both have the last record of every key. */
export class CompactedWorkload implements SideWorkload {
  readonly topic: TieredTopic;
  readonly replicas = NODE_IDS.length;
  readonly brokerConfig = {
    "log.cleaner.enable": "true",
    "log.cleaner.backoff.ms": "200",
    "log.cleaner.dedupe.buffer.size": "2097152",
  };
  private readonly producer: Producer;

  constructor(private readonly cluster: SimulatedCluster) {
    const { name, topicPartition } = this.topic = new TieredTopic(cluster.sim, "compacted");
    cluster.invariants.compactedTopics.add(name);
    const client = cluster.createClient({ thinkTimeMsMax: 80 });
    this.producer = new Producer(client, name, topicPartition, keyedBatchOf);
  }

  /** The short tombstone retention makes the leader replace the copy often. */
  create(admin: AdminClient): Promise<void> {
    return this.topic.create(admin, {
      "cleanup.policy": "compact",
      "min.cleanable.dirty.ratio": "0.1",
      "delete.retention.ms": "300",
    });
  }

  run(_checks: StoreChecks, isDone: () => boolean): Promise<void> {
    return this.producer.run(isDone);
  }

  async checkEnd(checks: StoreChecks): Promise<void> {
    const { cluster, cluster: { sim }, topic, producer: { acknowledged } } = this;
    const stored = checks.storedOffsets(topic);
    const consumer = new Consumer(cluster.createClient(), topic.topicPartition, false);
    await consumer.readUntil(await consumer.endOffset());
    const values = new Map(consumer.records.map(({ offset, value }) => [offset, value]));
    for (const [offset, value] of acknowledged.entries()) {
      if ((offset + 1) % RECORDS_PER_KEY !== 0 && offset + 1 < acknowledged.length) continue;
      if (values.get(offset) !== value) sim.fail(`the log lacks ${value}, the last of its key`);
      if (!stored.has(offset)) sim.fail(`the store lacks ${value}, the last of its key`);
    }
  }
}

/**
 * A topic with one or two replicas and unclean elections. It loses acknowledged records, but an
 * uploaded record must stay readable at its offset.
 */
export class UncleanWorkload implements SideWorkload {
  readonly topic: TieredTopic;
  readonly replicas: number;
  readonly brokerConfig = { "unclean.leader.election.interval.ms": "200" };
  /** The uploaded records that were read, by offset. */
  private readonly seen = new Map<number, string>();
  private readonly client: SimulatedClient;

  constructor(private readonly cluster: SimulatedCluster) {
    this.topic = new TieredTopic(cluster.sim, `${CHURN_PREFIX}-unclean`);
    cluster.invariants.corruptedTopics.add(this.topic.name);
    this.replicas = cluster.sim.pick([1, 2, 2]);
    this.client = cluster.createClient();
  }

  create(admin: AdminClient): Promise<void> {
    return this.topic.create(admin, {
      "min.insync.replicas": "1",
      "unclean.leader.election.enable": "true",
      "internal.segment.bytes": "10000",
    }, this.replicas);
  }

  async run(checks: StoreChecks, isDone: () => boolean): Promise<void> {
    const { cluster, cluster: { sim }, topic: { topicPartition } } = this;
    const client = cluster.createClient({ thinkTimeMsMax: 150 });
    const producing = sim.watch(new PaddedProducer(client, topicPartition, () => {}).run(isDone));
    while (!isDone()) {
      await this.readUploaded(checks, sim.between(this.seen.size / 2 | 0, this.seen.size));
      await this.client.think();
    }
    await producing;
  }

  checkEnd(checks: StoreChecks): Promise<void> {
    return this.readUploaded(checks, 0);
  }

  private async readUploaded(checks: StoreChecks, from: number): Promise<void> {
    const { client, client: { sim }, topic, topic: { topicPartition }, seen } = this;
    const manifest = checks.manifestOf(topic);
    if (manifest === undefined) return;
    // A deposed leader may still serve records that were lost.
    while ((await client.leaderOf(topicPartition)).epoch < manifest.writer.leaderEpoch) {
      client.invalidateLeader(topicPartition);
      await client.backOff();
    }
    const consumer = new Consumer(client, topicPartition, false);
    consumer.position = from;
    await consumer.readUntil(manifest.endOffset);
    const values = new Map(consumer.records.map(({ offset, value }) => [offset, value]));
    for (let offset = from; offset < manifest.endOffset; offset++) {
      const value = values.get(offset);
      if (value === undefined || value !== (seen.get(offset) ?? value)) {
        return sim.fail(`${topic.name}: the uploaded record at offset ${offset} was lost`);
      }
      seen.set(offset, value);
    }
  }
}
