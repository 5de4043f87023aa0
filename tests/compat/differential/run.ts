/**
 * Differential test: sends the same requests to fresh Apache Kafka and Takhin brokers with the same
 * configuration and compares the responses, ignoring times and message text.
 */
import { apiEntry } from "../../../broker/dispatch/api_table.ts";
import type { Json } from "../../../protocol/codec/json.ts";
import { KNOWN_DIFFERENCES } from "./known.ts";
import {
  askClassicGroups,
  askConsumerGroups,
  askGroupTimeouts,
  askOffsetsOfGroups,
  askRandomGroups,
} from "./groups/mod.ts";
import { askApiVersions } from "./cases/api_versions.ts";
import { askCluster, askCoordinators } from "./cases/cluster.ts";
import { askCordoning } from "./cases/cordoning.ts";
import { askConfigs } from "./cases/configs.ts";
import { askConfigKeys } from "./cases/config_keys.ts";
import { askConfigPairs } from "./cases/config_pairs.ts";
import { askConfigValues } from "./cases/config_values.ts";
import { askFeatures } from "./cases/features.ts";
import { askFetch } from "./cases/fetch.ts";
import { askFrames } from "./cases/frames.ts";
import { askLogDirs } from "./cases/log_dirs.ts";
import { askMetadata } from "./cases/metadata.ts";
import { askOffsets } from "./cases/offsets.ts";
import { askProduce } from "./cases/produce.ts";
import { askQuotas } from "./cases/quotas.ts";
import { askRandom } from "./cases/random.ts";
import { askTopics } from "./cases/topics.ts";
import { askAclRules } from "./security/acl_rules.ts";
import { askLogins } from "./security/logins.ts";
import { askRights } from "./security/rights.ts";
import { askSingleRights } from "./security/single_rights.ts";
import { askTokens } from "./security/tokens.ts";
import { askUsersAndAcls } from "./security/users_and_acls.ts";
import { askThrottling } from "./throttling/mod.ts";
import { askTransactions } from "./transactions/mod.ts";
import { compareAnswers, type Difference, sortDifferences } from "./report.ts";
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
const QUESTIONS: Record<string, (target: Target) => Promise<void>> = {
  apiVersions: askApiVersions,
  frames: askFrames,
  metadata: askMetadata,
  topics: askTopics,
  produce: askProduce,
  fetch: askFetch,
  offsets: askOffsets,
  logDirs: askLogDirs,
  configs: askConfigs,
  configValues: askConfigValues,
  configKeys: askConfigKeys,
  configPairs: askConfigPairs,
  cordoning: askCordoning,
  quotas: askQuotas,
  cluster: askCluster,
  random: askRandom,
  coordinators: askCoordinators,
  classicGroups: askClassicGroups,
  groupOffsets: askOffsetsOfGroups,
  consumerGroups: askConsumerGroups,
  groupTimeouts: askGroupTimeouts,
  randomGroups: askRandomGroups,
  transactions: askTransactions,
  throttling: askThrottling,
  rights: askRights,
  singleRights: askSingleRights,
  aclRules: askAclRules,
  openAclRules: askAclRules,
  logins: askLogins,
  tokens: askTokens,
  usersAndAcls: askUsersAndAcls,
  features: askFeatures,
};

/** API keys that a suite requires and that Takhin may not support yet. */
const NEEDED: Readonly<Record<string, readonly number[]>> = {
  classicGroups: [8, 9, 11, 12, 13, 14, 15, 16, 42],
  groupOffsets: [8, 9, 11, 12, 13, 14, 15, 16, 42, 47],
  consumerGroups: [8, 9, 11, 12, 13, 14, 15, 16, 42, 47, 68, 69],
  groupTimeouts: [11, 12, 13, 14, 15, 68, 69],
  randomGroups: [8, 9, 11, 12, 13, 14, 15, 16, 42, 47, 68, 69],
};

/**
 * Returns the suites to run: `wanted` if given, every suite if `all` is set, and otherwise those
 * whose APIs Takhin supports. Calls `skip` for each unsupported suite. Throws if `wanted` contains
 * an unknown suite.
 */
