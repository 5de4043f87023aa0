import { assert } from "../../lib/testing/assert.ts";
import { integerVariable, scaled } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { check, describeFailure, KIB, type Target } from "./harness.ts";
import { expand, mutated, pumped } from "./inputs.ts";
import { TARGETS } from "./targets.ts";

const SEED = integerVariable("FUZZ_SEED", 1, 0);
const RUNS = integerVariable("FUZZ_RUNS", scaled(150));
const RUNS_PER_PUMPED_INPUT = 15;
/** Enough nesting to overflow the stack. */
const PUMPED_SIZE = 32 * KIB;
const TIMEOUT_MS = 60_000;

async function assertHandles(target: Target, template: string, size: number): Promise<void> {
  const { problem } = await check(target, template, size, TIMEOUT_MS);
  assert(problem === null, describeFailure(target, problem ?? "", template, size));
}

for (const target of TARGETS) {
  Deno.test(`fuzz: ${target.name} returns a value or its own error`, async () => {
    const { samples, regressions = [] } = target;
    for (const sample of samples) {
      // The mutations of an invalid sample would test only the parser's first checks.
      await target.parse(expand(sample, 1));
      await assertHandles(target, sample, PUMPED_SIZE);
    }
    for (const [template, size] of regressions) await assertHandles(target, template, size);
    const random = new SeededRandom(SEED);
    for (let run = 1; run <= RUNS; run++) {
      const generate = run % RUNS_PER_PUMPED_INPUT === 0 ? pumped : mutated;
      await assertHandles(target, generate(random, samples), PUMPED_SIZE);
    }
  });
}
