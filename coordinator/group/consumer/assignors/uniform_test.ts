import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { fc } from "../../../../lib/testing/fast_check.ts";
import { scaled } from "../../../../lib/testing/runs.ts";
import type { AssignmentSpec } from "./assignor.ts";
import {
  anyGroup,
  assertComplete,
  groupOf,
  namesOf,
  retainedCount,
  sizeOf,
  withTarget,
} from "./testing/groups.ts";
import { uniformAssignor } from "./uniform.ts";

const assign = (spec: AssignmentSpec) => namesOf(uniformAssignor.assign(spec));

/** Returns the members' partition counts in descending order. */
const sizesOf = (spec: AssignmentSpec) =>
  [...uniformAssignor.assign(spec).values()].map(sizeOf).sort((a, b) => b - a);

Deno.test("uniform: a single member gets all partitions of its topics", () => {
  assertEquals(assign(groupOf({ a: 2, b: 3, c: 1 }, { m: { topics: ["a", "b"] } })), {
    m: { a: [0, 1], b: [0, 1, 2] },
  });
});

Deno.test("uniform: partitions move only to a new member", () => {
  const result = assign(groupOf({ a: 8 }, {
    m1: { topics: ["a"], assigned: { a: [0, 1, 2, 3] } },
    m2: { topics: ["a"], assigned: { a: [4, 5, 6, 7] } },
    m3: { topics: ["a"] },
  }));
  assertEquals(result, { m1: { a: [0, 1, 2] }, m2: { a: [4, 5, 6] }, m3: { a: [3, 7] } });
});

Deno.test("uniform: only the partitions of a departed member move", () => {
  const result = assign(groupOf({ a: 4, b: 2 }, {
    m1: { topics: ["a", "b"], assigned: { a: [0, 1] } },
    m2: { topics: ["a", "b"], assigned: { b: [0, 1] } },
  }));
  assertEquals(result, { m1: { a: [0, 1, 2] }, m2: { a: [3], b: [0, 1] } });
});

Deno.test("uniform: new partitions go to the least loaded members", () => {
  const result = assign(groupOf({ a: 6 }, {
    m1: { topics: ["a"], assigned: { a: [0, 1] } },
    m2: { topics: ["a"], assigned: { a: [2] } },
    m3: { topics: ["a"] },
  }));
  assertEquals(result, { m1: { a: [0, 1] }, m2: { a: [2, 3] }, m3: { a: [4, 5] } });
});

Deno.test("uniform: rebalances the remaining partitions after a topic is deleted", () => {
  const result = assign(groupOf({ b: 4 }, {
    m1: { topics: ["b"], assigned: { gone: [0, 1, 2, 3] } },
    m2: { topics: ["b"], assigned: { b: [0, 1, 2, 3] } },
  }));
  assertEquals(result, { m1: { b: [2, 3] }, m2: { b: [0, 1] } });
});

Deno.test("uniform: a static member that rejoins with a new member ID keeps its partitions", () => {
  const result = assign(groupOf({ a: 5 }, {
    m2: { topics: ["a"], assigned: { a: [2, 3, 4] } },
    "m1-again": { topics: ["a"], instanceId: "i1", assigned: { a: [0, 1] } },
  }));
  assertEquals(result, { "m1-again": { a: [0, 1] }, m2: { a: [2, 3, 4] } });
});

Deno.test("uniform: some members get nothing if there are more members than partitions", () => {
  const topics = ["a"];
  const members = { m1: { topics }, m2: { topics }, m3: { topics }, m4: { topics } };
  assertEquals(sizesOf(groupOf({ a: 3 }, members)), [1, 1, 1, 0]);
  assertEquals(sizesOf(groupOf({ a: 0 }, members)), [0, 0, 0, 0]);
});

Deno.test("uniform: a member with an empty subscription loses its partitions", () => {
  const spec = groupOf({ a: 3 }, { m: { topics: [], assigned: { a: [0, 1, 2] } } });
  assertEquals(assign(spec), { m: {} });
});

Deno.test("uniform: repairs duplicate claims and drops nonexistent partitions", () => {
  const claims = { topics: ["a"], assigned: { a: [0, 1, 9] } };
  for (const other of [["a"], ["a", "b"]]) {
    const spec = groupOf({ a: 4, b: 0 }, { m1: claims, m2: { ...claims, topics: other } });
    assertComplete(spec, uniformAssignor.assign(spec));
    assertEquals(sizesOf(spec), [2, 2]);
  }
});

Deno.test("uniform: the assignment does not depend on the join order", () => {
  const topics = ["a", "b"];
  const members = { m1: { topics }, m2: { topics }, m3: { topics } };
  const reversed = Object.fromEntries(Object.entries(members).reverse());
  const counts = { a: 5, b: 3 };
  assertEquals(assign(groupOf(counts, members)), assign(groupOf(counts, reversed)));
});

Deno.test("uniform (homogeneous): assigns all partitions, with counts that differ by at most one", () => {
  fc.assert(
    fc.property(anyGroup("homogeneous"), (spec) => {
      const result = uniformAssignor.assign(spec);
      assertComplete(spec, result);
      const sizes = [...result.values()].map(sizeOf);
      assert(Math.max(...sizes) - Math.min(...sizes) <= 1, `sizes ${sizes}`);
    }),
    { numRuns: scaled(1000), seed: 1 },
  );
});

Deno.test("uniform (homogeneous): members keep as many partitions as balance allows", () => {
  fc.assert(
    fc.property(anyGroup("homogeneous"), (spec) => {
      const result = uniformAssignor.assign(spec);
      const total = [...result.values()].reduce((sum, member) => sum + sizeOf(member), 0);
      const quota = Math.floor(total / spec.members.size);
      let expected = 0;
      let overQuota = 0;
      let retained = 0;
      for (const [memberId, { assigned, subscribedTopicIds }] of spec.members) {
        const before = new Map([...assigned].filter(([id]) => subscribedTopicIds.has(id)));
        expected += Math.min(sizeOf(before), quota);
        if (sizeOf(before) > quota) overQuota++;
        retained += retainedCount(before, result.get(memberId)!);
      }
      assertEquals(retained, expected + Math.min(overQuota, total % spec.members.size));
    }),
    { numRuns: scaled(1000), seed: 2 },
  );
});

Deno.test("uniform: is idempotent", () => {
  fc.assert(
    fc.property(fc.oneof(anyGroup("homogeneous"), anyGroup("any")), (spec) => {
      const result = uniformAssignor.assign(spec);
      const again = uniformAssignor.assign(withTarget(spec, result));
      assertEquals(namesOf(again), namesOf(result));
    }),
    { numRuns: scaled(1000), seed: 3 },
  );
});

Deno.test("uniform: adding a member to a balanced group moves only that member's quota", () => {
  fc.assert(
    fc.property(anyGroup("homogeneous"), (spec) => {
      const before = uniformAssignor.assign(spec);
      const [first] = spec.members.values();
      const members = new Map(withTarget(spec, before).members)
        .set("joined", { ...first, assigned: new Map() });
      const after = uniformAssignor.assign({ ...spec, members });
      const total = [...after.values()].reduce((sum, member) => sum + sizeOf(member), 0);
      let moved = 0;
      for (const [memberId, member] of before) {
        moved += sizeOf(member) - retainedCount(member, after.get(memberId)!);
      }
      assertEquals(moved, Math.floor(total / members.size));
      assertEquals(moved, sizeOf(after.get("joined")!));
    }),
    { numRuns: scaled(500), seed: 4 },
  );
});
