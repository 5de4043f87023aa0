/** The text form of a share-partition's key, which selects its partition of the state topic. */
import { isUuid } from "../../../protocol/codec/uuid.ts";
import type { SharePartitionKey } from "../persister.ts";

/** Returns `group:topicId:partition`. */
export function coordinatorKey({ groupId, topicId, partition }: SharePartitionKey): string {
  return `${groupId}:${topicId}:${partition}`;
}

/** Returns null for an invalid key. The group ID may contain colons. */
export function parseCoordinatorKey(text: string): SharePartitionKey | null {
  const second = text.lastIndexOf(":");
  const first = text.lastIndexOf(":", second - 1);
  if (first <= 0) return null;
  const groupId = text.slice(0, first);
  const topicId = text.slice(first + 1, second);
  const digits = text.slice(second + 1);
  if (groupId.trim() === "" || !isUuid(topicId) || !/^[+-]?\d+$/.test(digits)) return null;
  const partition = Number(digits);
  return partition === (partition | 0) ? { groupId, topicId, partition } : null;
}
