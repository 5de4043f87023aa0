import { assert, assertEquals } from "../../lib/testing/assert.ts";
import type { Lane } from "./lanes.ts";
import { PARTS as ALL_PARTS } from "./parts.ts";
import {
  affectedParts,
  chooseFull,
  chooseRotating,
  duration,
  ROTATING_SECONDS_MAX,
} from "./plan.ts";
import { rotated } from "./rotation.ts";

const part = (lane: Lane, full: number, ...protects: string[]) => ({
  lane,
  seconds: { small: 10, full },
  protects,
});

const PARTS = {
  groups: part("parallel", 100, "coordinator/"),
  directories: part("parallel", 100, "storage/"),
  crash: part("exclusive", 100, "storage/"),
  dump: part("last", 100, "cli/"),
};

Deno.test("plan: a part is affected if a file that it protects has changed", () => {
  assertEquals(affectedParts(PARTS, ["storage/log/log.ts", "lib/fs/files.ts"]), [
    "directories",
    "crash",
  ]);
  assertEquals(affectedParts(PARTS, []), []);
});

Deno.test("plan: every part is affected if the changes are unknown", () => {
  assertEquals(affectedParts(PARTS, null), Object.keys(PARTS));
});

Deno.test("plan: parallel parts share two lanes and the other parts run sequentially", () => {
  assertEquals(
    duration([{ lane: "parallel", seconds: 60 }, { lane: "parallel", seconds: 40 }], 2),
    60,
  );
  const three = Array.from({ length: 3 }, () => ({ lane: "parallel" as const, seconds: 60 }));
  assertEquals(duration([...three, { lane: "exclusive", seconds: 5 }], 2), 95);
  assertEquals(duration([]), 0);
});

Deno.test("plan: affected parts come first for every commit", () => {
  // All four take 30 s at small size, and one at full size adds 90 s.
  for (const head of ["00000000", "00000001", "00000002", "00000003"]) {
    assertEquals(chooseFull(PARTS, head, ["cli/main.ts"], 120), ["dump"]);
  }
});

Deno.test("plan: every part is chosen for some commit if there is spare time", () => {
  const chosen = ["00000000", "00000001", "00000002", "00000003"]
    .map((head) => chooseFull(PARTS, head, [], 120)[0]);
  assertEquals(new Set(chosen), new Set(Object.keys(PARTS)));
});

Deno.test("plan: the chosen parts fit the time budget, even if that leaves none", () => {
  assertEquals(chooseFull(PARTS, "00000000", null, 0), []);
  const all = chooseFull(PARTS, "00000000", null, 1000);
  assert(Object.keys(PARTS).every((name) => all.includes(name)));
});

Deno.test("rotated: is deterministic for a commit and keeps all items", () => {
  assertEquals(rotated([1, 2, 3], "00000004ff"), [2, 3, 1]);
  assertEquals(rotated([], "00000004ff"), []);
});

Deno.test("chooseRotating() stays within its budget, and chooses every part on some commit", () => {
  const rotating = Object.keys(ALL_PARTS).filter((name) => ALL_PARTS[name].rotates);
  for (const changed of [null, []]) {
    const plans = rotating.map((_, commit) =>
      chooseRotating(ALL_PARTS, commit.toString(16), changed)
    );
    assertEquals(new Set(plans.flat()), new Set(rotating));
    for (const plan of plans) {
      const seconds = plan.reduce((sum, name) => sum + ALL_PARTS[name].seconds.small, 0);
      assert(seconds <= ROTATING_SECONDS_MAX);
    }
  }
});

Deno.test("chooseRotating() starts with the parts that protect a changed file", () => {
  for (const commit of ["0", "7", "c"]) {
    const chosen = chooseRotating(ALL_PARTS, commit, ["deploy/prometheus/a.yml"]);
    assertEquals(chosen.slice(0, 2).sort(), ["alerts", "incidents"]);
  }
});
