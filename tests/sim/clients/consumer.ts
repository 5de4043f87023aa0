/** Consumes one partition from its leader, and checks that the responses are consistent. */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import { NAMED_VERSION } from "../../support/wire_records.ts";
import {
  type ConsumedRecord,
  hasCorruptBatch,
  visibleRecords,
} from "../../support/visible_records.ts";
import type { SimulatedClient } from "./simulated_client.ts";

const FETCH_BYTES_MAX = 1 << 16;
/**
 * The replica ID of a consumer. Followers send their broker ID, and also get uncommitted records.
 */
const CONSUMER_REPLICA_ID = -1;

const LATEST_TIMESTAMP = -1;
const EARLIEST_TIMESTAMP = -2;

export class Consumer {
  readonly records: ConsumedRecord[] = [];
  position = 0;
  fetchBytesMax = FETCH_BYTES_MAX;
  /** Whether retention may have deleted an offset. Any other OFFSET_OUT_OF_RANGE is a violation. */
  mayBeDeleted: (offset: number) => boolean = () => false;
  /** If set, the consumer retries after a CRC error, which is otherwise a violation. */
  mayFetchCorruption = false;
  /** Set once the position has fallen below the log start offset. */
  isOutOfRange = false;
  /** The largest end offset that a leader has reported. */
  private end = 0;
  /** The offsets in the last Fetch response, or null if that request failed. */
  private fetched: { readonly highWatermark: number; readonly lastStableOffset: number } | null =
    null;

  constructor(
    private readonly client: SimulatedClient,
    readonly topicPartition: TopicPartition,
    readonly isReadCommitted: boolean,
    private readonly maxWaitMs = 100,
  ) {}

  /** Whether the last fetch reached the high watermark. */
  get isAtEnd(): boolean {
    return this.position === this.fetched?.highWatermark;
  }

  /** Whether the last fetch found no open transaction. */
  get isStable(): boolean {
    return this.fetched !== null && this.fetched.lastStableOffset === this.fetched.highWatermark;
  }

  async run(isDone: () => boolean): Promise<void> {
    const { sim } = this.client;
    while (!isDone()) {
      if (sim.chance(20)) await this.listEndOffset();
      else if (await this.read()) await this.client.think();
      else await this.client.backOff();
    }
  }

  /** Retries ListOffsets until it returns the end offset. */
  async endOffset(): Promise<number> {
    for (;;) {
      const end = await this.listEndOffset();
      if (end !== null) return end;
      await this.client.backOff();
    }
  }

  /** Fetches until the position reaches `end` or is out of range. */
  async readUntil(end: number): Promise<void> {
    while (this.position < end && !this.isOutOfRange) {
      if (!await this.read()) await this.client.backOff();
    }
  }

  private fail(problem: string): void {
    const { topicPartition: { topic, partition }, client: { sim } } = this;
    sim.fail(`${topic}-${partition}: ${problem}`);
  }

  private handleError(api: string, code: number | undefined): void {
    if (code !== undefined && !isRetriable(code)) this.fail(`${api}: ${errorName(code)}`);
    this.client.invalidateLeader(this.topicPartition);
  }

  /** Retries ListOffsets until it returns the log start offset. */
  async startOffset(): Promise<number> {
    for (;;) {
      const start = await this.listOffset(EARLIEST_TIMESTAMP);
      if (start !== null) return start;
      await this.client.backOff();
    }
  }

  /** Returns the end offset, or null if the request fails. It must never decrease (KIP-207). */
  private async listEndOffset(): Promise<number | null> {
    const end = await this.listOffset(LATEST_TIMESTAMP);
    if (end === null) return null;
    if (end < this.end) this.fail(`the end offset went back from ${this.end} to ${end}`);
    return this.end = end;
  }

  private async listOffset(timestamp: number): Promise<number | null> {
    const { client, topicPartition: { topic: name, partition }, isReadCommitted } = this;
    const leader = await client.leaderOf(this.topicPartition);
    const [response] = await client.send(leader.node, ListOffsets, 7, [{
      replicaId: CONSUMER_REPLICA_ID,
      isolationLevel: Number(isReadCommitted),
      topics: [{
        name,
        partitions: [{
          partitionIndex: partition,
          currentLeaderEpoch: leader.epoch,
          timestamp,
        }],
      }],
    }]);
    const result = response?.topics[0].partitions[0];
    if (result?.errorCode !== ErrorCode.NONE) {
      this.handleError("ListOffsets", result?.errorCode);
      return null;
    }
    return result.offset;
  }

  /** Sends one Fetch request. Returns whether the position advanced. */
  async read(): Promise<boolean> {
    const { client, topicPartition: { topic, partition }, position } = this;
    const leader = await client.leaderOf(this.topicPartition);
    const [response] = await client.send(leader.node, Fetch, NAMED_VERSION, [{
      maxWaitMs: this.maxWaitMs,
      minBytes: 1,
      maxBytes: FETCH_BYTES_MAX,
      isolationLevel: Number(this.isReadCommitted),
      sessionEpoch: -1,
      topics: [{
        topic,
        partitions: [{
          partition,
          currentLeaderEpoch: leader.epoch,
          fetchOffset: position,
          partitionMaxBytes: this.fetchBytesMax,
        }],
      }],
    }]);
    const result = response?.responses[0].partitions[0];
    if (result?.errorCode !== ErrorCode.NONE) {
      this.fetched = null;
      this.isOutOfRange = result?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE &&
        this.mayBeDeleted(position);
      if (!this.isOutOfRange) this.handleError(`Fetch from ${position}`, result?.errorCode);
      return false;
    }
    if (hasCorruptBatch(result.records)) {
      if (!this.mayFetchCorruption) this.fail(`Fetch from ${position} returned a corrupt batch`);
      this.fetched = null;
      return false;
    }
    this.fetched = result;
    const { records, next } = visibleRecords(
      result.records,
      position,
      result.abortedTransactions ?? [],
    );
    this.records.push(...records);
    this.position = next;
    return next > position;
  }
}
