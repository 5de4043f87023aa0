/** Levels at which scenarios run: versions of JoinGroup, or of the API under test. */

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, i) => from + i);
}

/** Every version of JoinGroup. */
export const ALL_LEVELS = range(0, 9);
/** Versions in which a member must obtain an id before it joins. */
export const MEMBER_ID_LEVELS = range(4, 9);
/** Versions that support static membership. */
export const INSTANCE_LEVELS = range(5, 9);
/** One version for each distinct behavior of JoinGroup. */
export const SOME_LEVELS = [0, 3, 4, 9];
/** The supported versions of OffsetCommit and OffsetFetch. */
export const COMMIT_LEVELS = range(2, 10);
export const FETCH_LEVELS = range(1, 10);
/** The versions of ConsumerGroupHeartbeat and ConsumerGroupDescribe. */
export const CONSUMER_LEVELS = [0, 1];
/** Selects the latest version of every API. */
export const LATEST = [99];