export function setsOf(
  wanted: readonly string[] | undefined,
  all: boolean,
  skip: (set: string, why: string) => void,
): string[] {
  const stranger = wanted?.find((set) => !(set in QUESTIONS));
  if (stranger !== undefined) {
    throw new Error(
      `unknown suite ${stranger}; expected one of ${Object.keys(QUESTIONS).join(", ")}`,
    );
  }
  return Object.keys(QUESTIONS).filter((set) => {
    if (wanted !== undefined) return wanted.includes(set);
    const missing = all ? [] : (NEEDED[set] ?? []).filter((key) => apiEntry(key) === undefined);
    if (missing.length > 0) skip(set, `APIs ${missing.join(", ")} are not supported yet`);
    return missing.length === 0;
  });
}

/** Maximum number of differing test cases printed per suite. */
const PRINTED_MAX = 200;
/** Maximum number of test cases listed when a suite is retried. */
const NAMED_MAX = 20;
/** Maximum number of differing fields printed per response. */
const PLACES_MAX = 3;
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
  sets: readonly string[],
): Promise<Outcome> {
  let passed = 0;
  const failures: string[] = [];
  for (const set of sets) {
    const begin = performance.now();
    let { asked, unknown, seen } = await askBoth(set, kafka, ours);
    for (let round = 2; unknown.length > 0 && round <= ROUNDS_MAX; round++) {
      const before = new Set(unknown.map(({ label }) => label));
      const some = [...before].slice(0, NAMED_MAX).join("; ");
      console.log(
        `${set}: attempt ${round}; ${before.size} cases differed in the previous one: ${some}`,
      );
      ({ asked, unknown, seen } = await askBoth(set, kafka, ours));
      unknown = unknown.filter(({ label }) => before.has(label));
    }
    const wrong = new Map(unknown.toReversed().map((found) => [found.label, found]));
    passed += asked - wrong.size;
    for (const found of wrong.values()) failures.push(`${set}: ${found.label}: ${placeOf(found)}`);
    const seconds = Math.round((performance.now() - begin) / 1000);
    console.log(`${set}: ${asked} cases in ${seconds} s, ${unknown.length} differences`);
    print(unknown);
    for (const [{ reason }, times] of seen) console.log(`  known, ${times} times: ${reason}`);
  }
  return { passed, failures };
}

async function askBoth(set: string, kafka: Address, ours: Address) {
  const targets = [
    new Target("Kafka", kafka.host, kafka.port, kafka.controllerPort),
    new Target("Takhin", ours.host, ours.port, ours.controllerPort),
  ];
  try {
    await Promise.all(targets.map((target) => QUESTIONS[set](target)));
  } finally {
    for (const target of targets) target.close();
  }
  const differences = compareAnswers(targets[0], targets[1]);
  return {
    asked: targets[0].answers.length,
    ...sortDifferences(differences, KNOWN_DIFFERENCES),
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
  const places = new Map<string, string[]>();
  const questions = new Map<string, string>();
  for (const difference of differences) {
    const { label, question } = difference;
    const seen = places.get(label) ?? [];
    questions.set(label.replace(VERSION, "$1 "), question);
    seen.push(placeOf(difference));
    places.set(label, seen);
  }
  const versions = new Map<string, string[]>();
  for (const [label, seen] of places) {
    const version = VERSION.exec(label)?.[2] ?? "";
    const more = seen.length > PLACES_MAX ? [`(${seen.length} fields)`] : [];
    const what = [label.replace(VERSION, "$1 "), ...seen.slice(0, PLACES_MAX), ...more]
      .join("\n    ");
    versions.set(what, [...versions.get(what) ?? [], version]);
  }
  for (const [what, seen] of versions) {
    const asked = show(questions.get(what.slice(0, what.indexOf("\n"))));
    yield `${what.replace("\n", ` (v${seen.join(", ")})\n`)}\n    request ${asked}`;
  }
}

function placeOf({ path, kafka, ours }: Difference): string {
  return `${path}: Kafka ${show(kafka)}, Takhin ${show(ours)}`;
}

function show(value: Json | undefined): string {
  const text = JSON.stringify(value) ?? "(nothing)";
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}...` : text;
}
