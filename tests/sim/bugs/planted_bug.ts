/** Bugs are planted on purpose, to prove that the simulations detect them. */
import type { Patch } from "../../../lib/testing/patches.ts";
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

/**
 * Plants a bug and runs histories from seed 1 on, until one shows the symptom. Returns the first
 * line of that violation. Throws if no history shows it.
 */
export async function findBug(
  { plant, symptom }: PlantedBug,
  simulate: (seed: number) => Promise<unknown>,
): Promise<string> {
  const unrelated: string[] = [];
  const undo = plant();
  try {
    for (let seed = 1; seed <= SEEDS_MAX; seed++) {
      try {
        await simulate(seed);
      } catch (error) {
        if (!(error instanceof InvariantViolationError)) throw error;
        const [violation] = error.message.split("\n", 1);
        if (symptom.test(violation)) return violation;
        unrelated.push(violation);
      }
    }
  } finally {
    undo();
  }
  throw new Error([`none of ${SEEDS_MAX} histories showed ${symptom}`, ...unrelated].join("\n"));
}
