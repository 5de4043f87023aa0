/**
 * Whether a group only stores the position of a dead-letter replay. The suffix is the one in
 * `client/dead_letters.ts`, which the page must not import.
 */
export function isReplayGroupId(groupId: string): boolean {
  return groupId.endsWith(".takhin-replay");
}
