/** OffsetFetch and OffsetDelete: committed offsets, member validation and deletion rules. */
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { DeleteGroups } from "../../../../protocol/messages/42_delete_groups.ts";
import { OffsetDelete } from "../../../../protocol/messages/47_offset_delete.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { deleteTopics } from "../topics_setup.ts";
import {
  ClassicMember,
  joinAndSyncAlone,
  joinRequest,
  protocols,
  someAssignments,
  untilState,
} from "./classic_member.ts";
import { FETCH_LEVELS, LATEST } from "./levels.ts";
import {
  commitTopics,
  type FetchDraft,
  type OffsetDraft,
  offsetFetchRequest,
  subscription,
} from "./requests.ts";
import { TOPIC_A, TOPIC_B, topicIds } from "./setup.ts";

type Offsets = Record<string, readonly OffsetDraft[]>;

/** Commits offsets without joining the group. */
async function commitOffsets(
  client: ScenarioClient,
  groupId: string,
  offsets: Offsets,
): Promise<void> {
  const topics = commitTopics(9, new Map(), offsets);
  await client.sendUnsaved(OffsetCommit, { groupId, topics }, { version: 9 });
}

const SOME_OFFSETS: Offsets = {
  [TOPIC_A]: [
    { partition: 0, offset: 5, leaderEpoch: 0, metadata: "five" },
    { partition: 1, offset: 0, metadata: null },
    { partition: 3, offset: Infinity },
  ],
  [TOPIC_B]: [{ partition: 1, offset: 7 }],
};

async function fetches(client: ScenarioClient): Promise<void> {
  const version = client.version(OffsetFetch);
  const ids = await topicIds(client.target);
  const groupId = client.unique("simple");
  await commitOffsets(client, groupId, SOME_OFFSETS);
  const send = (label: string, topics: FetchDraft["topics"], rest: Partial<FetchDraft> = {}) =>
    client.send(
      label,
      OffsetFetch,
      offsetFetchRequest(version, ids, [{ groupId, topics, ...rest }]),
    );
  await send("one", { [TOPIC_A]: [0] });
  await send("all of two topics", { [TOPIC_A]: [0, 1, 2, 3], [TOPIC_B]: [0, 1] });
  await send("not committed", { [TOPIC_A]: [2] });
  await send("unknown partition", { [TOPIC_A]: [9, 0, -1] });
  await send("partition twice", { [TOPIC_A]: [0, 0] });
  await send("unknown topic", { "groups-none": [0] });
  await send("known and unknown topic", { "groups-none": [0, 1], [TOPIC_B]: [1] });
  await send("no partitions", { [TOPIC_A]: [] });
  await send("no topics", {});
  if (version < 10) await send("invalid topic name", { "a b": [0], "": [1] });
  for (const unknown of ["", client.unique("none")]) {
    const label = unknown === "" ? "empty group id" : "unknown group";
    await send(label, { [TOPIC_A]: [0, 1] }, { groupId: unknown });
    await send(`${label}, unknown topic`, { "groups-none": [0] }, { groupId: unknown });
    if (version >= 2) await send(`${label}, everything`, null, { groupId: unknown });
  }
  if (version >= 2) await send("everything", null);
  if (version >= 7) {
    const drafts: FetchDraft["topics"][] = [null, { [TOPIC_A]: [0, 2] }, { "groups-none": [0] }];
    for (const topics of drafts) {
      const body = offsetFetchRequest(version, ids, [{ groupId, topics }], true);
      await client.send(
        `stable, ${topics === null ? "all" : Object.keys(topics)}`,
        OffsetFetch,
        body,
      );
    }
  }
  if (version >= 8) await testSeveral(client, version, ids, groupId);
  const members = version < 9 ? [] : [
    { memberId: "nobody" },
    { memberId: "nobody", memberEpoch: 0 },
    { memberId: "", memberEpoch: 0 },
    { memberId: null, memberEpoch: 5 },
  ];
  for (const [i, member] of members.entries()) {
    await send(`as member ${i} of a simple group`, { [TOPIC_A]: [0] }, member);
    await send(`as member ${i} of no group`, { [TOPIC_A]: [0] }, {
      ...member,
      groupId: client.unique("none"),
    });
  }
  await client.send("deleted", DeleteGroups, { groupsNames: [groupId] });
  await send("after deletion", { [TOPIC_A]: [0] });
  if (version >= 2) await send("everything after deletion", null);
}

