/**
 * Where each log ended at the cluster's last restore. Later offsets are assigned a second time, which
 * matters to connectors, because their external systems were not restored with the cluster.
 * It is stored as JSON in the hidden configs that also hold the incarnation.
 */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { storeStateOf, storeStateRecord } from "./incarnation.ts";
import type { MetadataImage } from "./metadata_image.ts";

const CHUNK_COUNT = "takhin.restore.point.chunks";
const CHUNK_PREFIX = "takhin.restore.point.";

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
  /** Whether the original cluster may still be running, as in a rehearsal on a copy of its store. */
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

/** `image` is the metadata of the backup. The records must follow those that restore its configs. */
export function restorePointRecords(
  image: MetadataImage,
  { id, isCopy, topics }: Omit<RestorePoint, "previousId">,
): MetadataRecord[] {
  const previous = restorePointOf(image);
  const point: RestorePoint = {
    id,
    previousId: previous?.id,
    // A rehearsal that is repeated on its own store is still a rehearsal.
    isCopy: isCopy || previous?.isCopy === true,
    topics,
  };
  const json = JSON.stringify(point);
  const chunks = Array.from(
    { length: Math.ceil(json.length / CHUNK_LENGTH_MAX) },
    (_, i) => [CHUNK_PREFIX + i, json.slice(i * CHUNK_LENGTH_MAX, (i + 1) * CHUNK_LENGTH_MAX)],
  );
  return [...chunks, [CHUNK_COUNT, String(chunks.length)]]
    .map(([name, value]) => storeStateRecord(name, value));
}
