/**
 * Tells a follower that the controller may replace the leader of a partition early, because that would
 * lose no acknowledged record (ADR 69). It is an empty tagged field of the partition in a fetch response,
 * which Kafka and older versions skip.
 */
import type { TaggedFields } from "./offset_origin.ts";

/** Kafka assigns its tags from 0. */
const MOVABLE_TAG = 15_906;

export const MOVABLE_MARK: Readonly<TaggedFields> = [{ tag: MOVABLE_TAG, data: new Uint8Array(0) }];

export function hasMovableMark(fields: TaggedFields | undefined): boolean {
  return fields !== undefined && fields.some(({ tag }) => tag === MOVABLE_TAG);
}
