/** Bugs are planted on purpose, to prove that the simulations detect them. */
import type { Patch } from "../../../lib/testing/patches.ts";
import { assertFinds } from "../../../lib/testing/planted_bugs.ts";
import { InvariantViolationError } from "../core/simulation.ts";

export interface PlantedBug {
  readonly plant: Patch;
  /** The violation that the bug must cause. An unrelated failure does not count as a detection. */
  readonly symptom: RegExp;
}

/** Matches the checks that report the loss or replacement of committed records. */
export const COMMITTED_RECORDS_LOST =
  /was committed|lacks batch|(high watermark.*|end offset) went back|records were acknowledged/;

const SEEDS_MAX = 100;

/** Plants a bug, and throws unless a history shows its symptom. */
export async function findBug(
  test: Deno.TestContext,
  { plant, symptom }: PlantedBug,
  simulate: (seed: number) => Promise<unknown>,
): Promise<void> {
  const detects = async (seed: number) => {
    try {
      await simulate(seed);
      return false;
    } catch (error) {
      if (!(error instanceof InvariantViolationError)) throw error;
      const [violation] = error.message.split("\n", 1);
      const isSymptom = symptom.test(violation);
      console.log(isSymptom ? violation : `unrelated to ${symptom}: ${violation}`);
      return isSymptom;
    }
  };
  const undo = plant();
  await assertFinds(test.name, { seedsMax: SEEDS_MAX, detects }).finally(undo);
}
