/**
 * The time at which a restore wrote this metadata log, as a hidden config (ADR 89). It is in the log's first
 * batch of metadata and in every snapshot, so a node knows it from any part of the log that it has copied.
 */
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
} from "../../protocol/metadata_records/mod.ts";
import { storeStateRecord } from "./incarnation.ts";

const KEY = "takhin.restore.log.time.ms";

/** A null value and the count of tagged fields, which end an encoded ConfigRecord. */
const EMPTY_TAIL_BYTES = 2;

export function logRestoreTimeRecord(timeMs: number): MetadataRecord {
  return storeStateRecord(KEY, String(timeMs));
}

export function isLogRestoreTime({ type, data }: MetadataRecord): boolean {
  return type === "ConfigRecord" && data.name === KEY;
}

/** Searches encoded records without decoding them, because a snapshot can be large. Returns null if none has the time. */
export function findLogRestoreTime(values: readonly Uint8Array[]): number | null {
  const prefix = encodeMetadataRecord(storeStateRecord(KEY, null)).subarray(0, -EMPTY_TAIL_BYTES);
  const value = values.find((each) => prefix.every((byte, i) => each[i] === byte));
  const record = value && decodeMetadataRecord(value);
  return record?.type === "ConfigRecord" ? Number(record.data.value) : null;
}
