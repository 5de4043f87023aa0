/**
 * A gap is a range of records that were deleted before a sink read them, or whose offsets the log has reused. It is stored in
 * the metadata of the committed offset, so no commit passes it unrecorded, and it moves to another task with its partition.
 */
import { NEXT_TABLE_START, SNAPSHOT_START } from "../data/snapshot_start.ts";
import type { ConnectRecord } from "../data/record.ts";
import { changeOrigin, isSnapshotMarker } from "../data/change_events.ts";

/** It is the last member of the sink's own JSON metadata, where earlier releases ignore it. */
const MEMBER = /,"takhinGap":"([\w-]+) (\d+) ([^"]*)"(?=\}?$)/;

/** The name comes from a record. It must fit in `offset.metadata.max.bytes`, and need no escaping. */
const STORABLE_TABLE = /^[^"\\\p{Cc}]{1,127}$/u;

export interface InputGap {
  /** The partitions of a topic share it, so that they are one problem. It starts with the reason, unless an earlier release wrote it. */
  readonly id: string;
  readonly detectedMs: number;
  /** Null until a change event follows the gap. */
  readonly table: string | null;
}

export function joinMetadata(metadata: string, { id, detectedMs, table }: InputGap): string {
  return metadata.replace(
    /\}?$/,
    (end) => `,"takhinGap":"${id} ${detectedMs} ${table ?? ""}"${end}`,
  );
}

export function splitMetadata(text: string): { gap: InputGap | null; metadata: string } {
  const match = MEMBER.exec(text);
  if (match === null) return { gap: null, metadata: text };
  const [, id, detectedMs, table] = match;
  const gap = { id, detectedMs: Number(detectedMs), table: table || null };
  return { gap, metadata: text.replace(MEMBER, "") };
}

export function tableOf({ value }: ConnectRecord): string | null {
  return changeOrigin(value)?.table?.match(STORABLE_TABLE)?.[0] ?? null;
}

/** Returns where a record that follows a gap starts a snapshot that replaces the deleted records. */
export function repairScope(record: ConnectRecord, gap: InputGap): "topic" | "partition" | null {
  if (isSnapshotMarker(record.value)) return "partition";
  const start = record.headers.find(({ key }) => key === SNAPSHOT_START.key);
  if (!start || start.value === NEXT_TABLE_START.value || changeOrigin(record.value)) return null;
  // Unwrapping drops the markers. Other partitions may have lost rows of a snapshot from before the gap was found.
  return (record.timestamp ?? 0) > gap.detectedMs ? "topic" : "partition";
}
