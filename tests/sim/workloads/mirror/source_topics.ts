/** The source's topics, and the changes that its operator makes to them. */
import { ConfigResourceType } from "../../../../cluster/image/metadata_image.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateTopics } from "../../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../../protocol/messages/20_delete_topics.ts";
import { DeleteRecords } from "../../../../protocol/messages/21_delete_records.ts";
import { CreatePartitions } from "../../../../protocol/messages/37_create_partitions.ts";
import { ElectLeaders } from "../../../../protocol/messages/43_elect_leaders.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import { ADMIN_TIMEOUT_MS as timeoutMs, AdminClient } from "../../clients/admin_client.ts";
import type { Site } from "./site.ts";

/** It has no transactions, and only two replicas at the source, so an unclean election leaves a quorum. */
export const PLAIN = "plain";
export const TRANSACTIONAL = "transactional";
export const COMPACTED = "compacted";
export const TOPICS: readonly string[] = [PLAIN, TRANSACTIONAL, COMPACTED];

const UNCLEAN_ELECTION = 1;

export class SourceTopics {
  private readonly admin: AdminClient;
  /** Whether `delete.retention.ms` is shorter than a history. */
  readonly removesTombstones: boolean;

  constructor(private readonly site: Site) {
    this.admin = new AdminClient(site.createClient());
    this.removesTombstones = site.sim.chance(60);
  }

  async create(name: string): Promise<void> {
    const { sim, ids: nodes } = this.site;
    const configs = Object.entries({
      "segment.ms": sim.pick(name === COMPACTED ? ["500", "2000"] : ["1000", "600000"]),
      ...name === PLAIN && { "min.insync.replicas": "1" },
      ...name === COMPACTED && {
        "cleanup.policy": "compact",
        "min.cleanable.dirty.ratio": "0.01",
        "delete.retention.ms": this.removesTombstones ? sim.pick(["1000", "4000"]) : "86400000",
      },
    }).map(([name, value]) => ({ name, value }));
    const numPartitions = name === TRANSACTIONAL ? 2 : 1;
    const replicationFactor = name === PLAIN ? 2 : nodes.length;
    await this.admin.request(
      CreateTopics,
      7,
      { topics: [{ name, numPartitions, replicationFactor, configs }], timeoutMs },
      ({ topics }) => topics[0].errorCode,
      {
        nodes,
        accepted: [ErrorCode.TOPIC_ALREADY_EXISTS],
        retried: [ErrorCode.INVALID_REPLICATION_FACTOR],
      },
    );
  }

  async delete(name: string): Promise<void> {
    const { image, ids: nodes } = this.site;
    await this.admin.request(
      DeleteTopics,
      6,
      { topics: [{ name: null, topicId: image.topicsByName.get(name)!.id }], timeoutMs },
      ({ responses }) => responses[0].errorCode,
      { nodes, accepted: [ErrorCode.UNKNOWN_TOPIC_ID] },
    );
  }

  async setConfig(resourceName: string, name: string, value: string): Promise<void> {
    const configs = [{ name, value }];
    await this.admin.request(
      IncrementalAlterConfigs,
      1,
      { resources: [{ resourceType: ConfigResourceType.TOPIC, resourceName, configs }] },
      ({ responses }) => responses[0].errorCode,
      { nodes: this.site.ids },
    );
  }

  /** Makes one attempt, which fails until the controller has fenced the previous leader. */
  async electUncleanly({ topic, partition }: TopicPartition): Promise<void> {
    const { sim, ids } = this.site;
    const topicPartitions = [{ topic, partitions: [partition] }];
    await this.admin.client.send(sim.pick(ids), ElectLeaders, 2, [
      { electionType: UNCLEAN_ELECTION, topicPartitions, timeoutMs },
    ]);
  }

  async addPartition(candidates = TOPICS): Promise<void> {
    const { site } = this;
    const name = site.sim.pick(candidates);
    const count = site.partitionsOf([name]).length + 1;
    await this.admin.request(
      CreatePartitions,
      3,
      { topics: [{ name, count, assignments: null }], timeoutMs },
      ({ results }) => results[0].errorCode,
      {
        nodes: site.ids,
        accepted: [ErrorCode.INVALID_PARTITIONS],
        retried: [ErrorCode.INVALID_REPLICATION_FACTOR],
      },
    );
  }

  /** Deletes up to a partition's end, or up to a random offset, which is often inside a batch. */
  async deleteRecords(): Promise<void> {
    const { site, site: { sim } } = this;
    const leader = site.leaderOf(sim.pick(site.partitionsOf([PLAIN, TRANSACTIONAL])));
    if (leader === undefined) return;
    const { topic: name, index, log: { logStartOffset, highWatermark } } = leader.partition;
    const offset = sim.chance(30) ? highWatermark : sim.between(logStartOffset, highWatermark);
    sim.log(`the source deletes ${name}-${index} before offset ${offset}`);
    await this.admin.client.send(leader.node, DeleteRecords, 2, [
      { topics: [{ name, partitions: [{ partitionIndex: index, offset }] }], timeoutMs },
    ]);
  }
}
