/**
 * Requests that a follower fsync the records of a fetch response before it acknowledges them
 * (ADR 88). It is an empty tagged field of the partition, which Kafka and older versions skip.
 */
import type { TaggedFields } from "./offset_origin.ts";

/** Kafka assigns its tags from 0. */
export const SYNC_REQUEST_TAG = 15_905;

export const SYNC_REQUEST: Readonly<TaggedFields> = [
  { tag: SYNC_REQUEST_TAG, data: new Uint8Array(0) },
];

export function hasSyncRequest(fields: TaggedFields | undefined): boolean {
  return fields !== undefined && fields.some(({ tag }) => tag === SYNC_REQUEST_TAG);
}
