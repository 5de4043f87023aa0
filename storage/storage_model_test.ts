/**
 * A node's logs under random work, restarts, kills and power losses in the midst of anything, held
 * against all records that were ever appended; and the same with something made wrong on purpose, which
 * the model must see.
 *
 * STORAGE_MODEL_RUNS and STORAGE_MODEL_SEED make it try more, and other things.
 */
import { assert, assertEquals } from "../lib/testing/assert.ts";
import { fc } from "../lib/testing/fast_check.ts";
import { CLEANING_FAULTS } from "./testing/model/cleaning_faults.ts";
import { LOG_FAULTS } from "./testing/model/log_faults.ts";
import { type Counts, type Fault, ModelledNode } from "./testing/model/modelled_node.ts";
import { LOGS, startConfig, type Step, step } from "./testing/model/steps.ts";

const RUNS_MIN = 100;
const RUNS = Number(Deno.env.get("STORAGE_MODEL_RUNS") ?? RUNS_MIN);
const SEED = Number(Deno.env.get("STORAGE_MODEL_SEED") ?? 1);

/** Runs in which each fault has to be seen. */
const FAULT_RUNS = 300;

/** How many steps a run has at most; half as many on average. */
const STEPS_MAX = 250;

/** The same step, where it alters a config with one that switches encryption on or off. */
function withEncryption(step: Step, index: number): Step {
  if (step.do !== "configure") return step;
  return { ...step, change: { ...step.change, encrypted: index % 2 === 0 } };
}

/** Random runs of a node. Returns what fast-check found. */
async function explore(
  numRuns: number,
  seed: number,
  { fault = null, counts, encrypted = false }: {
    readonly fault?: Fault | null;
    readonly counts?: Counts;
    /** Whether logs are encrypted, some of the time. */
    readonly encrypted?: boolean;
  },
) {
  const property = fc.asyncProperty(
    fc.array(startConfig, { minLength: LOGS, maxLength: LOGS }),
    fc.constantFrom(1, 40_000, 1 << 20),
    fc.array(step, { maxLength: STEPS_MAX, size: "max" }),
    async (configs, tailBytesMax, steps) => {
      const ofAll = configs.map((config) => ({ ...config, encrypted }));
      const node = await ModelledNode.start({ configs: ofAll, tailBytesMax, fault, counts });
      for (const [i, step] of steps.entries()) {
        await node.run(encrypted ? withEncryption(step, i) : step);
      }
      await node.finish();
    },
  );
  const undo = fault?.patch?.();
  try {
    return await fc.check(property, { numRuns, seed, endOnFailure: fault !== null });
  } finally {
    undo?.();
  }
}

Deno.test("storage: what has to be there is there once and in order, whatever happens", async () => {
  const counts: Counts = new Map();
  const details = await explore(RUNS, SEED, { counts });
  console.log(Object.fromEntries([...counts].sort()));
  if (details.failed) {
    throw new Error(fc.defaultReportMessage(details), { cause: details.errorInstance });
  }
  if (RUNS >= RUNS_MIN) assert(counts.get("steps")! >= 10_000);
});

Deno.test("storage: the same holds for logs that are encrypted, or were", async () => {
  const details = await explore(Math.ceil(RUNS / 4), SEED + 1, { encrypted: true });
  if (details.failed) {
    throw new Error(fc.defaultReportMessage(details), { cause: details.errorInstance });
  }
});

for (const [name, fault] of Object.entries({ ...LOG_FAULTS, ...CLEANING_FAULTS })) {
  Deno.test(`storage: the model sees it when ${name}`, async () => {
    const { failed } = await explore(FAULT_RUNS, 1, { fault });
    assertEquals(failed, true);
  });
}
