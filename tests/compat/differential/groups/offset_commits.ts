/** OffsetCommit from members and non-members, with valid and invalid generations and partitions. */
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import { DeleteGroups } from "../../../../protocol/messages/42_delete_groups.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { ClassicMember, joinAndSyncAlone, untilState } from "./classic_member.ts";
import { COMMIT_LEVELS, LATEST } from "./levels.ts";
import { boundaryCases, commitTopics, type OffsetDraft, offsetFetchRequest } from "./requests.ts";
import { TOPIC_A, TOPIC_B, topicIds } from "./setup.ts";

/** `offset.metadata.max.bytes` on both brokers, which is Kafka's default. */
const METADATA_MAX = 4096;

type Offsets = Record<string, readonly OffsetDraft[]>;

/** Returns helpers that commit offsets at the scenario's level and fetch the stored offsets. */
async function commitHelpers(client: ScenarioClient) {
  const ids = await topicIds(client.target);
  const version = client.version(OffsetCommit);
  const commit = (label: string, groupId: string, offsets: Offsets, rest: object = {}) =>
    client.send(label, OffsetCommit, {
      groupId,
      topics: commitTopics(version, ids, offsets),
      ...rest,
    });
  const fetchAll = (label: string, groupId: string) => {
    const body = offsetFetchRequest(10, ids, [{ groupId, topics: null }]);
    return client.send(`${label}: stored offsets`, OffsetFetch, body, { version: 10 });
  };
  return { version, commit, fetchAll };
}

async function simpleCommits(client: ScenarioClient): Promise<void> {
  const { version, commit, fetchAll } = await commitHelpers(client);
  const groupId = client.unique("simple");
  await commit("first", groupId, { [TOPIC_A]: [{ partition: 0, offset: 5 }] });
  await client.send("described", DescribeGroups, { groups: [groupId] });
  await fetchAll("first", groupId);
  const partitions: Record<string, OffsetDraft[]> = {
    "several": [0, 1, 2, 3].map((partition) => ({ partition, offset: partition * 10 })),
    "lower": [{ partition: 3, offset: 1 }],
    "unknown partition": [{ partition: 4 }],
    "partition -1": [{ partition: -1 }],
    "valid and invalid": [{ partition: 0, offset: 8 }, { partition: 9 }],
    "partition twice": [{ partition: 0, offset: 8 }, { partition: 0, offset: 9 }],
    "no partitions": [],
    "offset -1": [{ partition: 1, offset: -1 }],
    "offset -2": [{ partition: 1, offset: -2 }],
    "largest offset": [{ partition: 2, offset: Infinity }],
    "null metadata": [{ partition: 0, metadata: null }],
    "metadata": [{ partition: 0, metadata: "some ☃" }],
    "metadata of the largest size": [{ partition: 0, metadata: "m".repeat(METADATA_MAX) }],
    "metadata too large": [{ partition: 0, metadata: "m".repeat(METADATA_MAX + 1) }],
    "metadata too large in bytes": [{ partition: 0, metadata: "ä".repeat(METADATA_MAX - 1) }],
    "one metadata too large": [
      { partition: 1, metadata: "x".repeat(METADATA_MAX + 1) },
      { partition: 2, offset: 77 },
    ],
    ...(version < 6 ? {} : {
      "leader epoch 0": [{ partition: 0, leaderEpoch: 0 }],
      "leader epoch 7": [{ partition: 0, leaderEpoch: 7 }],
      "leader epoch -2": [{ partition: 0, leaderEpoch: -2 }],
    }),
  };
  for (const [label, drafts] of Object.entries(partitions)) {
    await commit(label, groupId, { [TOPIC_A]: drafts });
    await fetchAll(label, groupId);
  }
  const one = [{ partition: 0, offset: 3 }];
  await commit("no topics", groupId, {});
  await commit("two topics", groupId, { [TOPIC_A]: one, [TOPIC_B]: one });
  await commit("unknown topic", groupId, { "groups-none": one });
  await commit("known and unknown topic", groupId, { "groups-none": one, [TOPIC_B]: one });
  await commit("invalid topic name", groupId, { "a b": one });
  await commit("empty topic", groupId, { "": one });
  await commit("unknown partition, unknown topic", groupId, {
    "groups-none": [{ partition: 9 }],
  });
  if (version <= 4) {
    for (const retentionTimeMs of [-1, 0, 1_000_000, -2]) {
      await commit(`retention ${retentionTimeMs}`, client.unique("kept"), { [TOPIC_A]: one }, {
        retentionTimeMs,
      });
    }
  }
  await fetchAll("final state", groupId);
}

