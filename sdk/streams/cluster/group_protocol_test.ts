import { assertEquals } from "../../../lib/testing/assert.ts";
import type { TopologyPlan } from "../model/plan.ts";
import { decodeAssignment, encodeSubscription, taskAssignor } from "./group_protocol.ts";
import { createLayout } from "./layout.ts";

const subtopologies = [{ id: "in", sources: [{ topic: "in" }], stores: [] }];
const plan = { subtopologies, globalTables: [], definitions: [] } as unknown as TopologyPlan;
const layout = createLayout(plan, new Map([["in", { topicId: "id", partitions: 6 }]]), new Map());

/** Each member is given by its `isOrdering`, which an earlier version omits. */
async function assign(...members: (boolean | undefined)[]): Promise<string> {
  const base = { address: null, owned: new Set<string>(), generation: -1, positions: new Map() };
  const joined = members.map((isOrdering, i) =>
    [
      `m${i}`,
      encodeSubscription(layout, { ...base, processId: `p${i}`, isOrdering: isOrdering! }),
    ] as const
  );
  const assignments = await taskAssignor(layout).assign(new Map(joined));
  const decoded = Array.from(assignments.values(), (each) => decodeAssignment(layout, each));
  return `${decoded.map(({ tasks }) => tasks.size)} ${
    decoded[0].isOrdered ? "ordered" : "unordered"
  }`;
}

Deno.test("streams group: ordering starts after a rolling upgrade, and then excludes earlier versions", async () => {
  assertEquals(await assign(undefined, false, false), "2,2,2 unordered");
  assertEquals(await assign(false, false, false), "2,2,2 ordered");
  assertEquals(await assign(undefined, true, false), "0,3,3 ordered");
});
