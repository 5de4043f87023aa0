/**
 * Tests that a generator detects a bug that was planted on purpose.
 *
 * The search starts with the seed that detected the bug last time, so it usually takes one run. A
 * change to the product can change a seed's history. The test then searches the other seeds, and
 * `RECORD_SEEDS=1` stores the one that it finds.
 */
import { assertDetected, type Patch } from "./patches.ts";
import { testdataPath } from "./testdata.ts";

/** Maps test names to seeds. It omits seed 1. */
const STORED_SEEDS = testdataPath("detecting_seeds.json");
const IS_RECORDING = Deno.env.has("RECORD_SEEDS");

export interface Search {
  readonly seedsMax: number;
  /** Returns whether the history of this seed shows the bug. */
  readonly detects: (seed: number) => Promise<boolean>;
}

/** Tries `first`, and then the other seeds from 1 on. Returns null if none detects the bug. */
export async function findSeed(first: number, search: Search): Promise<number | null> {
  if (await search.detects(first)) return first;
  for (let seed = 1; seed <= search.seedsMax; seed++) {
    if (seed !== first && await search.detects(seed)) return seed;
  }
  return null;
}

function withStoredSeeds<T>(use: (seeds: Readonly<Record<string, number>>) => T): T {
  using file = Deno.openSync(STORED_SEEDS);
  // The workers of one run share the file.
  if (IS_RECORDING) file.lockSync(true);
  return use(JSON.parse(Deno.readTextFileSync(STORED_SEEDS)));
}

function store(name: string, seed: number): void {
  withStoredSeeds((stored) => {
    const entries = Object.entries({ ...stored, [name]: seed })
      .filter(([, each]) => each !== 1).sort(([a], [b]) => a < b ? -1 : 1);
    const text = JSON.stringify(Object.fromEntries(entries), null, 2);
    Deno.writeTextFileSync(STORED_SEEDS, `${text}\n`);
  });
}

/** Throws if no history shows the bug. `name` identifies the stored seed. */
export async function assertFinds(name: string, search: Search): Promise<void> {
  const stored = withStoredSeeds((seeds) => seeds[name] ?? 1);
  const seed = await findSeed(stored, search);
  if (seed === null) throw new Error(`none of ${search.seedsMax} histories showed the bug`);
  if (seed === stored) return;
  if (IS_RECORDING) store(name, seed);
  else console.log(`seed ${stored} is outdated: run with RECORD_SEEDS=1 to store seed ${seed}`);
}

export interface ModelBug {
  readonly seedsMax: number;
  readonly plant?: Patch;
  /** Runs one history, which throws if a check fails. */
  readonly run: (seed: number) => unknown;
}

/** Defines a test that passes if any check of a model fails because of the bug. */
export function testModelBug(name: string, { seedsMax, plant, run }: ModelBug): void {
  const detects = async (seed: number) => {
    try {
      await run(seed);
      return false;
    } catch (error) {
      assertDetected(error);
      return true;
    }
  };
  Deno.test(name, () => {
    const undo = plant?.();
    return assertFinds(name, { seedsMax, detects }).finally(undo);
  });
}