async function testSeveral(
  client: ScenarioClient,
  version: number,
  ids: ReadonlyMap<string, string>,
  groupId: string,
): Promise<void> {
  const other = client.unique("other");
  await commitOffsets(client, other, { [TOPIC_B]: [{ partition: 0, offset: 1 }] });
  const send = (label: string, ...groups: FetchDraft[]) =>
    client.send(`groups: ${label}`, OffsetFetch, offsetFetchRequest(version, ids, groups));
  const all = { groupId, topics: null };
  await send("none");
  await send("two", all, { groupId: other, topics: { [TOPIC_B]: [0, 1] } });
  await send("one twice", all, { groupId, topics: { [TOPIC_A]: [0] } });
  await send("unknown groups", { groupId: client.unique("none"), topics: null }, all, {
    groupId: "",
    topics: { [TOPIC_A]: [0] },
  });
}

/** Fetches offsets in each group state. Classic groups do not require membership. */
async function memberFetches(client: ScenarioClient): Promise<void> {
  const version = client.version(OffsetFetch);
  const ids = await topicIds(client.target);
  const groupId = client.unique("group");
  const fetch = (label: string, rest: Partial<FetchDraft> = {}) =>
    client.send(
      label,
      OffsetFetch,
      offsetFetchRequest(version, ids, [{ groupId, topics: { [TOPIC_A]: [0] }, ...rest }]),
    );
  const one = new ClassicMember(client, "one", groupId);
  await one.join("join");
  await fetch("while completing");
  await one.sync("sync");
  await client.sendUnsaved(OffsetCommit, {
    groupId,
    memberId: one.memberId,
    generationIdOrMemberEpoch: one.generationId,
    topics: commitTopics(9, ids, { [TOPIC_A]: [{ partition: 0, offset: 6 }] }),
  }, { version: 9 });
  await fetch("when stable");
  if (version >= 9) {
    await fetch("as a member", { memberId: one.memberId, memberEpoch: one.generationId });
    await fetch("as a member in another generation", { memberId: one.memberId, memberEpoch: 9 });
    await fetch("as an unknown member", { memberId: "nobody", memberEpoch: 1 });
  }
  const two = new ClassicMember(client, "two", groupId);
  const second = two.join("two joins");
  await untilState(client, groupId, "PreparingRebalance", 2);
  await fetch("while preparing");
  await one.join("one joins again");
  await second;
  await two.leave("two leaves");
  await one.leave("one leaves");
  await fetch("when empty");
}

