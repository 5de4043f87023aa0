/**
 * Resources for authorization tests: topics with records, groups with offsets, and transactional
 * ids.
 */
import { ErrorCode } from "../../../../protocol/errors.ts";
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { FindCoordinator } from "../../../../protocol/messages/10_find_coordinator.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import { ShareGroupHeartbeat } from "../../../../protocol/messages/76_share_group_heartbeat.ts";
import { AlterShareGroupOffsets } from "../../../../protocol/messages/91_alter_share_group_offsets.ts";
import { someBatch } from "../batches.ts";
import { until } from "../dynamic_configs.ts";
import { untilShareCoordinating } from "../share/setup.ts";
import type { Target } from "../target.ts";
import { createTopic, fill } from "../topics_setup.ts";

export const TOPICS = ["hidden", "seen", "shut"];

/** An empty share group, and one with a member that is assigned all topics. */
export const SHARE_GROUP = "share";
export const BUSY_SHARE_GROUP = "share-busy";

/** Key types of FindCoordinator. */
const GROUP = 0;
const TRANSACTION = 1;

/** Waits for a coordinator. FindCoordinator triggers creation of its internal topic. */
async function untilCoordinated(admin: Target, keyType: number, key: string): Promise<void> {
  await until(async () => {
    const { coordinators } = await admin.get(FindCoordinator, 4, {
      keyType,
      coordinatorKeys: [key],
    });
    return coordinators[0].errorCode === ErrorCode.NONE;
  });
}

async function createShareGroups(admin: Target): Promise<void> {
  await untilShareCoordinating(admin);
  const partitions = [{ partitionIndex: 0, startOffset: 0 }];
  const topics = TOPICS.map((topicName) => ({ topicName, partitions }));
  await admin.get(AlterShareGroupOffsets, 0, { groupId: SHARE_GROUP, topics });
  const join = { groupId: BUSY_SHARE_GROUP, memberId: "busy", subscribedTopicNames: TOPICS };
  await until(async () => {
    const { assignment } = await admin.get(ShareGroupHeartbeat, 1, join);
    return assignment?.topicPartitions.length === TOPICS.length;
  });
}

/** Creates the resources and returns the topic ids. */
export async function createResources(admin: Target): Promise<Map<string, string>> {
  const ids = new Map<string, string>();
  for (const name of TOPICS) {
    await createTopic(admin, name);
    await fill(admin, name, 0, [someBatch()]);
    ids.set(name, await admin.topicId(name));
  }
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: "" }];
  for (const groupId of ["g", "other"]) {
    await untilCoordinated(admin, GROUP, groupId);
    await until(async () => {
      const offsets = { groupId, topics: [{ name: "seen", partitions }] };
      const { topics } = await admin.get(OffsetCommit, 9, offsets);
      return topics[0].partitions[0].errorCode === ErrorCode.NONE;
    });
  }
  const producer = { transactionTimeoutMs: 1_000, producerId: -1, producerEpoch: -1 };
  for (const transactionalId of ["x", "y"]) {
    await untilCoordinated(admin, TRANSACTION, transactionalId);
    await until(async () => {
      const { errorCode } = await admin.get(InitProducerId, 4, { transactionalId, ...producer });
      return errorCode === ErrorCode.NONE;
    });
  }
  await createShareGroups(admin);
  return ids;
}
