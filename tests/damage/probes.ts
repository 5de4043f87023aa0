/**
 * Compares the responses of the current leaders with the acknowledged writes. A probe throws
 * `WrongResultError` if a client would be misled, and another error if the client would see one.
 */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import { OffsetForLeaderEpoch } from "../../protocol/messages/23_offset_for_leader_epoch.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { DescribeTransactions } from "../../protocol/messages/65_describe_transactions.ts";
import { ReadShareGroupStateSummary } from "../../protocol/messages/87_read_share_group_state_summary.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import {
  type ConsumedRecord,
  hasCorruptBatch,
  visibleRecords,
} from "../support/visible_records.ts";
import { NAMED_VERSION } from "../support/wire_records.ts";
import {
  isCompacted,
  OFFSETS,
  sendBatch,
  SHARE_STATE,
  type Topic,
  TRANSACTIONS,
  type Written,
  type WrittenRecord,
  type WrittenTopic,
} from "./workload.ts";

const EARLIEST_TIMESTAMP = -2;

/** Less than a segment, so that fetches use the offset index. */
const FETCH_BYTES_MAX = 6000;
const FETCH_WAIT_MS = 300;

/** A fetch may return nothing while the broker downloads the records. */
const EMPTY_FETCHES_MAX = 5;

/** One in this many records is looked up by its timestamp. */
const LOOKUP_PERIOD = 11;

export class WrongResultError extends Error {
  override name = "WrongResultError";
}

export type Probe = () => Promise<void>;

function expect<T extends string | number>(subject: string, actual: T | undefined, expected: T) {
  if (actual !== expected) throw new WrongResultError(`${subject} is ${actual}, not ${expected}`);
}

export function probesOf(client: ClusterClient, written: Written, topic: Topic): Probe[] {
  if (topic === OFFSETS) return [() => checkOffsets(client, written)];
  if (topic === TRANSACTIONS) return [() => checkTransactions(client, written)];
  if (topic === SHARE_STATE) return [() => checkShareState(client, written)];
  const probes = new TopicProbes(client, topic, written.topics.get(topic)!);
  return [
    () => probes.checkRecords(),
    () => probes.checkLookups(),
    () => probes.checkRetries(),
    ...topic === "plain" ? [() => checkConfig(client, written)] : [],
  ];
}

class TopicProbes {
  /** The records that neither deletion nor compaction may have removed. */
  private readonly retained: readonly WrittenRecord[];

  constructor(
    private readonly client: ClusterClient,
    private readonly topic: Topic,
    private readonly written: WrittenTopic,
  ) {
    const latest = new Map(written.records.map(({ key, offset }) => [key, offset]));
    this.retained = written.records.filter(({ key, offset }) =>
      offset >= written.startOffset && (!isCompacted(topic) || latest.get(key) === offset)
    );
  }

  /** Checks each response separately, so that a later error does not excuse a skipped record. */
  async checkRecords(): Promise<void> {
    const epochStarts = new Map<number, number>();
    let emptyFetches = 0;
    for (let position = this.written.startOffset; position <= this.retained.at(-1)!.offset;) {
      const { records: bytes, abortedTransactions } = await this.fetch(position);
      const { records, next } = visibleRecords(bytes, position, abortedTransactions ?? []);
      if (next <= position && emptyFetches++ < EMPTY_FETCHES_MAX) continue;
      if (next <= position) throw new WrongResultError(`the consumer is stuck at ${position}`);
      this.compare(records, position, next);
      for (const { leaderEpoch, baseOffset } of batchesOf(bytes!)) {
        if (!epochStarts.has(leaderEpoch)) epochStarts.set(leaderEpoch, baseOffset);
      }
      position = next;
    }
    if (!isCompacted(this.topic)) await this.checkEpochs([...epochStarts]);
  }

