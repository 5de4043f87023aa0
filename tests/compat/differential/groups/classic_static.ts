/** Static members of a classic group (KIP-345): restart, replacement, fencing and removal. */
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../../../../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../../../../protocol/messages/13_leave_group.ts";
import { SyncGroup } from "../../../../protocol/messages/14_sync_group.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import {
  ClassicMember,
  joinAndSyncAlone,
  joinRequest,
  protocols,
  rebalance,
  someAssignments,
  untilState,
} from "./classic_member.ts";
import { INSTANCE_LEVELS, LATEST } from "./levels.ts";
import { commitTopics, subscription } from "./requests.ts";
import { TOPIC_A, topicIds } from "./setup.ts";

const OTHER_METADATA = subscription(["another-topic"], { version: 0 });

/** Sends every member request with a fenced or unknown id. */
async function testFenced(
  client: ScenarioClient,
  label: string,
  groupId: string,
  member: { memberId: string; groupInstanceId: string; generationId: number },
): Promise<void> {
  const { memberId, groupInstanceId } = member;
  const full = { groupId, ...member };
  await client.sendAllVersions(label, Heartbeat, full, { from: 3 });
  await client.sendAllVersions(label, SyncGroup, (version) => ({
    ...full,
    ...(version < 5 ? {} : { protocolType: "consumer", protocolName: "range" }),
  }), { from: 3 });
  await client.send(label, JoinGroup, joinRequest(groupId, { memberId, groupInstanceId }));
  await client.send(`${label}, no protocols`, JoinGroup, {
    ...joinRequest(groupId, { memberId, groupInstanceId }),
    protocols: [],
  });
  const ids = await topicIds(client.target);
  await client.sendAllVersions(label, OffsetCommit, (version) => ({
    groupId,
    memberId,
    groupInstanceId,
    generationIdOrMemberEpoch: member.generationId,
    topics: commitTopics(version, ids, { [TOPIC_A]: [{ partition: 0 }] }),
  }), { from: 7 });
  await client.sendAllVersions(label, LeaveGroup, {
    groupId,
    members: [{ memberId, groupInstanceId }],
  }, { from: 3 });
}

async function replaced(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const describe = (label: string) => client.send(label, DescribeGroups, { groups: [groupId] });
  const leader = await joinAndSyncAlone(client, "leader", groupId, { groupInstanceId: "a" });
  const follower = new ClassicMember(client, "follower", groupId, { groupInstanceId: "b" });
  await rebalance("two static members", leader, { newMembers: [follower] });
  await describe("describe two static members");

  const { memberId, generationId } = follower;
  const old = { memberId, generationId, groupInstanceId: "b" };
  follower.memberId = "";
  await follower.join("the follower restarts");
  await leader.heartbeat("the leader is unaffected");
  await describe("describe with the follower replaced");
  await testFenced(client, "the old follower", groupId, old);
  await testFenced(client, "unknown member", groupId, { ...old, memberId: "nobody" });
  await testFenced(client, "unknown instance", groupId, { ...old, groupInstanceId: "c" });
  await follower.sync("the follower syncs");
  await follower.heartbeat("follower heartbeat");

  leader.memberId = "";
  await leader.join("the leader restarts");
  await leader.sync("the leader syncs", someAssignments(leader, follower));
  await leader.heartbeat("leader heartbeat");
  await follower.heartbeat("the follower is unaffected");
  await describe("describe with both replaced");

  const rejoin = leader.join("the leader joins with its id");
  await untilState(client, groupId, "PreparingRebalance", 2);
  await follower.heartbeat("the follower must rejoin");
  await follower.join("the follower rejoins");
  await rejoin;
  await describe("final describe");
}

/** A static member restarts with different metadata or protocols. */
async function replacedWithChanges(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId, {
    groupInstanceId: "a",
    protocols: protocols(["range", "sticky"]),
  });
  const two = new ClassicMember(client, "two", groupId, {
    groupInstanceId: "b",
    protocols: protocols(["range", "sticky"]),
  });
  await rebalance("two static members", one, { newMembers: [two] });
  two.memberId = "";
  await two.join("two restarts with different metadata", {
    protocols: protocols(["range", "sticky"], OTHER_METADATA),
  });
  await one.heartbeat("one is unaffected");
  await client.send("describe", DescribeGroups, { groups: [groupId] });
  two.memberId = "";
  await client.send("two restarts with an incompatible protocol", JoinGroup, {
    ...joinRequest(groupId, { groupInstanceId: "b", protocols: protocols(["uniform"]) }),
  }, { as: "two" });
  const changed = two.join("two restarts with fewer protocols", {
    protocols: protocols(["sticky"]),
  });
  await untilState(client, groupId, "PreparingRebalance", 2);
  await one.heartbeat("one must rejoin");
  await one.join("one joins again");
  await changed;
  await client.send("final describe", DescribeGroups, { groups: [groupId] });
}

