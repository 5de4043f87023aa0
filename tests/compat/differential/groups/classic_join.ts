/** Joining a classic group: the first member's lifecycle, and every reason to reject a join. */
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../../../../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../../../../protocol/messages/13_leave_group.ts";
import { SyncGroup } from "../../../../protocol/messages/14_sync_group.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../../../protocol/messages/16_list_groups.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import {
  ClassicMember,
  joinAndSyncAlone,
  joinRequest,
  leaveRequest,
  protocols,
  rebalance,
  someAssignments,
} from "./classic_member.ts";
import { ALL_LEVELS, MEMBER_ID_LEVELS } from "./levels.ts";
import { GROUP_SIZE_MAX, SESSION_MS_MAX, SESSION_MS_MIN } from "./node_configs.ts";

async function oneMember(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ClassicMember(client, "one", groupId);
  const describe = (label: string) => client.send(label, DescribeGroups, { groups: [groupId] });
  const list = (label: string) => client.send(label, ListGroups, {});
  await describe("describe before");
  await one.join("join");
  await describe("describe while completing");
  await list("list while completing");
  await one.heartbeat("heartbeat while completing");
  await one.join("join again while completing");
  await one.sync("sync", someAssignments(one));
  await describe("describe when stable");
  await list("list when stable");
  await one.heartbeat("heartbeat when stable");
  await one.sync("sync again", someAssignments(one));
  await one.sync("sync again with another assignment", { [one.memberId]: new Uint8Array([9, 9]) });
  await one.sync("sync again with nothing");
  await one.join("join again when stable");
  await describe("describe while completing again");
  await one.sync("sync the second generation");
  await describe("describe with an empty assignment");
  await one.leave("leave");
  await describe("describe when empty");
  await list("list when empty");
  await one.leave("leave twice");
  await one.heartbeat("heartbeat after leaving");
  await one.sync("sync after leaving");
  await one.join("join with the old id");
  const successor = new ClassicMember(client, "heir", groupId);
  await successor.join("a new member joins the empty group");
  await successor.sync("the new member syncs", someAssignments(successor));
  await describe("final describe");
}

async function timeouts(client: ScenarioClient): Promise<void> {
  for (const sessionTimeoutMs of [-1, 0, SESSION_MS_MIN - 1, SESSION_MS_MAX + 1, 2_147_483_647]) {
    const groupId = client.unique(`session ${sessionTimeoutMs}`);
    const body = joinRequest(groupId, { sessionTimeoutMs });
    await client.send(`session timeout ${sessionTimeoutMs}`, JoinGroup, body);
    await client.send(`described, ${sessionTimeoutMs}`, DescribeGroups, { groups: [groupId] });
  }
  for (const sessionTimeoutMs of [SESSION_MS_MIN, SESSION_MS_MAX]) {
    const groupId = client.unique(`session ${sessionTimeoutMs}`);
    const body = joinRequest(groupId, { sessionTimeoutMs });
    await client.send(`session timeout ${sessionTimeoutMs}`, JoinGroup, body);
  }
  for (const rebalanceTimeoutMs of [-1, 0, 1, 2_147_483_647]) {
    const groupId = client.unique(`rebalance ${rebalanceTimeoutMs}`);
    await client.send(
      `rebalance timeout ${rebalanceTimeoutMs}`,
      JoinGroup,
      joinRequest(groupId, { rebalanceTimeoutMs }),
    );
  }
}

async function rejectedJoins(client: ScenarioClient): Promise<void> {
  const send = (label: string, rest: Parameters<typeof joinRequest>[1]) =>
    client.send(label, JoinGroup, joinRequest(client.unique(label), rest));
  await client.send("empty group id", JoinGroup, joinRequest(""));
  await client.send(
    "empty group id and bad timeout",
    JoinGroup,
    joinRequest("", { sessionTimeoutMs: 1 }),
  );
  await send("empty group id with a member", { groupId: "", memberId: "x" });
  await send("no protocols", { protocols: [] });
  await send("no protocol type", { protocolType: "" });
  await send("neither protocols nor type", { protocolType: "", protocols: [] });
  await send("empty metadata", { protocols: [{ name: "range", metadata: new Uint8Array() }] });
  await send("empty protocol name", { protocols: protocols([""]) });
  await send("another type", { protocolType: "connect", protocols: protocols(["sessioned"]) });
  await send("unknown member", { memberId: "nobody" });
  await send("unknown member, no protocols", { memberId: "nobody", protocols: [] });
  if (client.level >= 8) {
    for (const reason of ["", "because", "r".repeat(300)]) {
      await send(`reason of ${reason.length}`, { reason });
    }
  }
  if (client.level < 5) return;
  for (const groupInstanceId of ["", ".", "..", "a b", "i".repeat(249), "i".repeat(250), "ä"]) {
    await send(`instance ${groupInstanceId.slice(0, 4)} of ${groupInstanceId.length}`, {
      groupInstanceId,
    });
  }
  await send("unknown member with instance", { memberId: "nobody", groupInstanceId: "i" });
}

