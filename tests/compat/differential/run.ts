/**
 * Differential test: sends the same requests to fresh Apache Kafka and Takhin brokers with the same
 * configuration and compares the responses, ignoring times and message text.
 */
import type { Json } from "../../../protocol/codec/json.ts";
import { KNOWN_DIFFERENCES } from "./known.ts";
import {
  testClassicGroups,
  testConsumerGroups,
  testGroupOffsets,
  testGroupTimeouts,
  testRandomGroups,
} from "./groups/mod.ts";
import { testApiVersions } from "./cases/api_versions.ts";
import { testCluster, testCoordinators } from "./cases/cluster.ts";
import { testCordoning } from "./cases/cordoning.ts";
import { testConfigs } from "./cases/configs.ts";
import { testConfigKeys } from "./cases/config_keys.ts";
import { testConfigPairs } from "./cases/config_pairs.ts";
import { testConfigValues } from "./cases/config_values.ts";
import { testFeatures } from "./cases/features.ts";
import { testFetch } from "./cases/fetch.ts";
import { testFrames } from "./cases/frames.ts";
import { testLogDirs } from "./cases/log_dirs.ts";
import { testMetadata } from "./cases/metadata.ts";
import { testOffsets } from "./cases/offsets.ts";
import { testProduce } from "./cases/produce.ts";
import { testQuotas } from "./cases/quotas.ts";
import { testRandom } from "./cases/random.ts";
import { testTopics } from "./cases/topics.ts";
import { testAclRules } from "./security/acl_rules.ts";
import { testAuthentication } from "./security/authentication.ts";
import { testPermissions } from "./security/permissions.ts";
import { testSinglePermissions } from "./security/single_permissions.ts";
import { testTokens } from "./security/tokens.ts";
import { testUsersAndAcls } from "./security/users_and_acls.ts";
import { testStreamsGroups, testStreamsPermissions } from "./streams/mod.ts";
import {
  testShareDelivery,
  testShareGroups,
  testShareLimits,
  testShareLogs,
  testShareRandom,
  testShareSessions,
  testShareState,
} from "./share/mod.ts";
import { testThrottling } from "./throttling/mod.ts";
import { testTransactions } from "./transactions/mod.ts";
import { classifyDifferences, compareResponses, type Difference } from "./report.ts";
import { Target } from "./target.ts";

export interface Address {
  readonly host: string;
  readonly port: number;
  readonly controllerPort: number;
}

/**
 * Order matters: the early suites expect fresh brokers, and later ones make Kafka create internal
 * topics.
 */
const SUITES: Record<string, (target: Target) => Promise<void>> = {
  apiVersions: testApiVersions,
  frames: testFrames,
  metadata: testMetadata,
  topics: testTopics,
  produce: testProduce,
  fetch: testFetch,
  offsets: testOffsets,
  logDirs: testLogDirs,
  configs: testConfigs,
  configValues: testConfigValues,
  configKeys: testConfigKeys,
  configPairs: testConfigPairs,
  cordoning: testCordoning,
  quotas: testQuotas,
  cluster: testCluster,
  random: testRandom,
  coordinators: testCoordinators,
  classicGroups: testClassicGroups,
  groupOffsets: testGroupOffsets,
  consumerGroups: testConsumerGroups,
  streamsGroups: testStreamsGroups,
  groupTimeouts: testGroupTimeouts,
  randomGroups: testRandomGroups,
  shareState: testShareState,
  shareGroups: testShareGroups,
  shareSessions: testShareSessions,
  shareDelivery: testShareDelivery,
  shareLogs: testShareLogs,
  shareRandom: testShareRandom,
  shareLimits: testShareLimits,
  transactions: testTransactions,
  throttling: testThrottling,
  permissions: testPermissions,
  singlePermissions: testSinglePermissions,
  aclRules: testAclRules,
  streamsPermissions: testStreamsPermissions,
  openAclRules: testAclRules,
  authentication: testAuthentication,
  tokens: testTokens,
  usersAndAcls: testUsersAndAcls,
  features: testFeatures,
};

/** Returns the suites to run, in order: `selected`, or all. Throws if a selected suite is unknown. */
export function selectSuites(selected: readonly string[] | undefined): string[] {
  const unknownSuite = selected?.find((suite) => !(suite in SUITES));
  if (unknownSuite !== undefined) {
    throw new Error(
      `unknown suite ${unknownSuite}; expected one of ${Object.keys(SUITES).join(", ")}`,
    );
  }
  return Object.keys(SUITES).filter((suite) => selected?.includes(suite) ?? true);
}

