/**
 * The range assignor splits each topic into nearly equal ranges, one per subscriber. Topics with
 * the same subscribers and partition count are split identically, so they are co-partitioned.
 *
 * As in Kafka 4.3.1, the current assignment is ignored, and stickiness comes from the member order.
 * Static members sort first, by instance ID, so they keep their ranges across restarts. Racks are
 * ignored.
 */
import {
  type AssignmentSpec,
  type Assignor,
  type GroupAssignment,
  type MemberSpec,
  partitionCountOf,
} from "./assignor.ts";

export const rangeAssignor: Assignor = { name: "range", assign };

/** The unassigned part of a topic and the number of subscribers still to be served. */
interface Remainder {
  readonly partitionCount: number;
  start: number;
  subscribers: number;
}

function assign({ members, topics }: AssignmentSpec): GroupAssignment {
  const remainders = new Map<string, Remainder>();
  for (const { subscribedTopicIds } of members.values()) {
    for (const topicId of subscribedTopicIds) {
      const remainder = remainders.get(topicId);
      if (remainder !== undefined) {
        remainder.subscribers++;
        continue;
      }
      const partitionCount = partitionCountOf(topics, topicId);
      remainders.set(topicId, { partitionCount, start: 0, subscribers: 1 });
    }
  }
  const result = new Map<string, Map<string, Set<number>>>();
  for (const [memberId, { subscribedTopicIds }] of [...members].sort(staticFirst)) {
    const assigned = new Map<string, Set<number>>();
    for (const topicId of subscribedTopicIds) {
      const range = takeRange(remainders.get(topicId)!);
      if (range.size > 0) assigned.set(topicId, range);
    }
    result.set(memberId, assigned);
  }
  return result;
}

function staticFirst([idA, a]: [string, MemberSpec], [idB, b]: [string, MemberSpec]): number {
  if (a.instanceId !== null && b.instanceId !== null) return compare(a.instanceId, b.instanceId);
  if (a.instanceId !== null) return -1;
  if (b.instanceId !== null) return 1;
  return compare(idA, idB);
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Rounds up, so the first ranges are longer if the partitions do not divide evenly. */
function takeRange(remainder: Remainder): Set<number> {
  const { partitionCount, start, subscribers } = remainder;
  const length = Math.ceil((partitionCount - start) / subscribers);
  remainder.start += length;
  remainder.subscribers--;
  return new Set(Array.from({ length }, (_, i) => start + i));
}