/** Commits from non-members, some of which claim to be members. */
async function nonMembers(client: ScenarioClient): Promise<void> {
  const { version, commit, fetchAll } = await commitHelpers(client);
  const one = { [TOPIC_A]: [{ partition: 0, offset: 4 }] };
  const claims: Record<string, object> = {
    "nobody": {},
    "a member": { memberId: "nobody" },
    "a member in generation 0": { memberId: "nobody", generationIdOrMemberEpoch: 0 },
    "a member in generation 1": { memberId: "nobody", generationIdOrMemberEpoch: 1 },
    "generation 0": { generationIdOrMemberEpoch: 0 },
    "generation 1": { generationIdOrMemberEpoch: 1 },
    "generation -2": { generationIdOrMemberEpoch: -2 },
    ...(version < 7 ? {} : {
      "an instance": { groupInstanceId: "i" },
      "an instance in generation 1": { groupInstanceId: "i", generationIdOrMemberEpoch: 1 },
    }),
  };
  const simple = client.unique("simple");
  await commit("create a simple group", simple, one);
  const empty = client.unique("empty");
  const leaver = await joinAndSyncAlone(client, "leaver", empty);
  await leaver.leave("leave");
  const full = client.unique("full");
  await joinAndSyncAlone(client, "member", full);
  for (const [label, claim] of Object.entries(claims)) {
    await commit(`${label}, new group`, client.unique(`new ${label}`), one, claim);
    await commit(`${label}, simple group`, simple, one, claim);
    await commit(`${label}, empty group`, empty, one, claim);
    await commit(`${label}, full group`, full, one, claim);
    await commit(`${label}, new group, unknown topic`, client.unique(`newer ${label}`), {
      "groups-none": [{ partition: 0 }],
    }, claim);
    await commit(`${label}, full group, unknown partition`, full, {
      [TOPIC_A]: [{ partition: 9 }],
    }, claim);
  }
  for (const id of [simple, empty, full]) {
    await fetchAll("non-members", id);
    await client.send("described", DescribeGroups, { groups: [id] });
  }
}

async function members(client: ScenarioClient): Promise<void> {
  const { commit, fetchAll } = await commitHelpers(client);
  const groupId = client.unique("group");
  const one = new ClassicMember(client, "one", groupId);
  const offset = (value: number) => ({ [TOPIC_A]: [{ partition: 0, offset: value }] });
  const commitAs = (label: string, value: number, rest: object = {}) =>
    commit(label, groupId, offset(value), {
      memberId: one.memberId,
      generationIdOrMemberEpoch: one.generationId,
      ...rest,
    });
  await one.join("join");
  await commitAs("while completing", 1);
  await commitAs("while completing, other generation", 2, { generationIdOrMemberEpoch: 5 });
  await commit("without a member while completing", groupId, offset(3));
  await one.sync("sync");
  await commitAs("when stable", 4);
  for (const [name, generation] of boundaryCases(one.generationId, -2, -1)) {
    await commitAs(`generation ${name}`, 5, { generationIdOrMemberEpoch: generation });
  }
  await commitAs("unknown member", 6, { memberId: "nobody" });
  await commitAs("empty member", 7, { memberId: "" });
  await fetchAll("when stable", groupId);
  const two = new ClassicMember(client, "two", groupId);
  const second = two.join("two joins");
  await untilState(client, groupId, "PreparingRebalance", 2);
  await commitAs("while preparing", 8);
  await one.join("one joins again", {});
  await second;
  await commitAs("the next generation, while completing", 9);
  await one.sync("one syncs");
  await commit("member that has not synced", groupId, offset(10), {
    memberId: two.memberId,
    generationIdOrMemberEpoch: two.generationId,
  });
  await fetchAll("after the rebalance", groupId);
  await two.leave("two leaves");
  await one.leave("one leaves");
  await commitAs("after leaving", 11);
  await commit("without a member when empty", groupId, offset(12));
  await fetchAll("when empty", groupId);
}

/** The group with an empty id can have offsets but not members. */
async function namelessGroup(client: ScenarioClient): Promise<void> {
  const { commit, fetchAll } = await commitHelpers(client);
  await client.sendUnsaved(DeleteGroups, { groupsNames: [""] });
  const one = { [TOPIC_A]: [{ partition: 0, offset: 4 }] };
  await commit("without a member", "", one);
  await commit("by a member", "", one, { memberId: "nobody" });
  await commit("in a generation", "", one, { generationIdOrMemberEpoch: 1 });
  await fetchAll("without a member", "");
  await client.send("described", DescribeGroups, { groups: [""] });
  await client.send("deleted", DeleteGroups, { groupsNames: [""] });
  await fetchAll("deleted", "");
}

export const OFFSET_COMMITS: readonly Scenario[] = [
  { title: "simple commits", levels: COMMIT_LEVELS, run: simpleCommits },
  { title: "non-members", levels: COMMIT_LEVELS, run: nonMembers },
  { title: "members' commits", levels: COMMIT_LEVELS, run: members },
  { title: "group without a name", levels: LATEST, run: namelessGroup },
];
