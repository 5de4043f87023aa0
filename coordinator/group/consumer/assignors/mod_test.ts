import { assertEquals, assertThrows } from "../../../../lib/testing/assert.ts";
import { findAssignor, PartitionAssignorError } from "./mod.ts";
import { groupOf } from "./testing/groups.ts";

Deno.test("assignors: uniform and range can be looked up by name", () => {
  assertEquals(findAssignor("uniform")!.name, "uniform");
  assertEquals(findAssignor("range")!.name, "range");
  assertEquals(findAssignor("cooperative-sticky"), undefined);
});

for (const name of ["uniform", "range"]) {
  const { assign } = findAssignor(name)!;

  Deno.test(`${name}: throws if a subscribed topic does not exist`, () => {
    const equal = groupOf({ a: 1 }, { m1: { topics: ["a", "x"] }, m2: { topics: ["a", "x"] } });
    const differing = groupOf({ a: 1 }, { m1: { topics: ["a"] }, m2: { topics: ["a", "x"] } });
    for (const spec of [equal, differing]) {
      assertThrows(() => assign(spec), PartitionAssignorError, "non-existent topic");
    }
  });

  Deno.test(`${name}: returns an empty assignment for a group without members`, () => {
    assertEquals(assign(groupOf({ a: 1 }, {})), new Map());
  });
}
