/** The number of cases that generated tests run. `TEST_SCALE` multiplies all of them. */

/** The scale of the release suite. */
const FULL_SCALE = 5;

/** Returns an integer variable, or `fallback` if it is not set. */
export function integerVariable(name: string, fallback: number, min = 1): number {
  const text = Deno.env.get(name);
  if (text === undefined) return fallback;
  if (/^\d+$/.test(text) && Number(text) >= min) return Number(text);
  throw new Error(`invalid ${name}=${text}: set an integer of at least ${min}`);
}

const SCALE = integerVariable("TEST_SCALE", 1);

/** Whether tests that otherwise take a sample of a fixed list of cases run all of them. */
export const IS_FULL_SIZE: boolean = SCALE >= FULL_SCALE;

export function scaled(runs: number): number {
  return runs * SCALE;
}

/** Returns `scaled(runs)` consecutive seeds. */
export function seeds(runs: number, first = 1): number[] {
  return Array.from({ length: scaled(runs) }, (_, i) => first + i);
}

/** Like `seeds`, but `PREFIX_SEED` sets the first seed and `PREFIX_RUNS` their exact number. */
export function seedsOf(prefix: string, runs: number): number[] {
  const first = integerVariable(`${prefix}_SEED`, 1, 0);
  const length = integerVariable(`${prefix}_RUNS`, scaled(runs));
  return Array.from({ length }, (_, i) => first + i);
}
