/** Reads the partitions of a topic, either to their current end or continuously. */
import { type ClusterClient, isRetriableError } from "../../client/cluster.ts";
import { EpochRanges } from "../../client/consumer/epoch_ranges.ts";
import type { FetchedBatches, FetchPosition } from "../../client/consumer/fetch.ts";
import { Fetcher } from "../../client/consumer/fetcher.ts";
import { describeLoss } from "../../client/consumer/lost_position.ts";
import { resolvePosition, type StartPosition } from "../../client/consumer/reader.ts";
import type { CompactRecord } from "../../client/record_files/write_compact.ts";
import { fetchExisting } from "../../services/records/complete_read.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { PartitionEnds, type ReadLimits, selectRecords } from "./record_selection.ts";

/** An outage is reported after this many consecutive failures, so that a leader change causes no warning. */
const FAILURES_BEFORE_WARNING = 20;

/** How often a follower that receives no response checks whether the end time has passed. */
const POLL_MS = 1_000;

export interface TopicReaderOptions extends ReadLimits {
  readonly onRecord: (partition: number, record: CompactRecord) => void;
  /** Called after each fetch response. */
  readonly onProgress: () => void;
  readonly warn: (message: string) => void;
  /** Transforms each record before `onRecord`. */
  readonly prepare?: (record: CompactRecord) => Promise<CompactRecord>;
}

/** Reads partitions of a topic until the total record limit is reached. */
export class TopicReader {
  count = 0;
  /** The partitions in which `read` stopped at an open transaction. */
  readonly blocked: number[] = [];
  private isOutageReported = false;

  constructor(
    private readonly cluster: ClusterClient,
    private readonly topic: string,
    private readonly options: TopicReaderOptions,
  ) {}

  private get isLimitReached(): boolean {
    return this.count >= this.options.max;
  }

  /** Throws OFFSET_OUT_OF_RANGE if the position is past the end of every partition. */
  async checkPosition(partitions: readonly number[], position: StartPosition): Promise<void> {
    if (typeof position === "string" || !("offset" in position)) return;
    const { cluster, topic } = this;
    let longest = { partition: -1, end: -1 };
    for (const partition of partitions) {
      const end = await resolvePosition(cluster, topic, partition, "end");
      if (position.offset <= end) return;
      if (end > longest.end) longest = { partition, end };
    }
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `offset ${position.offset} is past the end offset ${longest.end} of ${topic}-${longest.partition}`,
    );
  }

  /** Returns the end of a partition that is too short for the position. */
  private async startOffset(partition: number, position: StartPosition): Promise<number> {
    const { cluster, topic } = this;
    const start = await resolvePosition(
      cluster,
      topic,
      partition,
      position,
      this.options.isolation,
    );
    const end = await resolvePosition(cluster, topic, partition, "end");
    if (start <= end) return start;
    this.options.warn(
      `offset ${start} is past the end of ${topic}-${partition}; starting at its end offset ${end}`,
    );
    return end;
  }

  /** Emits the records before `end`. Returns the next offset to fetch, and whether the partition has ended. */
  private async emit(at: FetchPosition, fetched: FetchedBatches, end: number) {
    const { prepare, onRecord } = this.options;
    const limits = { ...this.options, max: this.options.max - this.count };
    let progress = { nextOffset: at.offset, isEnded: false };
    if (this.isLimitReached || at.offset >= end) return progress;
    for (const batch of selectRecords(at, fetched, end, limits)) {
      for (const record of batch.records) {
        this.count++;
        onRecord(at.partition, prepare === undefined ? record : await prepare(record));
      }
      progress = batch;
    }
    return progress;
  }

  /** Reads one partition up to its current end. Throws if any record before that cannot be read. */
  async read(partition: number, position: StartPosition): Promise<void> {
    if (this.isLimitReached) return;
    const { cluster, topic, options, options: { isolation, onProgress } } = this;
    const { topicId } = await cluster.topic(topic);
    let offset = await this.startOffset(partition, position);
    const ends = await PartitionEnds.resolve(cluster, topic, [partition], options, false);
    const end = ends.of(partition);
    const epochs = new EpochRanges();
    for (let isEnded = offset >= end; !isEnded && !this.isLimitReached;) {
      const at = { topic, topicId, partition, offset };
      const fetched = await fetchExisting(cluster, at, { isolation, epochs });
      ({ nextOffset: offset, isEnded } = await this.emit(at, fetched, end));
      onProgress();
    }
    if (ends.isBlockedAt(partition, offset) && !this.isLimitReached) this.blocked.push(partition);
  }

  /**
   * Reads partitions concurrently until the limits are reached, retrying through broker outages of any length.
   */
  async follow(partitions: readonly number[], position: StartPosition): Promise<void> {
    const { cluster, topic, options: { isolation, onProgress, warn } } = this;
    using fetcher = new Fetcher({
      cluster,
      isolation,
      includeAborted: true,
      shouldRetry: (error, failures) => {
        if (failures >= FAILURES_BEFORE_WARNING) this.reportOutage(error);
        return true;
      },
    });
    const positions: FetchPosition[] = [];
    for (const partition of partitions) {
      positions.push({ topic, partition, offset: await this.startOffset(partition, position) });
    }
    fetcher.assign(positions);
    const ends = await PartitionEnds.resolve(cluster, topic, partitions, this.options, true);
    while (!this.isLimitReached) {
      await ends.checkEndTime().catch((error) => {
        if (!isRetriableError(error)) throw error;
        this.reportOutage(error);
      });
      for (const at of fetcher.positions) {
        if (at.offset >= ends.of(at.partition)) fetcher.unassign(at);
      }
      if (fetcher.positions.length === 0) return;
      const { fetched, outOfRange } = await fetcher.poll(POLL_MS);
      if (this.isOutageReported && !fetcher.isRetrying) {
        this.isOutageReported = false;
        warn("reconnected to the broker");
      }
      for (const each of outOfRange) {
        const lost = await fetcher.recover(each);
        if (lost) warn(`${describeLoss(lost)}; resuming at ${lost.resumeOffset}`);
      }
      for (const each of fetched) {
        const { nextOffset, isEnded } = await this.emit(
          each,
          each.batches,
          ends.of(each.partition),
        );
        if (isEnded) fetcher.unassign(each);
        else fetcher.advance(each, nextOffset);
      }
      onProgress();
    }
  }

  private reportOutage(error: Error): void {
    if (!this.isOutageReported) this.options.warn(`${error.message}; retrying`);
    this.isOutageReported = true;
  }
}
