/** Estimates whether records fit in a batch before it is built. */
import type { EncodedRecord } from "../../protocol/coordinator_record.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BATCH_HEADER_BYTES } from "../../protocol/records/batch.ts";
import { Compression, type CompressionId } from "../../protocol/records/compression/compression.ts";
import type { RecordFormat } from "./runtime_environment.ts";

/** The maximum size of a record in a batch, excluding its key and value, in bytes. */
const RECORD_OVERHEAD_BYTES_MAX = 32;

/** An upper bound on how much a codec expands incompressible data. Snappy adds up to a sixth. */
const GROWTH_FRACTION = 0.2;
const GROWTH_BYTES = 64;

/**
 * The maximum uncompressed size of one command's records, in bytes. Encoding them blocks the event
 * loop.
 */
const COMMAND_BYTES_MAX = 16 * 1024 * 1024;

/** Returns how many bytes of records always fit in a batch, however badly they compress. */
export function guaranteedCapacity(batchBytesMax: number, compression: CompressionId): number {
  const capacity = batchBytesMax - BATCH_HEADER_BYTES;
  return compression === Compression.NONE
    ? capacity
    : capacity * (1 - GROWTH_FRACTION) - GROWTH_BYTES;
}

/** Encoded records, and an upper bound on their uncompressed size in a batch. */
export interface EncodedRecords {
  readonly encoded: readonly EncodedRecord[];
  readonly bytes: number;
}

/**
 * Encodes records that must share a batch. Throws MESSAGE_TOO_LARGE once their keys and values
 * exceed the batch size or, with compression, `COMMAND_BYTES_MAX`.
 */
export function encodeAtomic<T>(
  records: readonly T[],
  format: RecordFormat<T>,
  batchBytesMax: number,
  compression: CompressionId,
): EncodedRecords {
  const contentMax = compression === Compression.NONE ? batchBytesMax : COMMAND_BYTES_MAX;
  const encoded: EncodedRecord[] = [];
  let content = 0;
  for (const record of records) {
    const each = format.encode(record);
    content += contentOf(each);
    if (content > contentMax) {
      throw new KafkaError(
        "MESSAGE_TOO_LARGE",
        `The total size of ${records.length} records exceeds the maximum of ${contentMax} bytes`,
      );
    }
    encoded.push(each);
  }
  return { encoded, bytes: content + encoded.length * RECORD_OVERHEAD_BYTES_MAX };
}

function contentOf({ key, value }: EncodedRecord): number {
  return key.length + (value?.length ?? 0);
}

/** Encodes records starting at index `from`, up to `bytesMax` bytes but at least one record. */
export function encodeUpTo<T>(
  records: readonly T[],
  from: number,
  format: RecordFormat<T>,
  bytesMax: number,
): EncodedRecords {
  const encoded: EncodedRecord[] = [];
  let bytes = 0;
  for (let i = from; i < records.length; i++) {
    const each = format.encode(records[i]);
    const size = contentOf(each) + RECORD_OVERHEAD_BYTES_MAX;
    if (encoded.length > 0 && bytes + size > bytesMax) break;
    encoded.push(each);
    bytes += size;
  }
  return { encoded, bytes };
}
