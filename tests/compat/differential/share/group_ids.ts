/** Group ids are exclusive: other group APIs applied to share groups, and the reverse. */
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../../../../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../../../../protocol/messages/13_leave_group.ts";
import { SyncGroup } from "../../../../protocol/messages/14_sync_group.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../../../protocol/messages/16_list_groups.ts";
import { DeleteGroups } from "../../../../protocol/messages/42_delete_groups.ts";
import { OffsetDelete } from "../../../../protocol/messages/47_offset_delete.ts";
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { ConsumerGroupDescribe } from "../../../../protocol/messages/69_consumer_group_describe.ts";
import { ShareGroupDescribe } from "../../../../protocol/messages/77_share_group_describe.ts";
import { ReadShareGroupStateSummary } from "../../../../protocol/messages/87_read_share_group_state_summary.ts";
import { StreamsGroupHeartbeat } from "../../../../protocol/messages/88_streams_group_heartbeat.ts";
import { StreamsGroupDescribe } from "../../../../protocol/messages/89_streams_group_describe.ts";
import { DescribeShareGroupOffsets } from "../../../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../../../protocol/messages/91_alter_share_group_offsets.ts";
import { DeleteShareGroupOffsets } from "../../../../protocol/messages/92_delete_share_group_offsets.ts";
import { joinAndSyncAlone, joinRequest } from "../groups/classic_member.ts";
import { firstHeartbeat } from "../groups/consumer_member.ts";
import { LATEST } from "../groups/levels.ts";
import { commitTopics, offsetFetchRequest } from "../groups/requests.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { TransactionalProducer } from "../transactions/transactional_producer.ts";
import { ShareMember } from "./members.ts";
import { Queue } from "./setup.ts";

function joinStreams(client: ScenarioClient, groupId: string, topic: string): Promise<unknown> {
  return client.send("joins", StreamsGroupHeartbeat, {
    groupId,
    memberId: "one",
    rebalanceTimeoutMs: 60_000,
    processId: "process",
    topology: { subtopologies: [{ subtopologyId: "0", sourceTopics: [topic] }] },
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
  });
}

async function offsetApis({ client, groupId, topic, topicId }: Queue): Promise<void> {
  const ids = new Map([[topic, topicId]]);
  for (
    const [name, member] of Object.entries({
      "no member": { generationIdOrMemberEpoch: -1, memberId: "" },
      "member": { generationIdOrMemberEpoch: 2, memberId: "one" },
    })
  ) {
    await client.sendAllVersions(name, OffsetCommit, (version) => ({
      groupId,
      ...member,
      topics: commitTopics(version, ids, { [topic]: [{ partition: 0 }] }),
    }));
  }
  for (const [name, topics] of Object.entries({ all: null, one: { [topic]: [0] } })) {
    const request = (version: number) => offsetFetchRequest(version, ids, [{ groupId, topics }]);
    await client.sendAllVersions(name, OffsetFetch, request, { from: 2 });
  }
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0 }] }];
  await client.send("one", OffsetDelete, { groupId, topics });
  const producer = new TransactionalProducer(client, "producer", client.unique("producer"));
  await producer.initWithRetries("init");
  await producer.commitOffset("commits", groupId, [topic, 0, 1]);
  await producer.finish("aborts", false);
}

function otherApis(hasMember: boolean): Scenario["run"] {
  return async (client) => {
    const queue = await Queue.create(client);
    const { groupId, topic } = queue;
    if (hasMember) await new ShareMember(client, "one", groupId).join("joins", [topic]);
    const member = { groupId, memberId: "one", generationId: 2 };
    await client.sendAllVersions("new member", JoinGroup, joinRequest(groupId));
    await client.send("member", JoinGroup, { ...joinRequest(groupId), memberId: "one" });
    await client.sendAllVersions("member", Heartbeat, member);
    await client.sendAllVersions("member", SyncGroup, member);
    await client.sendAllVersions(
      "member",
      LeaveGroup,
      (version) => version < 3 ? member : { groupId, members: [{ memberId: "one" }] },
    );
    await client.sendAllVersions("group", DescribeGroups, { groups: [groupId] });
    for (const memberEpoch of [0, 2, -1]) {
      const request = firstHeartbeat(groupId, "one", { memberEpoch });
      await client.sendAllVersions(`epoch ${memberEpoch}`, ConsumerGroupHeartbeat, request);
    }
    await client.sendAllVersions("group", ConsumerGroupDescribe, { groupIds: [groupId] });
    await joinStreams(client, groupId, topic);
    await client.send("group", StreamsGroupDescribe, { groupIds: [groupId] });
    await offsetApis(queue);
    await client.send("unchanged", ShareGroupDescribe, { groupIds: [groupId] });
  };
}

