/** Timer keys of classic groups. Keys never collide, whichever characters the IDs contain. */

/** The key of a member's session timeout. */
export function sessionKey(groupId: string, memberId: string): string {
  return `classic-session ${groupId.length} ${groupId} ${memberId}`;
}

/** The key of the join phase timeout. */
export function joinKey(groupId: string): string {
  return `classic-join ${groupId}`;
}

/** The key of the sync phase timeout. */
export function syncKey(groupId: string): string {
  return `classic-sync ${groupId}`;
}
