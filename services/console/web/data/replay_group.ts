/**
 * Whether a group only stores the position of a dead-letter replay. The suffix is the one in
 * `client/dead_letters.ts`, which the page must not import.
 */
export function isReplayGroupId(groupId: string): boolean {
  return groupId.endsWith(".takhin-replay");
}

/** Returns the queue of a topic of delayed jobs, or of the group that forwards them, and otherwise null. */
export function queueOfDelayed(name: string): string | null {
  return /^(.+)\.takhin-delayed$/.exec(name)?.[1] ?? null;
}
