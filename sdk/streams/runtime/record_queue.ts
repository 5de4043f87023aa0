/**
 * Holds a partition's fetched records as batches, and decodes a few at a time. A decoded record is many times larger
 * than a small encoded one, and is cheap to collect only while it is young.
 */
import { partitionName } from "../../../client/admin/group_offsets.ts";
import type { FetchedBatches, FetchPosition } from "../../../client/consumer/fetch.ts";
import { decodeBatches, type DecodedBatch } from "../../../client/consumer/reader.ts";
import { RecordCursor } from "../../../protocol/records/record_cursor.ts";
import { messageOf } from "../../runtime/thrown.ts";
import { type DecodedFetch, type InputQueue, RECORDS_PER_TAKE } from "../model/input_queue.ts";
import type { RawHeaders } from "../model/plan.ts";
import type { InputRecord } from "../model/task.ts";

/** A response is decompressed up to this multiple of its size limit. The rest is fetched again. */
const EXPANSION_MAX = 4;

const NO_HEADERS: RawHeaders = [];

/** `fetchBytes` is the partition's limit in the request. An error is permanent, because a retry gets the same bytes. */
export async function decodeFetch(
  { topic, partition, offset }: FetchPosition,
  fetched: FetchedBatches,
  fetchBytes: number,
): Promise<DecodedFetch> {
  // A view would retain the other partitions' records for as long as this partition waits.
  const isShared = fetched.bytes.length < fetched.bytes.buffer.byteLength / 2;
  const bytes = isShared ? new Uint8Array(fetched.bytes) : fetched.bytes;
  try {
    return await decodeBatches({ ...fetched, bytes }, offset, {
      bytes: fetchBytes * EXPANSION_MAX,
    });
  } catch (cause) {
    const name = partitionName(topic, partition);
    throw new Error(`Failed to read ${name} from offset ${offset}: ${messageOf(cause)}`, { cause });
  }
}

export class RecordQueue implements InputQueue {
  readonly hasSkipped = false;
  /** The decompressed size of the batches. */
  bytes = 0;
  private readonly batches: DecodedBatch[] = [];
  /** The number of batches at the front that have been taken completely. */
  private head = 0;
  private readonly cursor = new RecordCursor();
  private isCursorSet = false;
  private takenOffset: number;

  /** `fetchOffset` is the next offset to fetch. */
  constructor(public fetchOffset: number) {
    this.takenOffset = fetchOffset;
  }

  get isEmpty(): boolean {
    return this.head === this.batches.length;
  }

  get position(): number {
    return this.isEmpty ? this.fetchOffset : this.takenOffset;
  }

  planFetch(shareBytes: number): boolean {
    return this.bytes < shareBytes;
  }

  push({ batches, nextOffset }: DecodedFetch): void {
    this.takenOffset = this.position;
    for (const batch of batches) {
      this.batches.push(batch);
      this.bytes += batch.data.length;
    }
    this.fetchOffset = nextOffset;
  }

  /** Returns the next records, which are views into the batches. The result is empty only if the queue is. */
  take(): InputRecord[] {
    const records: InputRecord[] = [];
    while (!this.isEmpty && records.length < RECORDS_PER_TAKE) this.takeFromHead(records);
    if (this.head * 2 >= this.batches.length) {
      this.batches.splice(0, this.head);
      this.head = 0;
    }
    return records;
  }

  private takeFromHead(records: InputRecord[]): void {
    const { cursor } = this;
    const { batch, data } = this.batches[this.head];
    const { baseOffset, baseTimestamp, isLogAppendTime, maxTimestamp } = batch;
    if (!this.isCursorSet) cursor.reset(data, 0, data.length, batch.recordCount);
    this.isCursorSet = true;
    while (cursor.next()) {
      const offset = baseOffset + cursor.offsetDelta;
      // The first batch of a response can start before the requested offset.
      if (offset < this.takenOffset) continue;
      this.takenOffset = offset + 1;
      records.push({
        offset,
        timestamp: isLogAppendTime ? maxTimestamp : baseTimestamp + cursor.timestampDelta,
        key: cursor.key,
        value: cursor.value,
        headers: cursor.headerCount === 0 ? NO_HEADERS : cursor.headers(),
      });
      if (records.length === RECORDS_PER_TAKE) return;
    }
    this.head++;
    this.bytes -= data.length;
    this.isCursorSet = false;
  }
}
