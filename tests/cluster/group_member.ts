/**
 * A consumer group member (KIP-848) that reports records before it commits their offsets. The group
 * as a whole must therefore see every record, regardless of rebalances.
 */
import { type ClusterClient, isRetriableError, requireNoError } from "../../client/cluster.ts";
import { committedOffsets, partitionName } from "../../client/admin/group_offsets.ts";
import { fetchPartitions } from "../../client/consumer/reader.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import { sleep } from "../support/sleep.ts";

const GROUP = "readers";
const REBALANCE_MS_MAX = 10_000;
const RETRY_MS = 50;

/** Later versions require topic IDs. */
const COMMIT_VERSION_MAX = 9;

/** Errors after which the member must rejoin, because it was removed or its epoch is stale. */
const REJOIN_ERRORS: readonly number[] = [
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.FENCED_MEMBER_EPOCH,
  ErrorCode.STALE_MEMBER_EPOCH,
];

export interface GroupMemberOptions {
  readonly client: ClusterClient;
  readonly memberId: string;
  readonly topic: string;
  /** Called with the offsets of the consumed records. */
  readonly onRead: (partition: number, offsets: readonly number[]) => void;
}

export class GroupMember {
  private epoch = 0;
  /** The next offset of each assigned partition. */
  private positions = new Map<number, number>();

  constructor(private readonly options: GroupMemberOptions) {}

  /** Consumes until it is stopped. Throws on an unexpected error. */
  async run(isStopped: () => boolean): Promise<void> {
    while (!isStopped()) {
      try {
        await this.heartbeat();
        await this.readSome();
      } catch (error) {
        const code = error instanceof KafkaError ? error.code : ErrorCode.NONE;
        if (REJOIN_ERRORS.includes(code)) {
          this.epoch = 0;
          this.positions.clear();
        } else if (!isRetriableError(error)) throw error;
        await sleep(RETRY_MS);
      }
    }
  }

  private async heartbeat(): Promise<void> {
    const { client, memberId, topic } = this.options;
    const { topicId } = await client.topic(topic);
    const owned = [...this.positions.keys()];
    const response = await client.withRetries(async () => {
      const response = await client.sendToCoordinator(GROUP, ConsumerGroupHeartbeat, {
        groupId: GROUP,
        memberId,
        memberEpoch: this.epoch,
        rebalanceTimeoutMs: REBALANCE_MS_MAX,
        subscribedTopicNames: [topic],
        topicPartitions: owned.length === 0 ? [] : [{ topicId, partitions: owned }],
      });
      requireNoError(response.errorCode, response.errorMessage);
      return response;
    });
    this.epoch = response.memberEpoch;
    if (response.assignment === null) return;
    const assigned = response.assignment.topicPartitions.flatMap(({ partitions }) => partitions);
    const retained = [...this.positions].filter(([partition]) => assigned.includes(partition));
    const added = assigned.filter((partition) => !this.positions.has(partition));
    const committed = added.length === 0 ? null : await committedOffsets(client, GROUP);
    const positionOf = (partition: number) =>
      committed!.get(partitionName(topic, partition))?.offset ?? 0;
    this.positions = new Map([
      ...retained,
      ...added.map((partition) => [partition, positionOf(partition)] as const),
    ]);
  }

  private async readSome(): Promise<void> {
    const { client, memberId, topic, onRead } = this.options;
    if (this.positions.size === 0) return await sleep(RETRY_MS);
    const fetched = await fetchPartitions(client, topic, this.positions);
    for (const [partition, { records, nextOffset }] of fetched) {
      onRead(partition, records.map(({ offset }) => offset));
      this.positions.set(partition, nextOffset);
    }
    const response = await client.sendToCoordinator(GROUP, OffsetCommit, {
      groupId: GROUP,
      memberId,
      generationIdOrMemberEpoch: this.epoch,
      topics: [{
        name: topic,
        partitions: [...this.positions].map(([partitionIndex, committedOffset]) => {
          return { partitionIndex, committedOffset, committedMetadata: "" };
        }),
      }],
    }, COMMIT_VERSION_MAX);
    for (const { errorCode } of response.topics[0].partitions) requireNoError(errorCode);
  }
}
