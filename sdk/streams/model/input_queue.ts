/** The boundary between the fetcher and the queue of one input partition. */
import type { DecodedBatch } from "../../../client/consumer/reader.ts";
import type { InputRecord } from "./task.ts";

export const RECORDS_PER_TAKE = 256;

export interface DecodedFetch {
  readonly batches: readonly DecodedBatch[];
  readonly nextOffset: number;
}

/** `shareBytes` is the partition's share of the memory for fetched records. */
export interface InputQueue {
  readonly isEmpty: boolean;
  /** All records before this offset have been taken. It moves past trailing markers and aborted batches. */
  readonly position: number;
  readonly fetchOffset: number;
  /** Whether it will have to fetch earlier records again. */
  readonly hasSkipped: boolean;
  /** Updates `fetchOffset`, and returns whether the queue wants records. */
  planFetch(shareBytes: number): boolean;
  /** Adds the response for `fetchOffset`. */
  push(fetched: DecodedFetch, shareBytes: number): void;
  take(): readonly InputRecord[];
}
