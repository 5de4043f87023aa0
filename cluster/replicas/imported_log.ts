/** What a replica of a read-only cluster serves to consumers in place of its empty local log. */
import { KafkaError } from "../../protocol/errors.ts";
import type { BatchSearch, TimestampedOffset } from "../../storage/segment/segment_scan.ts";
import type { EpochEnd, ReadInfo, ReadOptions } from "./partition_reading.ts";

export class ReadOnlyTopicError extends KafkaError {
  override name = "ReadOnlyTopicError";

  constructor(topic: string, message?: string) {
    super(
      "POLICY_VIOLATION",
      message ??
        `The topic ${topic} is read-only, because this cluster serves it from the object store of ` +
          "another cluster (takhin.remote.read.only). Send the request to the source cluster.",
    );
  }
}

/** The stored records of a partition at one moment. */
export interface ImportedRange {
  readonly startOffset: number;
  readonly endOffset: number;
  /** The source's leader epoch at an offset, or -1. */
  epochAt(offset: number): number;
  /** Both searches throw like `ImportedLog.range`. */
  findByTimestamp(timestamp: number, search: BatchSearch): TimestampedOffset | null;
  findMaxTimestamp(search: BatchSearch): TimestampedOffset | null;
}

export interface ImportedLog {
  /** The last known end offset. It is also the last stable offset, because uploads end there. */
  readonly endOffset: number;
  /** Throws `KafkaError` with the Fetch error code. */
  read(options: ReadOptions): ReadInfo;
  /** Throws `RemotePendingError` until the manifest has just been read, or KAFKA_STORAGE_ERROR. */
  range(): ImportedRange;
  /** The response to a consumer that validates its position (KIP-320). */
  epochEnd(epoch: number): EpochEnd;
}
