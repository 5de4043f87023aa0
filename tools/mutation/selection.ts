/** Selects the mutants and the tests of a run. */
import { hash } from "node:crypto";
import { ArgumentError } from "../../lib/text/args.ts";
import { type Tier, TIERS } from "../test/tiers.ts";
import type { Mutant } from "./mutants.ts";

/** These tests read or bundle the source text, which the instrumentation changes. */
const READS_SOURCE = /^(tools|npm|tests\/system\/released\/types)\//;

/** Returns the paths at or below `target`. Throws `ArgumentError` if there are none. */
export function within(paths: readonly string[], target: string): string[] {
  const prefix = `${target.replace(/^\.\/|\/$/g, "")}/`;
  const found = paths.filter((path) => `${path}/`.startsWith(prefix));
  if (found.length > 0) return found;
  throw new ArgumentError(`no matching file in "${target}": use a path from the project's root`);
}

/** `stage` is a comma-separated list of tiers, files and directories. */
export function testFilesOf(stage: string, tiers: ReadonlyMap<string, Tier>): string[] {
  const paths = [...tiers.keys()].filter((path) => !READS_SOURCE.test(path));
  return stage.split(",").flatMap((name) =>
    TIERS.some((tier) => tier === name)
      ? paths.filter((path) => tiers.get(path) === name)
      : within(paths, name)
  );
}

/** Draws a uniform sample, in the given order. It hardly changes when other mutants come or go. */
export function sample(mutants: readonly Mutant[], size: number, seed: number): Mutant[] {
  const lots = mutants.map(({ key }) => hash("sha256", `${seed} ${key}`));
  const drawn = new Set(lots.toSorted().slice(0, size));
  return mutants.filter((_, i) => drawn.has(lots[i]));
}
