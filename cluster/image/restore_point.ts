/**
 * The cluster's last restore: its time, and where each log ended. Later offsets are assigned a second
 * time, which matters to connectors, because their external systems were not restored with the cluster.
 * It is stored in the hidden configs that also hold the incarnation (ADR 89).
 */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { storeStateOf, storeStateRecord } from "./incarnation.ts";
import type { MetadataImage } from "./metadata_image.ts";

const CHUNK_COUNT = "takhin.restore.point.chunks";
const CHUNK_PREFIX = "takhin.restore.point.";
const RESTORE_TIME = "takhin.restore.time.ms";
const MIRROR_HOLD = "takhin.restore.mirror.held";

/** No restored record or committed offset expires this soon after the restore. */
export const RESTORE_GRACE_MS = 12 * 3_600_000;

/** The records of one batch must stay well below its size limit. */
const CHUNK_LENGTH_MAX = 2_000;

export interface RestoredTopic {
  readonly name: string;
  readonly id: string;
  /** By partition. */
  readonly endOffsets: readonly number[];
  /** The partitions in which the restore lost or aborted committed records before the end offset. */
  readonly incomplete?: readonly number[];
}

export interface RestorePoint {
  /** Random, so that two restores of one backup differ. */
  readonly id: string;
  readonly previousId?: string;
  /** Whether connectors wait for an operator. Only the restores of 0.4.0 and earlier store false. */
  readonly isCopy: boolean;
  readonly topics: readonly RestoredTopic[];
}

/** Returns null if the cluster was never restored. */
export function restorePointOf(image: MetadataImage): RestorePoint | null {
  const values = storeStateOf(image);
  const length = Number(values.get(CHUNK_COUNT) ?? 0);
  if (length === 0) return null;
  return parsePlainJson(Array.from({ length }, (_, i) => values.get(CHUNK_PREFIX + i)).join(""));
}

/** Returns the Unix time of the last restore in milliseconds, or -Infinity if none is recorded. */
export function restoreTimeOf(image: MetadataImage): number {
  return Number(storeStateOf(image).get(RESTORE_TIME) ?? -Infinity);
}

/** Whether the mirror has not been started since the last restore, and so must not contact its source. */
export function isMirrorHeld(image: MetadataImage): boolean {
  return storeStateOf(image).has(MIRROR_HOLD);
}

export function mirrorReleaseRecords(image: MetadataImage): MetadataRecord[] {
  return isMirrorHeld(image) ? [storeStateRecord(MIRROR_HOLD, null)] : [];
}

export interface NewRestorePoint extends Pick<RestorePoint, "id" | "topics"> {
  readonly nowMs: number;
  readonly hasMirror: boolean;
}

/** `image` is the metadata of the backup. The records must follow those that restore its configs. */
export function restorePointRecords(
  image: MetadataImage,
  { id, topics, nowMs, hasMirror }: NewRestorePoint,
): MetadataRecord[] {
  const point: RestorePoint = { id, previousId: restorePointOf(image)?.id, isCopy: true, topics };
  const json = JSON.stringify(point);
  const chunks = Array.from(
    { length: Math.ceil(json.length / CHUNK_LENGTH_MAX) },
    (_, i) => [CHUNK_PREFIX + i, json.slice(i * CHUNK_LENGTH_MAX, (i + 1) * CHUNK_LENGTH_MAX)],
  );
  const hold = hasMirror ? [[MIRROR_HOLD, "true"]] : [];
  return [...chunks, [CHUNK_COUNT, String(chunks.length)], [RESTORE_TIME, String(nowMs)], ...hold]
    .map(([name, value]) => storeStateRecord(name, value));
}