/** Maximum number of differing test cases printed per suite. */
const PRINTED_MAX = 200;
/** Maximum number of test cases listed when a suite is retried. */
const NAMED_MAX = 20;
/** Maximum number of differing fields printed per response. */
const FIELDS_MAX = 3;
/** Maximum number of characters printed per value. */
const SHOWN_MAX = 1_000;

/**
 * Maximum number of attempts per suite. Brokers apply metadata changes asynchronously, and timeouts
 * can fire on a busy machine, so only a difference that persists is a failure.
 */
const ROUNDS_MAX = 4;

/** The number of matching responses, and the first differing field of each mismatch. */
export interface Outcome {
  readonly passed: number;
  readonly failures: readonly string[];
}

/** Runs the suites against both brokers and prints the differences. */
export async function differential(
  kafka: Address,
  ours: Address,
  suites: readonly string[],
): Promise<Outcome> {
  let passed = 0;
  const failures: string[] = [];
  for (const suite of suites) {
    const startMs = performance.now();
    let { total, unknown, seen } = await runSuite(suite, kafka, ours);
    for (let round = 2; unknown.length > 0 && round <= ROUNDS_MAX; round++) {
      const before = new Set(unknown.map(({ label }) => label));
      const labels = [...before].slice(0, NAMED_MAX).join("; ");
      console.log(
        `${suite}: attempt ${round}; ${before.size} cases differed in the previous one: ${labels}`,
      );
      ({ total, unknown, seen } = await runSuite(suite, kafka, ours));
      unknown = unknown.filter(({ label }) => before.has(label));
    }
    const mismatches = new Map(unknown.toReversed().map((found) => [found.label, found]));
    passed += total - mismatches.size;
    for (const found of mismatches.values()) {
      failures.push(`${suite}: ${found.label}: ${formatDifference(found)}`);
    }
    const seconds = Math.round((performance.now() - startMs) / 1000);
    console.log(`${suite}: ${total} cases in ${seconds} s, ${unknown.length} differences`);
    print(unknown);
    for (const [{ reason }, times] of seen) console.log(`  known, ${times} times: ${reason}`);
  }
  return { passed, failures };
}

async function runSuite(suite: string, kafka: Address, ours: Address) {
  const targets = [
    new Target("Kafka", kafka.host, kafka.port, kafka.controllerPort),
    new Target("Takhin", ours.host, ours.port, ours.controllerPort),
  ];
  try {
    await Promise.all(targets.map((target) => SUITES[suite](target)));
  } finally {
    for (const target of targets) target.close();
  }
  const differences = compareResponses(targets[0], targets[1]);
  return {
    total: targets[0].responses.length,
    ...classifyDifferences(differences, KNOWN_DIFFERENCES),
  };
}

function print(unknown: readonly Difference[]): void {
  const lines = [...byVersions(unknown)];
  for (const line of lines.slice(0, PRINTED_MAX)) console.log(`  ${line}`);
  if (lines.length > PRINTED_MAX) console.log(`  ... ${lines.length - PRINTED_MAX} more`);
}

/** Matches the API and version at the start of a label, including a scenario's level. */
const VERSION = /^(\S+) v(-?\d+(?:@\d+)?) /;

/**
 * Yields one entry, with the first differing fields, per test case that differs the same way in
 * several versions.
 */
function* byVersions(differences: readonly Difference[]): Generator<string> {
  const fields = new Map<string, string[]>();
  const requests = new Map<string, string>();
  for (const difference of differences) {
    const { label, request } = difference;
    const seen = fields.get(label) ?? [];
    requests.set(label.replace(VERSION, "$1 "), request);
    seen.push(formatDifference(difference));
    fields.set(label, seen);
  }
  const versions = new Map<string, string[]>();
  for (const [label, seen] of fields) {
    const version = VERSION.exec(label)?.[2] ?? "";
    const more = seen.length > FIELDS_MAX ? [`(${seen.length} fields)`] : [];
    const entry = [label.replace(VERSION, "$1 "), ...seen.slice(0, FIELDS_MAX), ...more]
      .join("\n    ");
    versions.set(entry, [...versions.get(entry) ?? [], version]);
  }
  for (const [entry, seen] of versions) {
    const request = show(requests.get(entry.slice(0, entry.indexOf("\n"))));
    yield `${entry.replace("\n", ` (v${seen.join(", ")})\n`)}\n    request ${request}`;
  }
}

function formatDifference({ path, kafka, ours }: Difference): string {
  return `${path}: Kafka ${show(kafka)}, Takhin ${show(ours)}`;
}

function show(value: Json | undefined): string {
  const text = JSON.stringify(value) ?? "(nothing)";
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}...` : text;
}
