/** Assigns every test file to exactly one tier (ADR 36). */
import type { SourceFile } from "../layers/import_graph.ts";
import { isTestFile } from "../layers/violations.ts";

/**
 * `deno task test` runs the first tier, and `deno task test:system` the others. Coverage doubles
 * the cost of a test, so CI collects it only in the first two.
 */
export const TIERS = ["quick", "integration", "system", "simulation"] as const;

export type Tier = typeof TIERS[number];

/** Path prefixes that decide a file's tier. The first match applies. */
export const TIER_BY_PREFIX: readonly (readonly [prefix: string, tier: Tier])[] = [
  ["tests/sim/core/", "quick"],
  ["tests/sim/one_seed_test.ts", "quick"],
  ["tests/fuzz/", "simulation"],
  ["tests/sim/", "simulation"],
  ["tests/damage/matrix_test.ts", "simulation"],
  // These repeat a scenario for each crash point or input, which takes seconds.
  ["cluster/backup/groups/reconcile_groups_test.ts", "simulation"],
  ["cluster/log_dirs/replica_moves_crash_test.ts", "simulation"],
  ["cluster/metadata/metadata_recovery_test.ts", "simulation"],
  ["protocol/codec/fuzz_test.ts", "simulation"],
  ["raft/failure_test.ts", "simulation"],
  ["storage/backup/races_test.ts", "simulation"],
  ["storage/backup/transaction_cut_test.ts", "simulation"],
  ["storage/manager/log_closing_test.ts", "simulation"],
  ["tests/system/replication/deletable_files_test.ts", "simulation"],
  ["tests/system/replication/range_repair_test.ts", "simulation"],
  // A real node, from produce to consume.
  ["tests/system/clients/kafkajs_test.ts", "quick"],
  ["tests/system/released/types/", "quick"],
  // Their subjects have few unit tests, and they run in the test's process.
  ["tests/system/client_library/", "integration"],
  ["tests/system/mirror/", "integration"],
  ["tests/system/", "system"],
  ["tests/cluster/", "system"],
  // These replay hundreds of recorded cases.
  ["connect/transforms/java_comparison_test.ts", "integration"],
  ["tests/compat/streams_library/oracle/recorded_test.ts", "integration"],
  // These test the checkers and the harness of `compat`.
  ["tests/compat/", "quick"],
  // It downloads the code generator, which is not in the lock file.
  ["tools/grpc_test.ts", "system"],
  // These spend seconds in child processes, the type checker or TLS handshakes.
  ["connect/plugins/typescript/sandbox_test.ts", "integration"],
  ["lib/tls/tls_certificates_test.ts", "integration"],
  ["npm/commit_test.ts", "system"],
  ["tools/docs/streams_pages_test.ts", "system"],
  ["tools/layers/module_lists_test.ts", "system"],
  ["tools/layers/startup_imports_test.ts", "system"],
  ["tools/test/run_tests_test.ts", "system"],
];

/** Any other test is a system test if it imports one of these, even indirectly. */
export const SYSTEM_HARNESSES: readonly string[] = [
  "tests/support/processes/install_once.ts",
  "tests/support/processes/takhin.ts",
];

/** An integration test starts a cluster in the test's process, or a node for a layer above the broker. */
export const CLUSTER_HARNESS = "tests/support/test_cluster.ts";
export const NODE_HARNESS = "tests/support/test_broker.ts";
export const ABOVE_BROKER: readonly string[] = ["bench/", "cli/", "server/", "services/"];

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
  const needsNodes = dependentsOf(files, [CLUSTER_HARNESS]);
  for (const path of dependentsOf(files, [NODE_HARNESS])) {
    if (ABOVE_BROKER.some((prefix) => path.startsWith(prefix))) needsNodes.add(path);
  }
  const tierOf = (path: string): Tier => {
    const listed = TIER_BY_PREFIX.find(([prefix]) => path.startsWith(prefix));
    if (listed !== undefined) return listed[1];
    if (needsSystem.has(path)) return "system";
    if (needsNodes.has(path)) return "integration";
    return MODEL_TEST.test(path) ? "simulation" : "quick";
  };
  return new Map(files.map(({ path }) => path).filter(isTestFile).map((it) => [it, tierOf(it)]));
}
