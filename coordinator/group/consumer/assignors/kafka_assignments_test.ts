/**
 * Compares against assignments that Apache Kafka 4.3.1 computed for random groups. Some cases start
 * from a previous assignment after members, topics or partitions changed; others start from an
 * arbitrary state.
 */
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { type AssignmentSpec, findAssignor, type MemberAssignment } from "./mod.ts";

type Partitions = Record<string, number[]>;

interface Case {
  readonly assignor: string;
  readonly subscription: "homogeneous" | "heterogeneous";
  /** Partition counts, keyed by topic ID. */
  readonly topics: Record<string, number>;
  readonly members: Record<string, {
    readonly instanceId?: string;
    readonly subscribed: string[];
    readonly assigned: Partitions;
    /** The assignment that Kafka computed for the member. */
    readonly result: Partitions;
  }>;
}

const text = await Deno.readTextFile(
  new URL("testdata/kafka_4_3_1_assignments.jsonl", import.meta.url),
);
const cases = text.trimEnd().split("\n").map((line): Case => JSON.parse(line));

const setsOf = (partitions: Partitions): MemberAssignment =>
  new Map(Object.entries(partitions).map(([topicId, list]) => [topicId, new Set(list)]));

Deno.test("assignors: compute the same assignments as Kafka", () => {
  cases.forEach(({ assignor, subscription, topics, members }, line) => {
    const entries = Object.entries(members);
    const spec: AssignmentSpec = {
      members: new Map(entries.map(([memberId, { instanceId, subscribed, assigned }]) => [
        memberId,
        {
          instanceId: instanceId ?? null,
          subscribedTopicIds: new Set(subscribed),
          assigned: setsOf(assigned),
        },
      ])),
      topics: { partitionCount: (topicId) => topics[topicId] ?? -1 },
      subscription,
    };
    const expected = new Map(entries.map(([memberId, { result }]) => [memberId, setsOf(result)]));
    assertEquals(findAssignor(assignor)!.assign(spec), expected, `line ${line + 1}`);
  });
});