/** A static member is replaced during a rebalance. */
async function replacedDuringRebalance(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId, { groupInstanceId: "a" });
  const two = new ClassicMember(client, "two", groupId, { groupInstanceId: "b" });
  const waiting = two.join("two joins");
  await untilState(client, groupId, "PreparingRebalance", 2);
  const duplicate = new ClassicMember(client, "twin", groupId, { groupInstanceId: "b" });
  const other = duplicate.join("two's replacement joins while two waits");
  await waiting;
  await one.join("one joins again");
  await other;
  const synced = duplicate.sync("the replacement waits");
  const third = new ClassicMember(client, "third", groupId, { groupInstanceId: "b" });
  const rejoin = third.join("a second replacement joins while completing");
  await synced;
  await untilState(client, groupId, "PreparingRebalance", 2);
  await duplicate.heartbeat("the first replacement is fenced");
  await one.heartbeat("one must rejoin");
  await one.join("one rejoins after the second replacement");
  await rejoin;
  const last = third.sync("the second replacement syncs");
  await one.sync("one syncs", someAssignments(one, third));
  await last;
  await client.send("describe", DescribeGroups, { groups: [groupId] });
}

/** The leader is replaced in the CompletingRebalance state. */
async function leaderReplacedDuringRebalance(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ClassicMember(client, "one", groupId, { groupInstanceId: "a" });
  await one.join("one joins");
  const { memberId, generationId } = one;
  one.memberId = "";
  await one.join("one restarts while completing");
  const old = { memberId, generationId, groupInstanceId: "a" };
  await testFenced(client, "the old leader", groupId, old);
  await one.sync("one syncs", someAssignments(one));
  await one.sync("one syncs with the old generation", {}, { generationId });
  await client.send("describe", DescribeGroups, { groups: [groupId] });
}

/** Removes several members in one request, by valid and invalid member ids and instance ids. */
async function batchLeave(client: ScenarioClient): Promise<void> {
  for (const version of [3, 4, 5]) {
    const groupId = client.unique(`group ${version}`);
    const name = (role: string) => `${role}${version}`;
    const one = await joinAndSyncAlone(client, name("one"), groupId, { groupInstanceId: "a" });
    const two = new ClassicMember(client, name("two"), groupId, { groupInstanceId: "b" });
    const three = new ClassicMember(client, name("three"), groupId);
    const four = new ClassicMember(client, name("four"), groupId);
    await rebalance(`four, ${version}`, one, { newMembers: [two, three, four] });
    const leave = (
      label: string,
      ...members: { memberId: string; groupInstanceId?: string | null; reason?: string }[]
    ) => client.send(label, LeaveGroup, { groupId, members }, { version });
    await leave("no members");
    await leave("only unknown members", { memberId: "nobody" }, {
      memberId: "",
      groupInstanceId: "z",
    }, { memberId: "" });
    await one.heartbeat(`the member is unaffected, ${version}`);
    await leave(
      "unknown, fenced and valid members",
      { memberId: "nobody" },
      { memberId: "nobody", groupInstanceId: "a" },
      { memberId: three.memberId, groupInstanceId: "a" },
      { memberId: three.memberId, groupInstanceId: "z" },
      { memberId: "", groupInstanceId: "b" },
      { memberId: "", groupInstanceId: "b" },
      { memberId: three.memberId },
      { memberId: four.memberId, groupInstanceId: null, reason: "enough" },
    );
    await one.heartbeat(`one must rejoin, ${version}`);
    await one.join(`one joins again, ${version}`);
    await leave("a static member by its member id", { memberId: one.memberId });
    await client.send(`describe, ${version}`, DescribeGroups, { groups: [groupId] });
  }
}

export const CLASSIC_STATIC: readonly Scenario[] = [
  { title: "replaced", levels: INSTANCE_LEVELS, run: replaced },
  { title: "replaced with changes", levels: INSTANCE_LEVELS, run: replacedWithChanges },
  { title: "replaced during rebalance", levels: INSTANCE_LEVELS, run: replacedDuringRebalance },
  {
    title: "leader replaced during rebalance",
    levels: INSTANCE_LEVELS,
    run: leaderReplacedDuringRebalance,
  },
  { title: "batch leave", levels: LATEST, run: batchLeave },
];
