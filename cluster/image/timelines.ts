/**
 * A timeline is the part of the metadata log that one active controller wrote. Its ID is random, so two
 * copies of a data directory differ from their first start, even if their epochs and offsets are equal.
 */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { MetadataHistory } from "../../storage/remote/store_owner.ts";
import { incarnationOf, storeStateRecord, storeStateWithPrefix } from "./incarnation.ts";
import type { MetadataImage } from "./metadata_image.ts";

const PREFIX = "takhin.remote.timeline.";

export const TIMELINES_MAX = 256;

export interface Timeline {
  readonly id: string;
  /** Offsets are comparable only within a generation. */
  readonly generation: number;
  readonly startOffset: number;
  /** The controller appends at least one record in each period of this length. */
  readonly heartbeatMs: number;
  /** The controller's `storeUrlIdOf`. Earlier versions did not record it. */
  readonly urlId?: number;
}

function allTimelines(image: MetadataImage): Timeline[] {
  return storeStateWithPrefix(image, PREFIX)
    .map(([id, value]): Timeline => ({ ...parsePlainJson(value), id }))
    .sort((a, b) => a.startOffset - b.startOffset);
}

/** Returns the timelines of the current generation, oldest first. */
export function timelinesOf(image: MetadataImage): Timeline[] {
  const generation = incarnationOf(image)?.generation;
  return allTimelines(image).filter((each) => each.generation === generation);
}

/** Returns the records that add a timeline and remove the obsolete ones. */
export function timelineRecords(
  image: MetadataImage,
  { id, ...added }: Timeline,
): MetadataRecord[] {
  const all = allTimelines(image);
  const kept = new Set(
    all.filter(({ generation }) => generation === added.generation).slice(1 - TIMELINES_MAX),
  );
  return [
    ...all.filter((each) => !kept.has(each)).map(({ id }) => storeStateRecord(PREFIX + id, null)),
    storeStateRecord(PREFIX + id, JSON.stringify(added)),
  ];
}

/** The records of a restore, or of a version without timelines, form a first timeline without an ID. */
export function historyOf(image: MetadataImage): MetadataHistory {
  const timelines = timelinesOf(image).map(({ id, startOffset }) => ({ id, startOffset }));
  if (timelines.length < TIMELINES_MAX) timelines.unshift({ id: "", startOffset: 0 });
  return { timelines, offset: image.offset };
}

export function currentTimeline({ timelines }: MetadataHistory): string {
  return timelines.at(-1)!.id;
}

/** Whether the log of `later` starts with all records of `earlier`. */
export function continues(later: MetadataHistory, earlier: MetadataHistory): boolean {
  const index = later.timelines.findIndex(({ id }) => id === currentTimeline(earlier));
  const endOffset = later.timelines[index + 1]?.startOffset ?? later.offset + 1;
  return index >= 0 && earlier.offset < endOffset;
}