  private async fetch(fetchOffset: number) {
    const { client, topic } = this;
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: FETCH_BYTES_MAX }];
    const { responses } = await client.sendToLeader(topic, 0, Fetch, {
      maxWaitMs: FETCH_WAIT_MS,
      minBytes: 1,
      maxBytes: FETCH_BYTES_MAX,
      isolationLevel: 1,
      sessionEpoch: -1,
      topics: [{ topic, partitions }],
    }, NAMED_VERSION);
    const [result] = responses[0].partitions;
    // A consumer would reset its position, and report nothing.
    if (result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      throw new WrongResultError(`offset ${fetchOffset} is out of range`);
    }
    requireNoError(result.errorCode);
    if (hasCorruptBatch(result.records)) {
      throw new KafkaError("CORRUPT_MESSAGE", `the client's CRC check failed after ${fetchOffset}`);
    }
    return result;
  }

  private compare(consumed: readonly ConsumedRecord[], from: number, to: number): void {
    for (const { offset, value } of consumed) {
      const record = this.written.records.find((each) => each.offset === offset);
      if (record?.value !== value) throw new WrongResultError(`offset ${offset} has another value`);
      if (record.isAborted) throw new WrongResultError(`aborted offset ${offset} is visible`);
    }
    for (const { offset, isAborted } of this.retained) {
      if (offset < from || offset >= to || isAborted) continue;
      if (consumed.some((each) => each.offset === offset)) continue;
      throw new WrongResultError(`the consumer skipped offset ${offset}`);
    }
  }

  /** Consumers and followers truncate to the end offset of an epoch. */
  private async checkEpochs(starts: readonly [epoch: number, offset: number][]): Promise<void> {
    const { client, topic } = this;
    for (const [i, [leaderEpoch]] of starts.slice(0, -1).entries()) {
      const { topics } = await client.sendToLeader(topic, 0, OffsetForLeaderEpoch, {
        replicaId: -1,
        topics: [{ topic, partitions: [{ partition: 0, leaderEpoch }] }],
      });
      const [{ errorCode, endOffset }] = topics[0].partitions;
      requireNoError(errorCode);
      expect(`the end offset of epoch ${leaderEpoch}`, endOffset, starts[i + 1][1]);
    }
  }

  async checkLookups(): Promise<void> {
    const { startOffset } = this.written;
    expect("the log start offset", await this.listOffset(EARLIEST_TIMESTAMP), startOffset);
    // Transaction markers have the broker's timestamps, which a lookup would find too.
    if (this.topic === "transactional") return;
    const sample = this.retained.filter((_, i) => i % LOOKUP_PERIOD === LOOKUP_PERIOD >> 1);
    for (const { timestamp, offset } of sample) {
      expect("the offset for a timestamp", await this.listOffset(timestamp), offset);
    }
  }

  private async listOffset(timestamp: number): Promise<number> {
    const { topics } = await this.client.sendToLeader(this.topic, 0, ListOffsets, {
      replicaId: -1,
      topics: [{ name: this.topic, partitions: [{ partitionIndex: 0, timestamp }] }],
    }, 7);
    requireNoError(topics[0].partitions[0].errorCode);
    return topics[0].partitions[0].offset;
  }

  async checkRetries(): Promise<void> {
    const { client, topic, written } = this;
    for (const { bytes, offset } of written.lastBatches.values()) {
      const retried = await sendBatch(client, topic, bytes);
      // The batch is no duplicate if the original is lost, in which case this fetch throws.
      if (retried !== offset) await this.fetch(offset);
      expect("the offset of a retried batch", retried, offset);
    }
  }
}

async function checkOffsets(client: ClusterClient, { offsets }: Written): Promise<void> {
  const topics = [{ name: "plain", partitionIndexes: [0] }];
  const request = { groups: Array.from(offsets.keys(), (groupId) => ({ groupId, topics })) };
  const { groups } = await client.sendToLeader(OFFSETS, 0, OffsetFetch, request, 8);
  expect("the number of groups", groups.length, offsets.size);
  for (const { groupId, errorCode, topics } of groups) {
    requireNoError(errorCode || topics[0].partitions[0].errorCode);
    const [{ committedOffset, metadata }] = topics[0].partitions;
    expect(`the offset of group ${groupId}`, committedOffset, offsets.get(groupId)!);
    expect(`the metadata of group ${groupId}`, metadata?.replace(/m+/g, "m"), "m");
  }
}

async function checkTransactions(client: ClusterClient, { producers }: Written): Promise<void> {
  const request = { transactionalIds: [...producers.keys()] };
  const response = await client.sendToLeader(TRANSACTIONS, 0, DescribeTransactions, request);
  expect("the number of transactional IDs", response.transactionStates.length, producers.size);
  for (const state of response.transactionStates) {
    const { errorCode, transactionalId: id, producerId, producerEpoch } = state;
    if (errorCode !== ErrorCode.TRANSACTIONAL_ID_NOT_FOUND) requireNoError(errorCode);
    expect(`producer ${parseInt(id)}`, `${producerId}/${producerEpoch}`, producers.get(id)!);
  }
}

async function checkShareState(client: ClusterClient, { shareOffsets }: Written): Promise<void> {
  const { topicId } = await client.topic("plain");
  const topics = [{ topicId, partitions: [{ partition: 0, leaderEpoch: -1 }] }];
  for (const [groupId, expected] of shareOffsets) {
    const request = { groupId, topics };
    const response = await client.sendToLeader(SHARE_STATE, 0, ReadShareGroupStateSummary, request);
    const [{ errorCode, startOffset }] = response.results[0].partitions;
    requireNoError(errorCode);
    expect(`the start offset of share group ${parseInt(groupId)}`, startOffset, expected);
  }
}

/** The last config change is near the end of the metadata log. */
async function checkConfig(client: ClusterClient, { retentionBytes }: Written): Promise<void> {
  const configurationKeys = ["retention.bytes"];
  const { results } = await client.sendToLeader("plain", 0, DescribeConfigs, {
    resources: [{
      resourceType: ConfigResourceType.TOPIC,
      resourceName: "plain",
      configurationKeys,
    }],
  });
  requireNoError(results[0].errorCode);
  expect("retention.bytes", results[0].configs[0].value ?? undefined, retentionBytes);
}
