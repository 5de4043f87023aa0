/** The classic protocol's `range` and `roundrobin` assignors, with the same results as Java's. */
import type { MemberAssignment, MemberSubscription } from "./classic_member.ts";

/** In order of preference. Java and librdkafka offer `range` by default. */
export const STRATEGIES = ["range", "roundrobin"] as const;

export function assignPartitions(
  strategy: typeof STRATEGIES[number],
  members: ReadonlyMap<string, MemberSubscription>,
  topics: ReadonlyMap<string, { readonly partitionCount: number }>,
): Map<string, MemberAssignment> {
  const ids = [...members.keys()].sort();
  const result = new Map<string, MemberAssignment>();
  for (const id of ids) result.set(id, { assignedPartitions: [] });
  let previous = "";
  for (const topic of [...topics.keys()].sort()) {
    const subscribers = ids.filter((id) => members.get(id)!.topics.includes(topic));
    if (subscribers.length === 0) continue;
    const { partitionCount: length } = topics.get(topic)!;
    const owners = strategy === "range"
      ? subscribers.flatMap((id, i) =>
        Array.from({ length: Math.ceil((length - i) / subscribers.length) }, () => id)
      )
      : Array.from(
        { length },
        () => previous = subscribers.find((id) => id > previous) ?? subscribers[0],
      );
    for (const [id, partitions] of Map.groupBy(owners.keys(), (partition) => owners[partition])) {
      result.get(id)!.assignedPartitions.push({ topic, partitions });
    }
  }
  return result;
}
