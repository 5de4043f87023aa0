/** Decides which fetched records `consume` prints, and where it stops in each partition. */
import type { ClusterClient } from "../../client/cluster.ts";
import type { FetchedBatches, FetchPosition, Isolation } from "../../client/consumer/fetch.ts";
import { LATEST, listOffsets } from "../../client/consumer/reader.ts";
import type { CompactRecord } from "../../client/record_files/write_compact.ts";
import { MAX_DECOMPRESSED_BATCH_BYTES } from "../../protocol/records/read.ts";
import { unreadableError } from "../../services/records/complete_read.ts";
import { storedBatches } from "../../client/consumer/stored_records.ts";

export interface ReadLimits {
  /** The maximum number of records, over all partitions. */
  readonly max: number;
  readonly isolation: Isolation;
  /** The first offset that is not read. A negative one counts back from the end. */
  readonly endOffset?: number;
  /** A partition ends at its first record with this timestamp or a later one. */
  readonly endTime?: number;
}

export interface SelectedBatch {
  readonly records: readonly CompactRecord[];
  /** Every record before this offset is in `records`, was in an earlier batch, or is invisible. */
  readonly nextOffset: number;
  /** Whether the partition's end offset or the end time was reached. */
  readonly isEnded: boolean;
}

/**
 * Yields the visible records before `end`, batch by batch, at most `max` in total. Progress is measured by batch
 * offsets, because compaction and transaction markers leave offsets without a record. Throws if a batch is unreadable.
 */
export function* selectRecords(
  { topic, partition, offset }: FetchPosition,
  fetched: FetchedBatches,
  end: number,
  { max, isolation, endTime = Infinity }: ReadLimits,
): Generator<SelectedBatch> {
  let remaining = max;
  let hasAdvanced = false;
  for (const batch of storedBatches(fetched, offset, null, MAX_DECOMPRESSED_BATCH_BYTES)) {
    if (batch.unreadable !== null && batch.unreadable.offset < end) {
      throw unreadableError(topic, partition, batch.unreadable);
    }
    const visible = batch.records.filter(({ offset, control, transaction }) =>
      offset < end && control === null && (isolation !== "committed" || transaction !== "aborted")
    );
    const late = visible.findIndex(({ timestamp }) => timestamp >= endTime);
    const records = visible.slice(0, Math.min(remaining, late < 0 ? Infinity : late));
    const nextOffset = visible[records.length]?.offset ?? Math.min(batch.nextOffset, end);
    const isEnded = nextOffset >= end || late === records.length;
    yield { records, nextOffset, isEnded };
    hasAdvanced = true;
    remaining -= records.length;
    if (isEnded || remaining === 0) return;
  }
  if (hasAdvanced || fetched.bytes.length === 0) return;
  const reason = "The batch is incomplete or has invalid offsets";
  throw unreadableError(topic, partition, { offset, lastOffset: offset, reason });
}

/** The offset at which reading stops in each partition. */
export class PartitionEnds {
  private readonly ends = new Map<number, number>();
  private readonly blocked = new Set<number>();
  private isAwaitingEndTime = false;

  private constructor(
    private readonly cluster: ClusterClient,
    private readonly topic: string,
    private readonly partitions: readonly number[],
    private readonly limits: ReadLimits,
    private readonly follows: boolean,
  ) {}

  /** Unless the reader `follows`, each partition ends no later than at its last record that is visible now. */
  static async resolve(
    cluster: ClusterClient,
    topic: string,
    partitions: readonly number[],
    limits: ReadLimits,
    follows: boolean,
  ): Promise<PartitionEnds> {
    const ends = new PartitionEnds(cluster, topic, partitions, limits, follows);
    await ends.load();
    return ends;
  }

  private latest(isolation: Isolation): Promise<Map<number, number>> {
    return listOffsets(this.cluster, this.topic, this.partitions, LATEST, isolation);
  }

  private async load(): Promise<void> {
    const { isolation, endOffset = Infinity, endTime } = this.limits;
    this.isAwaitingEndTime = this.follows && endTime !== undefined;
    if (this.follows && endOffset >= 0) return;
    // In this order, records that arrive between the two requests cannot look like an open transaction.
    const latest = await this.latest("uncommitted");
    const visible = isolation === "committed" ? await this.latest(isolation) : latest;
    for (const [partition, highWatermark] of latest) {
      const stable = visible.get(partition)!;
      const requested = Math.min(highWatermark, endOffset < 0 ? stable + endOffset : endOffset);
      this.ends.set(partition, Math.min(requested, stable));
      if (stable < requested) this.blocked.add(partition);
    }
  }

  /** Once the end time has passed, ends each partition at its high watermark, so that an idle one ends too. */
  async checkEndTime(): Promise<void> {
    if (!this.isAwaitingEndTime || this.cluster.clock.now() < this.limits.endTime!) return;
    for (const [partition, highWatermark] of await this.latest("uncommitted")) {
      this.ends.set(partition, Math.min(this.of(partition), highWatermark));
    }
    this.isAwaitingEndTime = false;
  }

  /** A partition that was added after the ends were fixed has no records to read. */
  of(partition: number): number {
    const { endOffset = Infinity } = this.limits;
    return this.ends.get(partition) ?? (this.ends.size > 0 ? 0 : endOffset);
  }

  /** Whether an open transaction is the reason why a reader stopped at `offset`. */
  isBlockedAt(partition: number, offset: number): boolean {
    return this.blocked.has(partition) && offset >= this.of(partition);
  }
}
