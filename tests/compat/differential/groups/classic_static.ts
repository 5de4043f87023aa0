/** Static members of a classic group (KIP-345): restart, replacement, fencing and removal. */
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../../../../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../../../../protocol/messages/13_leave_group.ts";
import { SyncGroup } from "../../../../protocol/messages/14_sync_group.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import type { Conversation, Peer } from "../conversation.ts";
import {
  ClassicMember,
  joining,
  protocols,
  rebalance,
  settleAlone,
  someAssignments,
  untilState,
} from "./classic_member.ts";
import { INSTANCE_LEVELS, LATEST } from "./levels.ts";
import { committed, subscription } from "./requests.ts";
import { TOPIC_A, topicIds } from "./setup.ts";

const OTHER_METADATA = subscription(["another-topic"], { version: 0 });

/** Sends every member request with a fenced or unknown id. */
async function askFenced(
  peer: Peer,
  label: string,
  groupId: string,
  member: { memberId: string; groupInstanceId: string; generationId: number },
): Promise<void> {
  const { memberId, groupInstanceId } = member;
  const full = { groupId, ...member };
  await peer.every(label, Heartbeat, full, { from: 3 });
  await peer.every(label, SyncGroup, (version) => ({
    ...full,
    ...(version < 5 ? {} : { protocolType: "consumer", protocolName: "range" }),
  }), { from: 3 });
  await peer.ask(label, JoinGroup, joining(groupId, { memberId, groupInstanceId }));
  await peer.ask(`${label}, no protocols`, JoinGroup, {
    ...joining(groupId, { memberId, groupInstanceId }),
    protocols: [],
  });
  const ids = await topicIds(peer.target);
  await peer.every(label, OffsetCommit, (version) => ({
    groupId,
    memberId,
    groupInstanceId,
    generationIdOrMemberEpoch: member.generationId,
    topics: committed(version, ids, { [TOPIC_A]: [{ partition: 0 }] }),
  }), { from: 7 });
  await peer.every(label, LeaveGroup, {
    groupId,
    members: [{ memberId, groupInstanceId }],
  }, { from: 3 });
}

async function replaced(peer: Peer): Promise<void> {
  const groupId = peer.own("group");
  const describe = (label: string) => peer.ask(label, DescribeGroups, { groups: [groupId] });
  const leader = await settleAlone(peer, "leader", groupId, { groupInstanceId: "a" });
  const follower = new ClassicMember(peer, "follower", groupId, { groupInstanceId: "b" });
  await rebalance("two static members", leader, { come: [follower] });
  await describe("describe two static members");

  const { memberId, generationId } = follower;
  const old = { memberId, generationId, groupInstanceId: "b" };
  follower.memberId = "";
  await follower.join("the follower restarts");
  await leader.heartbeat("the leader is unaffected");
  await describe("describe with the follower replaced");
  await askFenced(peer, "the old follower", groupId, old);
  await askFenced(peer, "unknown member", groupId, { ...old, memberId: "nobody" });
  await askFenced(peer, "unknown instance", groupId, { ...old, groupInstanceId: "c" });
  await follower.sync("the follower syncs");
  await follower.heartbeat("follower heartbeat");

  leader.memberId = "";
  await leader.join("the leader restarts");
  await leader.sync("the leader syncs", someAssignments(leader, follower));
  await leader.heartbeat("leader heartbeat");
  await follower.heartbeat("the follower is unaffected");
  await describe("describe with both replaced");

  const back = leader.join("the leader joins with its id");
  await untilState(peer, groupId, "PreparingRebalance", 2);
  await follower.heartbeat("the follower must rejoin");
  await follower.join("the follower rejoins");
  await back;
  await describe("final describe");
}

