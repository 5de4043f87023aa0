/** Transaction scenarios, run at every `transaction.version`. */
import { runScenarios, type Scenario } from "../scenario.ts";
import { untilCoordinating } from "../groups/setup.ts";
import type { Target } from "../target.ts";
import { createTopic, deleteTopics } from "../topics_setup.ts";
import { DESCRIPTIONS } from "./descriptions.ts";
import { IDENTITIES } from "./identities.ts";
import { MARKERS } from "./markers.ts";
import { OFFSETS } from "./offsets.ts";
import { RANDOM_TRANSACTIONS } from "./random.ts";
import { setLevel, TOPICS, TRANSACTION_VERSION, untilTransactions } from "./setup.ts";
import { BUMP_LEVEL, TOPIC_ID_LEVEL } from "./transactional_producer.ts";
import { WRITES } from "./writes.ts";

const SCENARIOS = [...IDENTITIES, ...WRITES, ...OFFSETS, ...DESCRIPTIONS];

/** Levels whose requests assume transaction version 2 (KIP-890). */
const BUMPING_LEVELS: ReadonlySet<number> = new Set([4, BUMP_LEVEL, TOPIC_ID_LEVEL, 12, 13]);

/**
 * At transaction version 0, requests must not assume a later one: Apache Kafka would fail to write
 * its state records and leave the transactional id locked.
 */
const VERSION_0_SCENARIOS = SCENARIOS.map(({ levels, ...rest }) => ({
  ...rest,
  levels: levels.filter((level) => !BUMPING_LEVELS.has(level)),
}));

const VERSIONED_SCENARIOS = [...SCENARIOS, ...MARKERS, ...RANDOM_TRANSACTIONS];

/** Indexed by transaction version. The latest runs last, which restores the initial level. */
const SCENARIOS_BY_VERSION: readonly (readonly Scenario[])[] = [
  VERSION_0_SCENARIOS,
  VERSIONED_SCENARIOS,
  VERSIONED_SCENARIOS,
];

/**
 * Runs one level at a time. Apache Kafka batches its verification requests to a coordinator and
 * handles them all like the first, so concurrent writes in different versions get random errors.
 */
async function runSequentially(target: Target, scenario: Scenario): Promise<void> {
  for (const level of scenario.levels) {
    await runScenarios(target, [{ ...scenario, levels: [level] }]);
  }
}

/** APIs 0 to 2 with transactions, 22, 24 to 28, 61, 65 and 66. */
export async function testTransactions(target: Target): Promise<void> {
  await untilTransactions(target);
  await untilCoordinating(target);
  for (const [name, partitions] of Object.entries(TOPICS)) {
    await createTopic(target, name, { partitions });
  }
  try {
    for (const [version, scenarios] of SCENARIOS_BY_VERSION.entries()) {
      await setLevel(target, TRANSACTION_VERSION, version);
      const at = ` at ${TRANSACTION_VERSION} ${version}`;
      for (const scenario of scenarios) {
        await runSequentially(target, { ...scenario, title: scenario.title + at });
      }
    }
  } finally {
    await deleteTopics(target, Object.keys(TOPICS));
  }
}
