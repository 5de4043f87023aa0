/**
 * Who wrote a group's offset in a mirror topic (ADR 59). It is a tagged field of the offset record, which Kafka and
 * older versions skip. OffsetFetch returns it only if the request's group has the same tag.
 */

export interface OffsetOrigin {
  readonly isCopy: boolean;
  /** The last offset that the mirror copied, or `NEVER_COPIED`. */
  readonly copiedOffset: number;
}

export type TaggedFields = { readonly tag: number; readonly data: Uint8Array }[];

export const NEVER_COPIED = -1;

/** Kafka assigns its tags from 0. */
export const ORIGIN_TAG = 15_900;
const ORIGIN_BYTES = 9;

export const SOURCE_OWNS_OFFSETS = "The mirror would copy these offsets again. Promote their " +
  "topics first, or exclude the group with `takhin mirror start --exclude-groups`.";

export function encodeOrigin({ isCopy, copiedOffset }: OffsetOrigin): TaggedFields {
  const data = new Uint8Array(ORIGIN_BYTES);
  data[0] = Number(isCopy);
  new DataView(data.buffer).setBigInt64(1, BigInt(copiedOffset));
  return [{ tag: ORIGIN_TAG, data }];
}

export function decodeOrigin(fields: TaggedFields | undefined): OffsetOrigin | undefined {
  const data = fields?.find(({ tag }) => tag === ORIGIN_TAG)?.data;
  if (data === undefined || data.length < ORIGIN_BYTES) return undefined;
  const copiedOffset = Number(new DataView(data.buffer, data.byteOffset).getBigInt64(1));
  return { isCopy: data[0] === 1, copiedOffset };
}
