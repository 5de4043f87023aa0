/**
 * Model-based test of a node's logs. Runs random operations, restarts, crashes and power failures,
 * and compares the logs with a model of all appended records. Also injects bugs to verify that the
 * model detects them.
 *
 * Set STORAGE_MODEL_RUNS and STORAGE_MODEL_SEED to explore more or different runs.
 */
import { assert } from "../lib/testing/assert.ts";
import { fc, runCase } from "../lib/testing/fast_check.ts";
import { testModelBug } from "../lib/testing/planted_bugs.ts";
import { seedsOf } from "../lib/testing/runs.ts";
import { CLEANING_FAULTS } from "./testing/model/cleaning_faults.ts";
import { LOG_FAULTS } from "./testing/model/log_faults.ts";
import { type Counts, type Fault, ModeledNode } from "./testing/model/modeled_node.ts";
import { LOGS, startConfig, type Step, step } from "./testing/model/steps.ts";

const RUNS_MIN = 100;
const SEEDS = seedsOf("STORAGE_MODEL", RUNS_MIN);

/** Each injected fault must be detected within this many runs. */
const FAULT_RUNS = 300;

/** The maximum number of steps per run. The average is half of this. */
const STEPS_MAX = 250;

/** Extends a "configure" step to also turn encryption on or off. */
function withEncryption(step: Step, index: number): Step {
  if (step.do !== "configure") return step;
  return { ...step, change: { ...step.change, encrypted: index % 2 === 0 } };
}

interface ModelOptions {
  readonly fault?: Fault | null;
  readonly counts?: Counts;
  /** Whether logs start encrypted and toggle encryption on config changes. */
  readonly encrypted?: boolean;
}

function modelProperty({ fault = null, counts, encrypted = false }: ModelOptions) {
  return fc.asyncProperty(
    fc.array(startConfig, { minLength: LOGS, maxLength: LOGS }),
    fc.constantFrom(1, 40_000, 1 << 20),
    fc.array(step, { maxLength: STEPS_MAX, size: "max" }),
    async (configs, tailBytesMax, steps) => {
      const logConfigs = configs.map((config) => ({ ...config, encrypted }));
      const node = await ModeledNode.start({ configs: logConfigs, tailBytesMax, fault, counts });
      for (const [i, step] of steps.entries()) {
        await node.run(encrypted ? withEncryption(step, i) : step);
      }
      await node.finish();
    },
  );
}

Deno.test("storage: required records appear exactly once and in order, under any failure", async () => {
  const counts: Counts = new Map();
  await fc.assert(modelProperty({ counts }), { numRuns: SEEDS.length, seed: SEEDS[0] });
  console.log(Object.fromEntries([...counts].sort()));
  if (SEEDS.length >= RUNS_MIN) assert(counts.get("steps")! >= 10_000);
});

Deno.test("storage: the model also holds while encryption is turned on and off", async () => {
  const runs = { numRuns: Math.ceil(SEEDS.length / 4), seed: SEEDS[0] + 1 };
  await fc.assert(modelProperty({ encrypted: true }), runs);
});

for (const [name, fault] of Object.entries({ ...LOG_FAULTS, ...CLEANING_FAULTS })) {
  testModelBug(`storage: the model detects that ${name}`, {
    plant: fault.patch,
    seedsMax: FAULT_RUNS,
    run: (n) => runCase(modelProperty({ fault }), 1, n),
  });
}
