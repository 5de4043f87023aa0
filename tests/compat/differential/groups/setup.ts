/** Broker setup for group scenarios. */
import { FindCoordinator } from "../../../../protocol/messages/10_find_coordinator.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { sleep } from "../../../support/sleep.ts";
import type { Target } from "../target.ts";
import { createTopic } from "../topics_setup.ts";
import { OFFSETS_PARTITIONS } from "./node_configs.ts";

/** Topics that all scenarios share. Scenarios must not modify them. */
export const TOPIC_A = "groups-a";
export const TOPIC_B = "groups-b";
export const TOPICS: Readonly<Record<string, number>> = { [TOPIC_A]: 4, [TOPIC_B]: 2 };

const ATTEMPTS_MAX = 2_000;
const POLL_INTERVAL_MS = 20;

const GROUP = 0;

/**
 * Returns one group id per `__consumer_offsets` partition. The ids differ only in the last digit,
 * so their Java hash codes are consecutive.
 */
function onePerCoordinator(name: string): string[] {
  return Array.from({ length: OFFSETS_PARTITIONS }, (_, i) => `${name}-${i}`);
}

/** Polls until the condition holds. Throws on timeout. */
export async function until(
  what: string,
  target: Target,
  condition: () => Promise<boolean>,
): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    if (await condition()) return;
    await sleep(POLL_INTERVAL_MS);
  }
  throw new Error(`${target.name}: ${what}`);
}

/** Creates the shared topics. */
export async function createSharedTopics(target: Target): Promise<void> {
  for (const [name, partitions] of Object.entries(TOPICS)) {
    await createTopic(target, name, { partitions });
  }
}

/** Returns the shared topics' ids by name. */
export async function topicIds(target: Target): Promise<Map<string, string>> {
  const ids = new Map<string, string>();
  for (const name of Object.keys(TOPICS)) ids.set(name, await target.topicId(name));
  return ids;
}

/**
 * Waits until the group coordinators are loaded. FindCoordinator triggers creation of
 * `__consumer_offsets`.
 */
export async function untilCoordinating(target: Target): Promise<void> {
  const coordinatorKeys = onePerCoordinator("warm");
  await until("group coordinator not found", target, async () => {
    const { coordinators } = await target.get(FindCoordinator, 6, {
      keyType: GROUP,
      coordinatorKeys,
    });
    return coordinators.every(({ errorCode }) => errorCode === 0);
  });
  await until("group coordinators did not load", target, async () => {
    const { groups } = await target.get(DescribeGroups, 0, { groups: coordinatorKeys });
    return groups.every(({ errorCode }) => errorCode === 0);
  });
}

/**
 * Waits until every coordinator has the topics' current metadata, which arrives shortly after the
 * broker becomes leader. Pass zero partitions for a deleted topic.
 */
export async function waitForCoordinatorMetadata(
  target: Target,
  partitions: Readonly<Record<string, number>>,
): Promise<void> {
  const expected = Object.values(partitions).reduce((sum, count) => sum + count, 0);
  const member = { memberId: "probe", subscribedTopicNames: Object.keys(partitions) };
  for (const groupId of onePerCoordinator(`probe-${Date.now().toString(36)}`)) {
    await until("coordinators did not receive the topic metadata", target, async () => {
      const { assignment } = await target.get(ConsumerGroupHeartbeat, 1, {
        groupId,
        ...member,
        memberEpoch: 0,
        rebalanceTimeoutMs: 10_000,
        serverAssignor: "range",
        topicPartitions: [],
      });
      const assigned = assignment?.topicPartitions.flatMap(({ partitions }) => partitions) ?? [];
      return assigned.length === expected;
    });
    await target.get(ConsumerGroupHeartbeat, 1, { groupId, ...member, memberEpoch: -1 });
  }
}