/** A static member restarts with different metadata or protocols. */
async function replacedOtherwise(peer: Peer): Promise<void> {
  const groupId = peer.own("group");
  const one = await settleAlone(peer, "one", groupId, {
    groupInstanceId: "a",
    protocols: protocols(["range", "sticky"]),
  });
  const two = new ClassicMember(peer, "two", groupId, {
    groupInstanceId: "b",
    protocols: protocols(["range", "sticky"]),
  });
  await rebalance("two static members", one, { come: [two] });
  two.memberId = "";
  await two.join("two restarts with different metadata", {
    protocols: protocols(["range", "sticky"], OTHER_METADATA),
  });
  await one.heartbeat("one is unaffected");
  await peer.ask("describe", DescribeGroups, { groups: [groupId] });
  two.memberId = "";
  await peer.ask("two restarts with an incompatible protocol", JoinGroup, {
    ...joining(groupId, { groupInstanceId: "b", protocols: protocols(["uniform"]) }),
  }, { as: "two" });
  const changed = two.join("two restarts with fewer protocols", {
    protocols: protocols(["sticky"]),
  });
  await untilState(peer, groupId, "PreparingRebalance", 2);
  await one.heartbeat("one must rejoin");
  await one.join("one joins again");
  await changed;
  await peer.ask("final describe", DescribeGroups, { groups: [groupId] });
}

/** A static member is replaced during a rebalance. */
async function replacedMidway(peer: Peer): Promise<void> {
  const groupId = peer.own("group");
  const one = await settleAlone(peer, "one", groupId, { groupInstanceId: "a" });
  const two = new ClassicMember(peer, "two", groupId, { groupInstanceId: "b" });
  const waiting = two.join("two joins");
  await untilState(peer, groupId, "PreparingRebalance", 2);
  const twin = new ClassicMember(peer, "twin", groupId, { groupInstanceId: "b" });
  const other = twin.join("two's replacement joins while two waits");
  await waiting;
  await one.join("one joins again");
  await other;
  const synced = twin.sync("the replacement waits");
  const third = new ClassicMember(peer, "third", groupId, { groupInstanceId: "b" });
  const back = third.join("a second replacement joins while completing");
  await synced;
  await untilState(peer, groupId, "PreparingRebalance", 2);
  await twin.heartbeat("the first replacement is fenced");
  await one.heartbeat("one must rejoin");
  await one.join("one rejoins after the second replacement");
  await back;
  const last = third.sync("the second replacement syncs");
  await one.sync("one syncs", someAssignments(one, third));
  await last;
  await peer.ask("describe", DescribeGroups, { groups: [groupId] });
}

/** The leader is replaced in the CompletingRebalance state. */
async function leaderReplacedMidway(peer: Peer): Promise<void> {
  const groupId = peer.own("group");
  const one = new ClassicMember(peer, "one", groupId, { groupInstanceId: "a" });
  await one.join("one joins");
  const { memberId, generationId } = one;
  one.memberId = "";
  await one.join("one restarts while completing");
  const old = { memberId, generationId, groupInstanceId: "a" };
  await askFenced(peer, "the old leader", groupId, old);
  await one.sync("one syncs", someAssignments(one));
  await one.sync("one syncs with the old generation", {}, { generationId });
  await peer.ask("describe", DescribeGroups, { groups: [groupId] });
}

/** Removes several members in one request, by valid and invalid member ids and instance ids. */
async function leavingTogether(peer: Peer): Promise<void> {
  for (const version of [3, 4, 5]) {
    const groupId = peer.own(`group ${version}`);
    const name = (role: string) => `${role}${version}`;
    const one = await settleAlone(peer, name("one"), groupId, { groupInstanceId: "a" });
    const two = new ClassicMember(peer, name("two"), groupId, { groupInstanceId: "b" });
    const three = new ClassicMember(peer, name("three"), groupId);
    const four = new ClassicMember(peer, name("four"), groupId);
    await rebalance(`four, ${version}`, one, { come: [two, three, four] });
    const leave = (
      label: string,
      ...members: { memberId: string; groupInstanceId?: string | null; reason?: string }[]
    ) => peer.ask(label, LeaveGroup, { groupId, members }, { version });
    await leave("nobody");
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
    await peer.ask(`describe, ${version}`, DescribeGroups, { groups: [groupId] });
  }
}

export const CLASSIC_STATIC: readonly Conversation[] = [
  { title: "replaced", levels: INSTANCE_LEVELS, talk: replaced },
  { title: "replaced with changes", levels: INSTANCE_LEVELS, talk: replacedOtherwise },
  { title: "replaced during rebalance", levels: INSTANCE_LEVELS, talk: replacedMidway },
  {
    title: "leader replaced during rebalance",
    levels: INSTANCE_LEVELS,
    talk: leaderReplacedMidway,
  },
  { title: "batch leave", levels: LATEST, talk: leavingTogether },
];