type CreateGroup = (client: ScenarioClient, groupId: string, queue: Queue) => Promise<unknown>;

const OTHER_GROUPS: Readonly<Record<string, CreateGroup>> = {
  classic: (client, groupId) => joinAndSyncAlone(client, "classic", groupId),
  consumer: (client, groupId) =>
    client.send("joins", ConsumerGroupHeartbeat, firstHeartbeat(groupId, "one")),
  "empty consumer": async (client, groupId) => {
    for (const memberEpoch of [0, -1]) {
      const request = firstHeartbeat(groupId, "one", { memberEpoch });
      await client.sendUnsaved(ConsumerGroupHeartbeat, request);
    }
  },
  "offsets-only": (client, groupId, { topic }) =>
    client.send("commits", OffsetCommit, {
      groupId,
      topics: commitTopics(9, new Map(), { [topic]: [{ partition: 0 }] }),
    }, { version: 9 }),
  streams: (client, groupId, { topic }) => joinStreams(client, groupId, topic),
};

function shareApis(create: CreateGroup): Scenario["run"] {
  return async (client) => {
    const queue = await Queue.create(client);
    const { topic: topicName } = queue;
    const groupId = client.unique("other");
    await create(client, groupId, queue);
    const one = new ShareMember(client, "one", groupId);
    await one.join("joins", [topicName]);
    await one.heartbeat("heartbeat", { memberEpoch: 1 });
    await one.leave("leaves");
    await client.send("group", ShareGroupDescribe, { groupIds: [groupId] });
    for (
      const [name, topics] of Object.entries({ all: null, one: [{ topicName, partitions: [0] }] })
    ) {
      await client.send(name, DescribeShareGroupOffsets, { groups: [{ groupId, topics }] });
    }
    const partitions = [{ partitionIndex: 0, startOffset: 0 }];
    await client.send("one", AlterShareGroupOffsets, {
      groupId,
      topics: [{ topicName, partitions }],
    });
    await client.send("one", DeleteShareGroupOffsets, { groupId, topics: [{ topicName }] });
  };
}

async function listAndDelete(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [2], startOffset: 1 });
  const { groupId, topic, topicId } = queue;
  const [busy, stateless, classic] = ["busy", "stateless", "classic"].map((n) => client.unique(n));
  await new ShareMember(client, "one", busy).join("busy", ["share-none"]);
  const two = new ShareMember(client, "two", stateless);
  await two.join("stateless", ["share-none"]);
  await two.leave("stateless leaves");
  await joinAndSyncAlone(client, "classic", classic);
  await client.sendAllVersions("all", ListGroups, {});
  for (const type of ["share", "SHARE", "consumer", "classic"]) {
    await client.send(`type ${type}`, ListGroups, { typesFilter: [type] });
  }
  for (const state of ["Empty", "stable", "Dead"]) {
    await client.send(`state ${state}`, ListGroups, { statesFilter: [state] });
  }
  const groupsNames = [groupId, busy, stateless, classic, client.unique("none")];
  await client.sendAllVersions("all", DeleteGroups, { groupsNames });
  await client.send("afterward", ListGroups, {});
  await client.send("deleted", ShareGroupDescribe, { groupIds: [groupId] });
  await client.send("deleted", ReadShareGroupStateSummary, {
    groupId,
    topics: [{ topicId, partitions: [{ partition: 0 }] }],
  });
  const request = firstHeartbeat(groupId, "one", { subscribedTopicNames: [topic] });
  await client.send("the id is free", ConsumerGroupHeartbeat, request);
}

export const GROUP_IDS: readonly Scenario[] = [
  { title: "other APIs on an empty share group", levels: LATEST, run: otherApis(false) },
  { title: "other APIs on a share group", levels: LATEST, run: otherApis(true) },
  ...Object.entries(OTHER_GROUPS).map(([kind, create]) => ({
    title: `share APIs on the ${kind} group`,
    levels: LATEST,
    run: shareApis(create),
  })),
  { title: "listing and deleting", levels: LATEST, run: listAndDelete },
];
