/** The suites of group scenarios. */
import { runScenarios, type Scenario } from "../scenario.ts";
import type { Target } from "../target.ts";
import { deleteTopics } from "../topics_setup.ts";
import { CLASSIC_ADMIN } from "./classic_admin.ts";
import { CLASSIC_JOIN } from "./classic_join.ts";
import { CLASSIC_REBALANCES } from "./classic_rebalances.ts";
import { CLASSIC_STATIC } from "./classic_static.ts";
import { CONSUMER_JOIN } from "./consumer_join.ts";
import { CONSUMER_OFFSETS } from "./consumer_offsets.ts";
import { CONSUMER_REGEX } from "./consumer_regex.ts";
import { CONSUMER_REBALANCES } from "./consumer_rebalances.ts";
import { CONSUMER_STATIC } from "./consumer_static.ts";
import { GROUP_CONFIGS } from "./group_configs.ts";
import { MIGRATIONS } from "./migrations.ts";
import { OFFSET_COMMITS } from "./offset_commits.ts";
import { OFFSET_FETCHES } from "./offset_fetches.ts";
import { GROUP_RANDOM } from "./random.ts";
import { TIMEOUTS } from "./timeouts.ts";
import {
  createSharedTopics,
  TOPICS,
  untilCoordinating,
  waitForCoordinatorMetadata,
} from "./setup.ts";

export async function runWithTopics(
  target: Target,
  scenarios: readonly Scenario[],
  ready = () => Promise.resolve(),
): Promise<void> {
  await untilCoordinating(target);
  await createSharedTopics(target);
  await ready();
  try {
    await runScenarios(target, scenarios);
  } finally {
    await deleteTopics(target, Object.keys(TOPICS));
  }
}

/** The classic protocol: APIs 10 to 16 and 42. */
export function testClassicGroups(target: Target): Promise<void> {
  return runWithTopics(target, [
    ...CLASSIC_JOIN,
    ...CLASSIC_REBALANCES,
    ...CLASSIC_STATIC,
    ...CLASSIC_ADMIN,
  ]);
}

/** Committed offsets: APIs 8, 9 and 47. */
export function testGroupOffsets(target: Target): Promise<void> {
  return runWithTopics(target, [...OFFSET_COMMITS, ...OFFSET_FETCHES]);
}

/** Consumer groups: APIs 68 and 69, and the other group APIs applied to consumer groups. */
export function testConsumerGroups(target: Target): Promise<void> {
  return runWithTopics(
    target,
    [
      ...CONSUMER_JOIN,
      ...CONSUMER_REBALANCES,
      ...CONSUMER_REGEX,
      ...CONSUMER_STATIC,
      ...CONSUMER_OFFSETS,
      ...MIGRATIONS,
      ...GROUP_CONFIGS,
    ],
    () => waitForCoordinatorMetadata(target, TOPICS),
  );
}

/** Member timeouts in both protocols. The scenarios wait concurrently. */
export function testGroupTimeouts(target: Target): Promise<void> {
  return runWithTopics(target, TIMEOUTS, () => waitForCoordinatorMetadata(target, TOPICS));
}

/** Random group requests. */
export function testRandomGroups(target: Target): Promise<void> {
  return runWithTopics(target, GROUP_RANDOM, () => waitForCoordinatorMetadata(target, TOPICS));
}