async function deletions(client: ScenarioClient): Promise<void> {
  const ids = await topicIds(client.target);
  const send = (label: string, groupId: string, topics: Record<string, number[]>) =>
    client.send(label, OffsetDelete, {
      groupId,
      topics: Object.entries(topics).map(([name, indexes]) => ({
        name,
        partitions: indexes.map((partitionIndex) => ({ partitionIndex })),
      })),
    });
  const fetchAll = (label: string, groupId: string) => {
    const body = offsetFetchRequest(10, ids, [{ groupId, topics: null }]);
    return client.send(`${label}: remaining offsets`, OffsetFetch, body, { version: 10 });
  };
  const simple = client.unique("simple");
  await commitOffsets(client, simple, SOME_OFFSETS);
  await send("unknown group", client.unique("none"), { [TOPIC_A]: [0] });
  await send("unknown group, unknown topic", client.unique("none"), { "groups-none": [0] });
  await send("empty group id", "", { [TOPIC_A]: [0] });
  await send("no topics", simple, {});
  await send("no topics of an unknown group", client.unique("none"), {});
  await send("no partitions", simple, { [TOPIC_A]: [] });
  await send("unknown topic", simple, { "groups-none": [0, 1] });
  await send("unknown partitions", simple, { [TOPIC_A]: [9, -1] });
  await send("not committed", simple, { [TOPIC_A]: [2] });
  await send("valid and invalid", simple, { [TOPIC_A]: [0, 9], "groups-none": [0] });
  await send("deleted already", simple, { [TOPIC_A]: [0] });
  await send("partition twice", simple, { [TOPIC_A]: [1, 1] });
  await fetchAll("simple", simple);
  await send("all remaining", simple, { [TOPIC_A]: [0, 1, 2, 3], [TOPIC_B]: [0, 1] });
  await fetchAll("nothing", simple);

  for (const protocolType of ["consumer", "connect"]) {
    const groupId = client.unique(protocolType);
    await commitOffsets(client, groupId, SOME_OFFSETS);
    const one = new ClassicMember(client, `one ${protocolType}`, groupId, {
      protocolType,
      protocols: protocols(["range"], subscription([TOPIC_A], { version: 1 })),
    });
    const both = { [TOPIC_A]: [0], [TOPIC_B]: [1] };
    await one.join(`${protocolType}: join`);
    await send(`${protocolType}, completing: both topics`, groupId, both);
    await one.sync(`${protocolType}: sync`, someAssignments(one));
    await send(`${protocolType}, stable: both topics`, groupId, both);
    await send(`${protocolType}, stable: unknown topic`, groupId, { "groups-none": [0] });
    client.sendUnsaved(JoinGroup, joinRequest(groupId, { protocolType }), {
      as: `late ${protocolType}`,
      version: 0,
    });
    await untilState(client, groupId, "PreparingRebalance", 2);
    await send(`${protocolType}, preparing: both topics`, groupId, { [TOPIC_A]: [1] });
    await fetchAll(protocolType, groupId);
    await one.leave(`${protocolType}: leave`);
  }
  const odd = client.unique("odd");
  await commitOffsets(client, odd, SOME_OFFSETS);
  const member = await joinAndSyncAlone(client, "odd", odd, {
    protocols: protocols(["range"], new Uint8Array([0])),
  });
  await send("invalid subscription metadata", odd, { [TOPIC_A]: [0], [TOPIC_B]: [1] });
  await member.leave("odd leaves");
  await send("invalid subscription metadata, empty", odd, { [TOPIC_A]: [0], [TOPIC_B]: [1] });
}

/** Deleting a topic deletes its committed offsets. */
async function deletedTopics(client: ScenarioClient): Promise<void> {
  const name = await client.topic("gone", 2);
  const ids = await topicIds(client.target);
  const groupId = client.unique("simple");
  await commitOffsets(client, groupId, {
    [name]: [{ partition: 0, offset: 1 }, { partition: 1, offset: 2 }],
    [TOPIC_A]: [{ partition: 0, offset: 3 }],
  });
  await deleteTopics(client.target, [name]);
  const fetch = offsetFetchRequest(9, ids, [{ groupId, topics: null }]);
  await client.until(
    "offsets of a deleted topic are removed",
    OffsetFetch,
    fetch,
    ({ groups: [group] }) => group?.topics.length === 1,
    { version: 9 },
  );
  const named = offsetFetchRequest(9, ids, [{ groupId, topics: { [name]: [0] } }]);
  await client.send("of a deleted topic", OffsetFetch, named, { version: 9 });
  const commit = commitTopics(9, ids, { [name]: [{ partition: 0 }] });
  await client.send("commit to a deleted topic", OffsetCommit, { groupId, topics: commit }, {
    version: 9,
  });
  const alone = client.unique("alone");
  const other = await client.topic("gone-too", 1);
  await commitOffsets(client, alone, { [other]: [{ partition: 0 }] });
  await deleteTopics(client.target, [other]);
  await client.until(
    "the last offsets of a group are removed",
    OffsetFetch,
    offsetFetchRequest(9, ids, [{ groupId: alone, topics: null }]),
    ({ groups: [group] }) => group?.topics.length === 0,
    { version: 9 },
  );
}

export const OFFSET_FETCHES: readonly Scenario[] = [
  { title: "fetches", levels: FETCH_LEVELS, run: fetches },
  { title: "members' fetches", levels: FETCH_LEVELS, run: memberFetches },
  { title: "deletions", levels: LATEST, run: deletions },
  { title: "deleted topics", levels: LATEST, run: deletedTopics },
];
