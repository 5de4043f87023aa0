/** Reads the partitions of a topic, either to their current end or continuously. */
import { type ClusterClient, isRetriableError } from "../../client/cluster.ts";
import type { FetchedBatches, FetchPosition, Isolation } from "../../client/consumer/fetch.ts";
import { Fetcher } from "../../client/consumer/fetcher.ts";
import {
  LATEST,
  listOffsets,
  resolvePosition,
  type StartPosition,
} from "../../client/consumer/reader.ts";
import type { CompactRecord } from "../../client/record_files/write_compact.ts";
import { fetchExisting, unreadableError } from "../../services/console/records/complete_read.ts";
import { storedBatches } from "../../services/console/records/stored_records.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { MAX_DECOMPRESSED_BATCH_BYTES } from "../../protocol/records/read.ts";

/** An outage is reported after this many consecutive failures, so that a leader change causes no warning. */
const FAILURES_BEFORE_WARNING = 20;

export interface TopicReaderOptions {
  /** The maximum number of records, over all partitions. */
  readonly max: number;
  readonly isolation: Isolation;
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

  /** Resolves the start offset and the partition's current end offset. */
  private async range(partition: number, position: StartPosition) {
    const { cluster, topic } = this;
    const start = await resolvePosition(
      cluster,
      topic,
      partition,
      position,
      this.options.isolation,
    );
    const end = await resolvePosition(cluster, topic, partition, "end");
    if (start <= end) return { start, end };
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `offset ${start} is past the end offset ${end} of ${topic}-${partition}`,
    );
  }

  /** Emits the records from `offset` up to `end`, and returns the next offset to fetch. */
  private async emit(
    partition: number,
    fetched: FetchedBatches,
    offset: number,
    end: number,
  ): Promise<number> {
    const { isolation, prepare, onRecord } = this.options;
    let next = offset;
    for (const batch of storedBatches(fetched, offset, null, MAX_DECOMPRESSED_BATCH_BYTES)) {
      if (this.isLimitReached || next >= end) break;
      if (batch.unreadable !== null) throw unreadableError(this.topic, partition, batch.unreadable);
      for (const record of batch.records) {
        if (this.isLimitReached || record.offset >= end) break;
        if (record.control !== null) continue;
        if (isolation === "committed" && record.transaction === "aborted") continue;
        this.count++;
        onRecord(partition, prepare === undefined ? record : await prepare(record));
      }
      next = batch.nextOffset;
    }
    if (next > offset || fetched.bytes.length === 0 || this.isLimitReached) return next;
    const reason = "The batch is incomplete or has invalid offsets";
    throw unreadableError(this.topic, partition, { offset, lastOffset: offset, reason });
  }

  /** Reads one partition up to its current end. Throws if any record before that cannot be read. */
  async read(partition: number, position: StartPosition): Promise<void> {
    if (this.isLimitReached) return;
    const { cluster, topic, options: { isolation, onProgress } } = this;
    const { topicId } = await cluster.topic(topic);
    const range = await this.range(partition, position);
    const visible = await listOffsets(cluster, topic, [partition], LATEST, isolation);
    const end = Math.min(range.end, visible.get(partition)!);
    for (let offset = range.start; offset < end && !this.isLimitReached;) {
      const at = { topic, topicId, partition, offset };
      offset = await this.emit(
        partition,
        await fetchExisting(cluster, at, { isolation }),
        offset,
        end,
      );
      onProgress();
    }
    if (end < range.end && !this.isLimitReached) this.blocked.push(partition);
  }

  /**
   * Reads partitions concurrently and continuously, retrying through broker outages of any length.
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
      positions.push({ topic, partition, offset: (await this.range(partition, position)).start });
    }
    fetcher.assign(positions);
    while (!this.isLimitReached) {
      const { fetched, outOfRange } = await fetcher.poll();
      if (this.isOutageReported && !fetcher.isRetrying) {
        this.isOutageReported = false;
        warn("reconnected to the broker");
      }
      for (const each of outOfRange) await this.resetOffset(fetcher, each);
      for (const each of fetched) {
        fetcher.advance(each, await this.emit(each.partition, each.batches, each.offset, Infinity));
      }
      onProgress();
    }
  }

  private reportOutage(error: Error): void {
    if (!this.isOutageReported) this.options.warn(`${error.message}; retrying`);
    this.isOutageReported = true;
  }

  /** Continues at the log start offset, after retention deleted the position or the topic was recreated. */
  private async resetOffset(fetcher: Fetcher, position: FetchPosition): Promise<void> {
    const { topic, partition, offset } = position;
    try {
      const start = await resolvePosition(this.cluster, topic, partition, "beginning");
      const end = await resolvePosition(this.cluster, topic, partition, "end");
      if (offset >= start && offset <= end) return;
      this.options.warn(
        `offset ${offset} of partition ${partition} is out of range; resuming at ${start}`,
      );
      fetcher.seek(position, start);
    } catch (error) {
      // The fetcher reports the position again once the leader is back.
      if (!isRetriableError(error)) throw error;
      this.reportOutage(error);
    }
  }
}
