/** Decides whether a series of evenly spaced samples keeps growing. */

/** The first quarter is the warm-up. */
const QUARTERS = 4;

/** A process that lived for a smaller share of the run was still warming up. */
const LIFETIME_SHARE_MIN = 1 / 4;

/** The share of the allowance by which each floor must exceed the previous one. */
const STEP_SHARE = 1 / 4;

export interface Growth {
  /** The minimum of each quarter after the warm-up. Work in progress and pending cleanups only add to it. */
  readonly floors: readonly number[];
  readonly keepsGrowing: boolean;
}

/** Whether a series is long enough for a verdict. A Connect worker that has moved leaves shorter ones. */
export function isConclusive(sampleCount: number, runSampleCount: number): boolean {
  return sampleCount >= Math.max(QUARTERS, runSampleCount * LIFETIME_SHARE_MIN);
}

/**
 * A series keeps growing if its floor rises twice, and by more than `allowance` in total. A single
 * rise is a cache that has filled or a module that was loaded late.
 */
export function growthOf(samples: readonly number[], allowance: number): Growth {
  if (samples.length < QUARTERS || !samples.every(Number.isFinite)) {
    throw new RangeError(`need at least ${QUARTERS} samples, all finite, but got [${samples}]`);
  }
  const size = samples.length / QUARTERS;
  const floors = [1, 2, 3].map((i) => Math.min(...samples.slice(i * size, (i + 1) * size)));
  const [first, middle, last] = floors;
  const smallerRise = Math.min(middle - first, last - middle);
  return { floors, keepsGrowing: last - first > allowance && smallerRise > allowance * STEP_SHARE };
}
