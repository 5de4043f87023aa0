/** Checks and completes the records and batches that a plugin returns. */
import type {
  ConnectRecord,
  Header,
  NewRecord,
  RecordOrigin,
  SourceBatch,
  SourceOffset,
} from "./api.d.ts";
import { BadRecordError } from "./classes.ts";
import { checkValue, isPlainObject } from "./values.ts";

function checkOptionalInteger(value: number | null, name: string): void {
  if (value === null || Number.isSafeInteger(value) && value >= 0) return;
  throw new BadRecordError(`${name} must be null or a non-negative integer`);
}

function completeHeader({ key, value = null, schema = null }: Header): Header {
  if (typeof key !== "string") throw new TypeError("A header requires a string as its key");
  checkValue(value, schema, `the header ${key}`);
  return { key, value, schema };
}

/** Throws `BadRecordError` for invalid data, and `TypeError` for a mistake in the plugin's code. */
export function completeRecord(record: NewRecord, origin: RecordOrigin | null): ConnectRecord {
  // An undefined value must not become a tombstone, which deletes data.
  if (typeof record?.topic !== "string" || record.value === undefined) {
    throw new TypeError("A record requires a topic and a value; a tombstone has the value null");
  }
  const { topic, value, partition = null, timestamp = null, headers = [] } = record;
  const { key = null, keySchema = null, valueSchema = null } = record;
  if (!Array.isArray(headers)) throw new TypeError("headers must be an array of { key, value }");
  checkOptionalInteger(partition, "partition");
  checkOptionalInteger(timestamp, "timestamp");
  checkValue(key, keySchema, "key");
  checkValue(value, valueSchema, "value");
  return {
    topic,
    partition,
    key,
    keySchema,
    value,
    valueSchema,
    timestamp,
    headers: headers.map(completeHeader),
    origin,
  };
}

/** Returns null if the transform dropped the record. Throws as `completeRecord` does. */
export function completeResult(
  result: NewRecord | null,
  origin: RecordOrigin | null,
): ConnectRecord | null {
  if (result === undefined) {
    throw new TypeError("The transform returned undefined; return the record, or null to drop it");
  }
  return result === null ? null : completeRecord(result, origin);
}

function isOffsetFields(fields: unknown): boolean {
  return isPlainObject(fields) &&
    Object.values(fields).every((value) =>
      value === null || Number.isFinite(value) ||
      ["string", "bigint", "boolean"].includes(typeof value)
    );
}

/** Copies the fields, because a source may keep updating the object that it has yielded. */
function copyOffset({ partition, offset }: SourceOffset): SourceOffset {
  if (!isOffsetFields(partition) || offset !== null && !isOffsetFields(offset)) {
    throw new TypeError(
      "A source offset requires a partition and an offset, whose fields are strings, finite " +
        "numbers, bigints, booleans or null",
    );
  }
  return { partition: { ...partition }, offset: offset === null ? null : { ...offset } };
}

/** Throws as `completeRecord` does. */
export function completeBatch(
  batch: SourceBatch,
): { readonly records: ConnectRecord[]; readonly offsets: SourceOffset[] } {
  if (!Array.isArray(batch?.records)) {
    throw new TypeError("A source must yield batches of the form { records, offsets }");
  }
  const unknown = Object.keys(batch).find((name) => !/^(records|offsets|onCommit)$/.test(name));
  if (unknown !== undefined) {
    throw new TypeError(`Unknown property "${unknown}" of a batch; use records, offsets, onCommit`);
  }
  return {
    records: batch.records.map((record) => completeRecord(record, null)),
    offsets: (batch.offsets ?? []).map(copyOffset),
  };
}

export function rejectionError(reason: string | Error): Error {
  return reason instanceof Error ? reason : new BadRecordError(String(reason));
}

export const FOREIGN_RECORD =
  "reject() requires a record of the current put(), and must be awaited";
