/** Scenarios that affect the whole broker: the session limit and `share.version` 0. */
import { ListGroups } from "../../../../protocol/messages/16_list_groups.ts";
import { ShareGroupDescribe } from "../../../../protocol/messages/77_share_group_describe.ts";
import { ShareFetch } from "../../../../protocol/messages/78_share_fetch.ts";
import { ReadShareGroupStateSummary } from "../../../../protocol/messages/87_read_share_group_state_summary.ts";
import { DescribeShareGroupOffsets } from "../../../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../../../protocol/messages/91_alter_share_group_offsets.ts";
import { DeleteShareGroupOffsets } from "../../../../protocol/messages/92_delete_share_group_offsets.ts";
import { LATEST } from "../groups/levels.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { setLevel } from "../transactions/setup.ts";
import { ShareMember } from "./members.ts";
import { Queue, SESSIONS_MAX } from "./setup.ts";
import { ACCEPT, load, sessionsOf } from "./share_session.ts";

const SHARE_VERSION = "share.version";

async function sessionLimit(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client);
  const { groupId } = queue;
  const [one, extra] = sessionsOf(queue, "one", "extra");
  await load(queue);
  await one.open();
  for (let i = 2; i < SESSIONS_MAX; i++) {
    await client.sendUnsaved(ShareFetch, { groupId, memberId: `m${i}` }, { as: `m${i}` });
  }
  await extra.fetch("one too many", { shareSessionEpoch: 0 });
  await one.fetch("replaces its session", { shareSessionEpoch: 0 });
  await one.close("closes");
  await extra.fetch("opens after one has closed");
}

async function disabled(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [2, 2] });
  const { groupId, topic, topicId } = queue;
  const [one] = sessionsOf(queue, "one");
  const member = new ShareMember(client, "one", groupId);
  await member.join("joins", [topic]);
  await one.acquire("acquires");
  await one.acknowledge("accepts a batch", [0, 1, ACCEPT]);
  await setLevel(client.target, SHARE_VERSION, 0);
  try {
    await member.heartbeat("disabled");
    await member.heartbeat("disabled and invalid", { groupId: "", memberId: "" });
    await one.fetch("disabled", { shareSessionEpoch: 0, groupId: null });
    await one.sendAcknowledge("disabled", { shareSessionEpoch: 0, groupId: null });
    await client.send("disabled", ShareGroupDescribe, { groupIds: [groupId, ""] });
    await client.sendAllVersions("disabled", DescribeShareGroupOffsets, {
      groups: [{ groupId, topics: [{ topicName: topic, partitions: [0] }] }],
    });
    const topics = [{ topicName: topic, topicId, partitions: [{ partitionIndex: 0 }] }];
    await client.send("disabled", AlterShareGroupOffsets, { groupId, topics });
    await client.send("disabled", DeleteShareGroupOffsets, { groupId, topics });
    await client.send("disabled", ListGroups, {});
    await client.send("disabled", ReadShareGroupStateSummary, {
      groupId,
      topics: [{ topicId, partitions: [{ partition: 0 }] }],
    });
  } finally {
    await setLevel(client.target, SHARE_VERSION, 2);
  }
  await member.heartbeat("the member is retained");
  await one.fetch("the session is dropped");
  one.epoch = 0;
  await one.acquire("unacknowledged records are delivered again");
}

export const BROKER_WIDE: readonly Scenario[] = [
  { title: "share.version 0", levels: LATEST, run: disabled },
  { title: "session limit", levels: LATEST, run: sessionLimit },
];
