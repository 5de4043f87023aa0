/** Groups adjacent segments that compaction merges, so that a log keeps few, full segments. */

/** The properties of a segment that grouping needs. */
export interface GroupedSegment {
  readonly baseOffset: number;
  /** File sizes, in bytes. */
  readonly size: number;
  readonly indexBytes: number;
  readonly timeIndexBytes: number;
  /** Whether the output is encrypted. A group never mixes encrypted and plaintext segments. */
  readonly isEncrypted?: boolean;
}

/**
 * Maximum number of segments per group. Kafka has no such limit, but here a group's files are
 * renamed in one event loop iteration, which must stay short.
 */
export const GROUP_SEGMENTS_MAX = 100;

/** Indexes store offsets as int32, relative to the segment's base offset. */
const OFFSET_SPAN_MAX = 0x7fffffff;

/**
 * Splits segments into consecutive groups that each fit in one segment even if no record is
 * removed. `endOffset` is the end of the last segment.
 */
export function groupSegments<S extends GroupedSegment>(
  segments: readonly S[],
  segmentBytes: number,
  indexBytes: number,
  endOffset: number,
): S[][] {
  const groups: S[][] = [];
  let sums = { size: 0, indexBytes: 0, timeIndexBytes: 0 };
  /** Whether the current group is encrypted. Ignored while it has only empty segments. */
  let isEncrypted: boolean | undefined;
  segments.forEach((segment, i) => {
    const group = groups.at(-1);
    const size = sums.size + segment.size;
    const index = sums.indexBytes + segment.indexBytes;
    const timeIndex = sums.timeIndexBytes + segment.timeIndexBytes;
    const lastOffset = (segments[i + 1]?.baseOffset ?? endOffset) - 1;
    const fits = group !== undefined && group.length < GROUP_SEGMENTS_MAX &&
      (segment.size === 0 || sums.size === 0 || segment.isEncrypted === isEncrypted) &&
      size <= segmentBytes && index <= indexBytes && timeIndex <= indexBytes &&
      (segment.size === 0 || lastOffset - group[0].baseOffset <= OFFSET_SPAN_MAX);
    if (fits) {
      group.push(segment);
      sums = { size, indexBytes: index, timeIndexBytes: timeIndex };
    } else {
      groups.push([segment]);
      sums = { ...segment };
    }
    if (segment.size > 0) isEncrypted = segment.isEncrypted;
  });
  return groups;
}
