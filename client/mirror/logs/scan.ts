/** Sequential reads of an offset range. They return all of it or throw `KafkaError`. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { BatchView } from "../../../protocol/records/batch.ts";
import { DecompressError } from "../../../protocol/records/compression/compression.ts";
import { batchesOf, readRecords, type Record } from "../../../protocol/records/read.ts";
import { InvalidRecordError } from "../../../protocol/records/record_cursor.ts";
import type { FetchedBatches, Isolation } from "../../consumer/fetch.ts";
import { TransactionOutcomes } from "../../consumer/transactions.ts";

/** Fetches from one partition. The result is empty only at the end of the readable records. */
export type Log = (offset: number, isolation: Isolation) => Promise<FetchedBatches>;

/** As the end of a range, the last stable offset at the time of the first fetch. */
export const CURRENT_END = Infinity;

export interface ScannedBatch {
  readonly batch: BatchView;
  /** Whether consumers with this isolation level receive its records. */
  readonly isDelivered: boolean;
}

export async function* scanBatches(
  log: Log,
  from: number,
  to: number,
  isolation: Isolation,
): AsyncGenerator<ScannedBatch, undefined> {
  for (let offset = from; offset < to;) {
    const fetchOffset = offset;
    const { bytes, aborted, lastStableOffset } = await log(offset, isolation);
    if (to === CURRENT_END) to = lastStableOffset;
    const outcomes = new TransactionOutcomes(aborted, lastStableOffset);
    for (const batch of batchesOf(bytes)) {
      if (batch.baseOffset >= to) return;
      if (!batch.isValid) throw corruptBatchError(batch, "its CRC does not match");
      const isDelivered = outcomes.of(batch) !== "aborted" && !batch.isControl;
      if (batch.nextOffset <= offset) continue;
      offset = batch.nextOffset;
      yield { batch, isDelivered };
    }
    if (offset > fetchOffset || offset >= to) continue;
    throw new KafkaError(
      "OFFSET_NOT_AVAILABLE",
      `offsets ${offset} to ${to - 1} are not committed; retry once open transactions have ended`,
    );
  }
}

/** Returns whether an offset in the range has no record, which in a source only compaction causes. */
export async function hasGaps(log: Log, from: number, to: number): Promise<boolean> {
  let next = from;
  for await (const { batch } of scanBatches(log, from, to, "uncommitted")) {
    const { baseOffset, nextOffset, recordCount } = batch;
    if (baseOffset > next || recordCount < nextOffset - baseOffset) return true;
    next = nextOffset;
  }
  return next < to;
}

function corruptBatchError({ baseOffset }: BatchView, cause: string): KafkaError {
  const message = `the batch at offset ${baseOffset} is corrupt: ${cause}`;
  return new KafkaError("CORRUPT_MESSAGE", message);
}

export function recordsIn(batch: BatchView, from: number, to: number): Record[] {
  try {
    return readRecords(batch).filter(({ offset }) => offset >= from && offset < to);
  } catch (error) {
    if (!(error instanceof DecompressError || error instanceof InvalidRecordError)) throw error;
    throw corruptBatchError(batch, error.message);
  }
}

/** Steps through committed records, with one decompressed batch in memory. */
export class CommittedRecords {
  private readonly batches: AsyncGenerator<ScannedBatch, undefined>;
  private records: Record[] = [];
  private index = 0;

  constructor(log: Log, private readonly from: number, private readonly to: number) {
    this.batches = scanBatches(log, from, to, "committed");
  }

  /** Returns the next record if it is in memory. `take() ?? await next()` avoids a promise per record. */
  take(): Record | null {
    return this.index < this.records.length ? this.records[this.index++] : null;
  }

  /** Returns null at the end. */
  async next(): Promise<Record | null> {
    while (this.index === this.records.length) {
      const { value } = await this.batches.next();
      if (value === undefined) return null;
      this.records = value.isDelivered ? recordsIn(value.batch, this.from, this.to) : [];
      this.index = 0;
    }
    return this.take();
  }
}
