/** Consumer group offsets: commits and fetches are validated against the member epoch. */
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { DeleteGroups } from "../../../../protocol/messages/42_delete_groups.ts";
import { OffsetDelete } from "../../../../protocol/messages/47_offset_delete.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { ConsumerMember, describe, heartbeatUntilStable } from "./consumer_member.ts";
import { COMMIT_LEVELS, FETCH_LEVELS, LATEST } from "./levels.ts";
import { boundaryCases, commitTopics, type FetchDraft, offsetFetchRequest } from "./requests.ts";
import { TOPIC_A, TOPIC_B, topicIds } from "./setup.ts";

/** Heartbeats use the latest version, whichever version of the offset APIs is under test. */
const LATEST_HEARTBEAT = { version: 1 };

async function commits(client: ScenarioClient): Promise<void> {
  const ids = await topicIds(client.target);
  const version = client.version(OffsetCommit);
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId);
  const commit = (label: string, rest: object, topic = TOPIC_A, partition = 0) =>
    client.send(label, OffsetCommit, {
      groupId,
      memberId: one.memberId,
      generationIdOrMemberEpoch: one.memberEpoch,
      topics: commitTopics(version, ids, { [topic]: [{ partition, offset: 7 }] }),
      ...rest,
    });
  await one.join("join", LATEST_HEARTBEAT);
  const { memberEpoch } = one;
  await commit("current epoch", {});
  await commit("unassigned topic", {}, TOPIC_B, 1);
  await commit("an unknown topic", {}, "groups-none");
  for (const [name, epoch] of boundaryCases(memberEpoch, -2, -1, 0, 99)) {
    const generationIdOrMemberEpoch = epoch;
    await commit(`epoch ${name}`, { generationIdOrMemberEpoch });
    await commit(`unknown member, epoch ${name}`, {
      memberId: "nobody",
      generationIdOrMemberEpoch,
    });
    await commit(`empty member, epoch ${name}`, {
      memberId: "",
      generationIdOrMemberEpoch,
    });
  }
  if (version >= 7) await commit("with an instance id", { groupInstanceId: "i" });
  // The member keeps its partitions, but its epoch is bumped.
  const subscribedTopicNames = [TOPIC_A, TOPIC_B];
  await one.heartbeat("subscribe to another topic", { subscribedTopicNames, ...LATEST_HEARTBEAT });
  await commit("in the next epoch", {});
  await commit("previous epoch, partition assigned earlier", {
    generationIdOrMemberEpoch: memberEpoch,
  });
  const before = { generationIdOrMemberEpoch: memberEpoch };
  await commit("previous epoch, partition assigned later", before, TOPIC_B, 0);
  await commit("epoch before the first assignment", { generationIdOrMemberEpoch: 1 });
  await one.heartbeat("leave", { memberEpoch: -1, ...LATEST_HEARTBEAT });
  await commit("after leaving", {});
  await commit("without a member id when empty", { memberId: "", generationIdOrMemberEpoch: -1 });
  await commit("unknown member when empty", { memberId: "x", generationIdOrMemberEpoch: -1 });
  await client.send(
    "stored offsets",
    OffsetFetch,
    offsetFetchRequest(10, ids, [{ groupId, topics: null }]),
    {
      version: 10,
    },
  );
}

async function fetches(client: ScenarioClient): Promise<void> {
  const ids = await topicIds(client.target);
  const version = client.version(OffsetFetch);
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId);
  await one.join("join", LATEST_HEARTBEAT);
  await client.sendUnsaved(OffsetCommit, {
    groupId,
    memberId: one.memberId,
    generationIdOrMemberEpoch: one.memberEpoch,
    topics: commitTopics(9, ids, { [TOPIC_A]: [{ partition: 0, offset: 7 }] }),
  }, { version: 9 });
  const fetch = (label: string, rest: Partial<FetchDraft> = {}, requireStable?: boolean) =>
    client.send(
      label,
      OffsetFetch,
      offsetFetchRequest(
        version,
        ids,
        [{ groupId, topics: { [TOPIC_A]: [0, 1] }, ...rest }],
        requireStable,
      ),
    );
  await fetch("without a member");
  if (version >= 2) await fetch("everything", { topics: null });
  if (version >= 7) await fetch("require stable", {}, true);
  if (version >= 9) {
    const { memberId } = one;
    for (const [name, memberEpoch] of boundaryCases(one.memberEpoch, -1, 0)) {
      await fetch(`member, epoch ${name}`, { memberId, memberEpoch });
      await fetch(`member, epoch ${name}, all`, { memberId, memberEpoch, topics: null });
      await fetch(`unknown member, epoch ${name}`, { memberId: "nobody", memberEpoch });
      await fetch(`empty member, epoch ${name}`, { memberId: "", memberEpoch });
      await fetch(`no member, epoch ${name}`, { memberId: null, memberEpoch });
      await fetch(`unknown topic, epoch ${name}`, {
        memberId,
        memberEpoch,
        topics: { "groups-none": [0] },
      });
    }
  }
  await one.heartbeat("leave", { memberEpoch: -1, ...LATEST_HEARTBEAT });
  await fetch("when empty");
  if (version >= 9) await fetch("as a former member", { memberId: "one", memberEpoch: 2 });
}

async function deletions(client: ScenarioClient): Promise<void> {
  const ids = await topicIds(client.target);
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId);
  const two = new ConsumerMember(client, "two", groupId);
  const remove = (label: string, ...names: string[]) =>
    client.send(label, OffsetDelete, {
      groupId,
      topics: names.map((name) => ({ name, partitions: [{ partitionIndex: 0 }] })),
    });
  const fetchAll = (label: string) =>
    client.send(
      `${label}: remaining offsets`,
      OffsetFetch,
      offsetFetchRequest(10, ids, [{ groupId, topics: null }]),
      {
        version: 10,
      },
    );
  await one.join("join");
  await client.sendUnsaved(OffsetCommit, {
    groupId,
    memberId: one.memberId,
    generationIdOrMemberEpoch: one.memberEpoch,
    topics: commitTopics(10, ids, { [TOPIC_A]: [{ partition: 0 }], [TOPIC_B]: [{ partition: 0 }] }),
  });
  await remove("subscribed and others", TOPIC_A, TOPIC_B, "groups-none");
  await fetchAll("subscribed and others");
  await client.send("delete a stable group", DeleteGroups, { groupsNames: [groupId] });
  await two.join("two joins");
  await client.send("delete a reconciling group", DeleteGroups, { groupsNames: [groupId] });
  await heartbeatUntilStable([one, two]);
  await one.leave("one leaves");
  await two.leave("two leaves");
  await remove("when empty", TOPIC_A);
  await fetchAll("when empty");
  await client.send("delete an empty group", DeleteGroups, { groupsNames: [groupId] });
  await client.send("delete it again", DeleteGroups, { groupsNames: [groupId] });
  await describe(client, "describe when deleted", groupId);
  await one.heartbeat("heartbeat when deleted", { memberEpoch: 3 });
  await fetchAll("when deleted");
  await one.join("join a group that was deleted");
}

export const CONSUMER_OFFSETS: readonly Scenario[] = [
  { title: "consumers' commits", levels: COMMIT_LEVELS, run: commits },
  { title: "consumers' fetches", levels: FETCH_LEVELS, run: fetches },
  { title: "consumers' deletions", levels: LATEST, run: deletions },
];
