/** A source and its mirror under faults. `MIRROR_SEED` and `MIRROR_RUNS` select other histories. */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { MIRROR_BUGS } from "./bugs/mirror_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import type { EventCounts } from "./core/simulation.ts";
import { simulateMirror } from "./workloads/mirror/history.ts";

const FIRST_SEED = Number(Deno.env.get("MIRROR_SEED") ?? 1);
const RUNS = Number(Deno.env.get("MIRROR_RUNS") ?? 3);

/** A run of this size also tests the simulation itself. */
const IS_FULL_SIZE = RUNS >= 60;

const EXPECTED_EVENTS = [
  "entry copied",
  "record acknowledged by the mirror",
  ...IS_FULL_SIZE
    ? [
      "group offset compared",
      "log start offset followed",
      "offsets skipped",
      "promote --force interrupted after change 1",
      "promote interrupted after change 1",
      "record rolled back",
      "source changed after the seal",
      "topic failed",
      "topic unverified",
      "topic verified",
      "transaction aborted by force",
    ]
    : [],
];

Deno.test("mirror simulation: the mirror has the source's records or reports a failure", async () => {
  const counts: EventCounts = new Map();
  for (let i = 0; i < RUNS; i++) await simulateMirror(FIRST_SEED + i, counts);
  for (const event of EXPECTED_EVENTS) assert(counts.get(event), `no history had: ${event}`);
});

if (IS_FULL_SIZE) {
  Deno.test("mirror simulation: a seed determines its history", async () => {
    assertEquals(await simulateMirror(FIRST_SEED), await simulateMirror(FIRST_SEED));
  });

  for (const [name, bug] of Object.entries(MIRROR_BUGS)) {
    Deno.test(`mirror simulation: detects that ${name}`, async () => {
      console.log(await findBug(bug, (seed) => simulateMirror(seed, new Map(), bug.scenario)));
    });
  }
}
