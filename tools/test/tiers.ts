/** Assigns every test file to exactly one tier (ADR 36). */
import type { SourceFile } from "../layers/import_graph.ts";
import { isTestFile } from "../layers/violations.ts";

/**
 * `deno task test` runs the first two tiers, and `deno task test:system` the others. Models and
 * simulations only compute, and coverage would double their cost, so CI runs them separately.
 */
export const TIERS = ["quick", "model", "system", "simulation"] as const;

export type Tier = typeof TIERS[number];

/** Path prefixes that decide a file's tier. The first match applies. */
export const TIER_BY_PREFIX: readonly (readonly [prefix: string, tier: Tier])[] = [
  ["tests/sim/core/", "quick"],
  ["tests/sim/one_seed_test.ts", "model"],
  ["tests/fuzz/", "model"],
  ["tests/sim/", "simulation"],
  ["tests/damage/matrix_test.ts", "simulation"],
  // A real node, from produce to consume.
  ["tests/system/clients/kafkajs_test.ts", "quick"],
  ["tests/system/released/types/", "quick"],
  ["tests/system/", "system"],
  ["tests/cluster/", "system"],
  // These test the checkers and the harness of `compat`.
  ["tests/compat/", "quick"],
  // It downloads the code generator, which is not in the lock file.
  ["tools/grpc_test.ts", "system"],
  // These need curl.
  ["services/console/http/docs_test.ts", "system"],
  ["services/proxy/examples_test.ts", "system"],
];

/** Any other test is a system test if it imports one of these, even indirectly. */
export const SYSTEM_HARNESSES: readonly string[] = [
  "tests/support/conda_package.ts",
  "tests/support/processes/takhin.ts",
];

const MODEL_TEST = /[/_](model|simulation)_test\.ts$/;

/** Returns the targets and all files that import one of them, directly or indirectly. */
function dependentsOf(files: readonly SourceFile[], targets: readonly string[]): Set<string> {
  const edges = files.flatMap(({ path, imports }) =>
    imports.filter(({ isTypeOnly }) => !isTypeOnly).map(({ target }) => ({ path, target }))
  );
  const importers = Map.groupBy(edges, ({ target }) => target);
  const dependents = new Set(targets);
  for (const target of dependents) {
    for (const { path } of importers.get(target) ?? []) dependents.add(path);
  }
  return dependents;
}

/** Maps the path of each test file to its tier. */
export function assignTiers(files: readonly SourceFile[]): Map<string, Tier> {
  const needsSystem = dependentsOf(files, SYSTEM_HARNESSES);
  const tierOf = (path: string): Tier =>
    TIER_BY_PREFIX.find(([prefix]) => path.startsWith(prefix))?.[1] ??
      (needsSystem.has(path) ? "system" : MODEL_TEST.test(path) ? "model" : "quick");
  return new Map(files.map(({ path }) => path).filter(isTestFile).map((it) => [it, tierOf(it)]));
}