/** Joins that are incompatible with an existing group. */
async function incompatible(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId, {
    protocols: protocols(["range", "sticky"]),
  });
  const send = (label: string, rest: Parameters<typeof joinRequest>[1]) =>
    client.send(label, JoinGroup, joinRequest(groupId, rest), { as: "misfit" });
  await send("another type", { protocolType: "connect" });
  await send("empty type", { protocolType: "" });
  await send("type in capitals", { protocolType: "Consumer" });
  await send("another protocol", { protocols: protocols(["uniform"]) });
  await send("no protocols", { protocols: [] });
  await send("unknown member", { memberId: "nobody" });
  await send("unknown member of another type", { memberId: "nobody", protocolType: "x" });
  await one.join("the member with another protocol", { protocols: protocols(["uniform"]) });
  await one.join("the member with another type", { protocolType: "connect" });
  await one.heartbeat("the member is unaffected");
  await one.leave("leave");
  const other = new ClassicMember(client, "other", groupId, {
    protocolType: "connect",
    protocols: protocols(["sessioned"]),
  });
  await other.join("another type joins the empty group");
  await other.sync("it syncs", someAssignments(other));
  await client.send("describe", DescribeGroups, { groups: [groupId] });
  await client.send("list", ListGroups, {});
}

/** A pending member has received its id but has not yet joined with it. */
async function pendingMembers(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const describe = (label: string) => client.send(label, DescribeGroups, { groups: [groupId] });
  const idOf = async (label: string, as: string) =>
    (await client.send(label, JoinGroup, joinRequest(groupId), { as })).memberId;
  const memberId = await idOf("first id", "one");
  await idOf("second id", "two");
  await describe("describe with pending members");
  await client.send("list", ListGroups, {});
  await client.send("heartbeat", Heartbeat, { groupId, memberId, generationId: 0 });
  await client.send("heartbeat, generation -1", Heartbeat, { groupId, memberId, generationId: -1 });
  const protocol = client.level < 5 ? {} : { protocolType: "consumer", protocolName: "range" };
  await client.send("sync", SyncGroup, { groupId, memberId, generationId: 0, ...protocol });
  await client.send(
    "incompatible join",
    JoinGroup,
    joinRequest(groupId, { memberId, protocols: [] }),
  );
  if (client.level >= 5) {
    const withInstance = joinRequest(groupId, { memberId, groupInstanceId: "i" });
    await client.send("join with an instance id", JoinGroup, withInstance);
  }
  await client.send("join", JoinGroup, joinRequest(groupId, { memberId }), { as: "one" });
  await describe("describe once joined");
  const third = await idOf("third id", "three");
  const version = client.version(LeaveGroup);
  await client.send("leave, pending", LeaveGroup, leaveRequest(version, groupId, third));
  await client.send("leave, pending, twice", LeaveGroup, leaveRequest(version, groupId, third));
  await client.send("join after leave", JoinGroup, joinRequest(groupId, { memberId: third }));
}

/** Fills a group to its maximum size, then tries to add one more member. */
async function fullGroup(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId);
  const others = Array.from(
    { length: GROUP_SIZE_MAX - 1 },
    (_, i) => new ClassicMember(client, `other ${i}`, groupId),
  );
  await rebalance("fill", one, { newMembers: others });
  const late = new ClassicMember(client, "late", groupId);
  await client.send("one too many", JoinGroup, joinRequest(groupId), { as: "late" });
  await client.send("unknown member", JoinGroup, joinRequest(groupId, { memberId: "nobody" }));
  await others[0].join("a member joins again");
  await others[1].leave("a member leaves");
  await rebalance("join after a member left", one, {
    existing: [others[0], others[2]],
    newMembers: [late],
  });
  await client.send("describe", DescribeGroups, { groups: [groupId] });
}

export const CLASSIC_JOIN: readonly Scenario[] = [
  { title: "one member", levels: ALL_LEVELS, run: oneMember },
  { title: "timeouts", levels: ALL_LEVELS, run: timeouts },
  { title: "rejected joins", levels: ALL_LEVELS, run: rejectedJoins },
  { title: "incompatible members", levels: ALL_LEVELS, run: incompatible },
  { title: "pending members", levels: MEMBER_ID_LEVELS, run: pendingMembers },
  { title: "full group", levels: [2, 4, 9], run: fullGroup },
];
