/** Tells a group without lag from a group without a position. */
import type { Group, TopicPartitions } from "../../../api/groups.ts";

/** The API reports 0 for a group without committed offsets, whose position depends on its `auto.offset.reset`. */
export function knownLag(
  { type, topics, lag, lagSeconds }: Pick<Group, "type" | "topics" | "lag" | "lagSeconds">,
): Pick<Group, "lag" | "lagSeconds"> {
  return topics === 0 && type !== "Share" ? { lag: null, lagSeconds: null } : { lag, lagSeconds };
}

/** The partitions that the lag omits, which make it a lower bound. */
export function omittedPartitions(group: Group): TopicPartitions[] {
  // During a rolling upgrade, an older node may respond without `uncommittedPartitions`.
  return [...group.unavailablePartitions, ...group.uncommittedPartitions ?? []];
}
