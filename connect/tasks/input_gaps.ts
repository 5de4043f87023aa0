/**
 * A gap is a range of records that were deleted before a sink read them. It is stored in the metadata of
 * the committed offset, so no commit passes it unrecorded, and it moves to another task with its partition.
 */
import { hasSnapshotStart } from "../data/snapshot_start.ts";
import type { ConnectRecord } from "../data/record.ts";
import { changeOrigin, isSnapshotMarker } from "./change_events.ts";

/** It precedes the sink's own metadata. */
const PREFIX = /^takhin\.gap ([\w-]+) (\d+) (.*)\n/;

/** The name comes from a record, and must fit in `offset.metadata.max.bytes`. */
const STORABLE_TABLE = /^.{1,127}$/;

export interface InputGap {
  /** The partitions of a topic share it, so that they are one problem. */
  readonly id: string;
  readonly detectedMs: number;
  /** Null until a change event follows the gap. */
  readonly table: string | null;
}

export function formatGap(gap: InputGap | null): string {
  return gap === null ? "" : `takhin.gap ${gap.id} ${gap.detectedMs} ${gap.table ?? ""}\n`;
}

export function splitMetadata(text: string): { gap: InputGap | null; metadata: string } {
  const match = PREFIX.exec(text);
  if (match === null) return { gap: null, metadata: text };
  const [prefix, id, detectedMs, table] = match;
  const gap = { id, detectedMs: Number(detectedMs), table: table || null };
  return { gap, metadata: text.slice(prefix.length) };
}

export function tableOf({ value }: ConnectRecord): string | null {
  return changeOrigin(value)?.table?.match(STORABLE_TABLE)?.[0] ?? null;
}

/** Returns where a record that follows a gap starts a snapshot that replaces the deleted records. */
export function repairScope(record: ConnectRecord, gap: InputGap): "topic" | "partition" | null {
  if (isSnapshotMarker(record.value)) return "partition";
  if (!hasSnapshotStart(record) || changeOrigin(record.value) !== null) return null;
  // Unwrapping drops the markers. Other partitions may have lost rows of a snapshot from before the gap was found.
  return (record.timestamp ?? 0) > gap.detectedMs ? "topic" : "partition";
}
