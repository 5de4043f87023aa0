import { assertEquals } from "../../lib/testing/assert.ts";
import { findCrossDirectoryCycles } from "./cycles.ts";

function cyclesOf(imports: Record<string, string[]>) {
  return findCrossDirectoryCycles(new Map(Object.entries(imports)));
}

Deno.test("cycles: two paths to the same file are not a cycle", () => {
  assertEquals(cyclesOf({ "a/1": ["b/1", "c/1"], "b/1": ["d/1"], "c/1": ["d/1"], "d/1": [] }), []);
});

Deno.test("cycles: a cycle within one directory is allowed", () => {
  assertEquals(cyclesOf({ "a/1": ["a/2"], "a/2": ["a/1", "b/1"], "b/1": [] }), []);
});

Deno.test("cycles: the shortest cycle that crosses directories is reported", () => {
  const cycles = cyclesOf({
    "a/1": ["a/2", "c/1"],
    "a/2": ["a/1", "b/1"],
    "b/1": ["a/1"],
    "c/1": ["c/2"],
    "c/2": ["c/3"],
    "c/3": ["a/1"],
  });
  assertEquals(cycles, [{ path: ["a/2", "b/1", "a/1", "a/2"], fileCount: 6 }]);
});

Deno.test("cycles: separate cycles are all reported, and a subdirectory counts as another directory", () => {
  const cycles = cyclesOf({
    "a/1": ["a/x/1"],
    "a/x/1": ["a/1"],
    "b/1": ["a/1", "c/1"],
    "c/1": ["b/1"],
  });
  assertEquals(cycles.map(({ path }) => path), [["a/1", "a/x/1", "a/1"], ["b/1", "c/1", "b/1"]]);
});
