/**
 * Classic group rebalances with several members: which requests wait, and which members must
 * rejoin.
 */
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
  leaveRequest,
  protocols,
  rebalance,
  someAssignments,
  untilState,
} from "./classic_member.ts";
import { ALL_LEVELS, SOME_LEVELS } from "./levels.ts";
import { boundaryCases, subscription } from "./requests.ts";

const OTHER_METADATA = subscription(["another-topic"], { version: 0 });

async function twoMembers(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const describe = (label: string) => client.send(label, DescribeGroups, { groups: [groupId] });
  const one = await joinAndSyncAlone(client, "one", groupId);
  const two = new ClassicMember(client, "two", groupId);
  const second = two.join("two joins");
  await untilState(client, groupId, "PreparingRebalance", 2);
  await one.heartbeat("one must rejoin");
  await one.sync("one syncs while preparing", someAssignments(one));
  await one.join("one joins again");
  await second;
  await describe("describe while completing");
  await one.heartbeat("one's heartbeat while completing");
  await two.heartbeat("two's heartbeat while completing");
  const synced = two.sync("two syncs and waits");
  await one.sync("one syncs", someAssignments(one, two));
  await synced;
  await describe("describe with two");
  await two.join("two joins again with the same metadata");
  await two.sync("two syncs again");
  await one.heartbeat("one is unaffected");

  const changed = two.join("two joins again with other metadata", {
    protocols: protocols(["range"], OTHER_METADATA),
  });
  await untilState(client, groupId, "PreparingRebalance", 2);
  await one.heartbeat("one must rejoin after two's metadata changed");
  await one.join("one rejoins after two's change");
  await changed;
  const waiting = two.sync("two waits for assignments that never arrive");
  await one.join("one joins again while completing, unchanged");
  const again = one.join("one joins again while completing, changed", {
    protocols: protocols(["range"], OTHER_METADATA),
  });
  await waiting;
  await two.heartbeat("two must rejoin");
  await two.join("two joins after that");
  await again;
  await one.sync("one syncs without assignments");
  await two.sync("two syncs late");
  await describe("describe without assignments");

  const leaderRejoin = one.join("the leader joins again, unchanged");
  await untilState(client, groupId, "PreparingRebalance", 2);
  await two.heartbeat("two must rejoin after the leader rejoined");
  await two.leave("two leaves instead");
  await leaderRejoin;
  await one.sync("one syncs alone again", someAssignments(one));
  await describe("final describe");
}

async function rejectedSyncs(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId);
  const protocol = client.level < 5 ? {} : { protocolType: "consumer", protocolName: "range" };
  const send = (label: string, rest: object) =>
    client.send(label, SyncGroup, {
      groupId,
      generationId: one.generationId,
      memberId: one.memberId,
      ...protocol,
      ...rest,
    });
  for (const state of ["stable", "completing"]) {
    await send(`${state}: empty group id`, { groupId: "" });
    await send(`${state}: unknown group`, { groupId: client.unique("none") });
    await send(`${state}: empty member id`, { memberId: "" });
    await send(`${state}: unknown member`, { memberId: "nobody" });
    for (const [name, generationId] of boundaryCases(one.generationId, -1, 99).slice(1)) {
      await send(`${state}: generation ${name}`, { generationId });
      await send(`${state}: unknown member, generation ${name}`, {
        memberId: "nobody",
        generationId,
      });
    }
    if (client.level >= 3) await send(`${state}: unknown instance`, { groupInstanceId: "i" });
    if (client.level >= 5) {
      await send(`${state}: another type`, { protocolType: "connect" });
      await send(`${state}: another name`, { protocolName: "uniform" });
      await send(`${state}: no type`, { protocolType: null });
      await send(`${state}: no name`, { protocolName: null });
      await send(`${state}: neither`, { protocolType: null, protocolName: null });
      await send(`${state}: empty type and name`, { protocolType: "", protocolName: "" });
      await send(`${state}: another type, unknown member`, {
        protocolType: "x",
        memberId: "nobody",
      });
    }
    await one.heartbeat(`${state}: the member is unaffected`);
    if (state === "stable") await one.join("start a rebalance");
  }
  await send("assignments for unknown members", {
    assignments: [
      { memberId: "nobody", assignment: new Uint8Array([1]) },
      { memberId: one.memberId, assignment: new Uint8Array([2]) },
      { memberId: one.memberId, assignment: new Uint8Array([3]) },
    ],
  });
}

async function rejectedHeartbeats(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId);
  const cases: [string, object][] = [
    ["empty group id", { groupId: "" }],
    ["unknown group", { groupId: client.unique("none") }],
    ["empty member id", { memberId: "" }],
    ["unknown member", { memberId: "nobody" }],
    ["unknown member, other generation", { memberId: "nobody", generationId: 9 }],
    ["generation -1", { generationId: -1 }],
    ["generation before", { generationId: one.generationId - 1 }],
    ["generation after", { generationId: one.generationId + 1 }],
  ];
  for (const [label, rest] of cases) await one.heartbeat(label, rest);
  if (client.level >= 3) await one.heartbeat("unknown instance", { groupInstanceId: "i" });
  await one.leave("leave");
  for (const [label, rest] of cases) await one.heartbeat(`empty: ${label}`, rest);
}

async function rejectedLeaves(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId);
  const version = client.version(LeaveGroup);
  const send = (label: string, group: string, memberId: string) =>
    client.send(label, LeaveGroup, leaveRequest(version, group, memberId));
  await send("empty group id", "", one.memberId);
  await send("unknown group", client.unique("none"), one.memberId);
  await send("empty member id", groupId, "");
  await send("unknown member", groupId, "nobody");
  if (version >= 3) {
    await client.send("no members", LeaveGroup, { groupId, members: [] });
    await client.send("unknown group, no members", LeaveGroup, {
      groupId: client.unique("none"),
      members: [],
    });
    const { memberId } = one;
    const instance = { memberId, groupInstanceId: "i" };
    await client.send("unknown instance", LeaveGroup, { groupId, members: [instance] });
    await one.heartbeat("still a member");
    const twice = [{ memberId }, { memberId: "nobody" }, { memberId }];
    await client.send("duplicate and unknown members", LeaveGroup, { groupId, members: twice });
  }
  await client.send("describe", DescribeGroups, { groups: [groupId] });
}

/**
 * Members leave while others are waiting for them, and one leaves while its own join is pending.
 */
async function leaveDuringRebalance(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId);
  const two = new ClassicMember(client, "two", groupId);
  const three = new ClassicMember(client, "three", groupId);
  await rebalance("three members", one, { newMembers: [two, three] });
  await three.leave("three leaves a stable group");
  await untilState(client, groupId, "PreparingRebalance", 2);
  const waiting = one.join("one waits");
  await two.heartbeat("two must rejoin");
  await two.leave("two leaves while one waits");
  await waiting;
  await one.sync("one syncs", someAssignments(one));

  const guest = new ClassicMember(client, "guest", groupId);
  const joined = guest.join("a guest joins");
  await untilState(client, groupId, "PreparingRebalance", 2);
  if (client.level >= 4) {
    const version = client.version(LeaveGroup);
    const body = leaveRequest(version, groupId, guest.memberId);
    await client.send("the guest leaves while it waits", LeaveGroup, body);
    await joined;
    await one.join("one joins again, alone");
  } else {
    await one.join("one joins again, with the guest");
    await joined;
    await guest.leave("the guest leaves while completing");
    await one.join("one joins after the guest");
  }
  await client.send("describe", DescribeGroups, { groups: [groupId] });
}

/** A new member joins before the existing members have synced. */
async function joinDuringRebalance(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ClassicMember(client, "one", groupId);
  await one.join("one joins");
  const two = new ClassicMember(client, "two", groupId);
  const second = two.join("two joins while completing");
  await untilState(client, groupId, "PreparingRebalance", 2);
  await one.sync("one's sync comes too late", someAssignments(one));
  await one.heartbeat("one must rejoin");
  await one.join("one joins again");
  await second;
  const synced = two.sync("two waits");
  const three = new ClassicMember(client, "three", groupId);
  const third = three.join("three joins while two waits");
  await synced;
  await untilState(client, groupId, "PreparingRebalance", 3);
  const joins = [one, two].map((member) =>
    member.join(`${member.name} rejoins after three joined`)
  );
  await Promise.all([...joins, third]);
  const syncs = [two, three].map((member) => member.sync(`${member.name} syncs`));
  syncs.push(one.sync("one syncs for all", someAssignments(one, two, three)));
  await Promise.all(syncs);
  await client.send("describe", DescribeGroups, { groups: [groupId] });
}

/**
 * The coordinator selects the protocol that most members prefer among those that all members
 * support.
 */
async function votes(client: ScenarioClient): Promise<void> {
  const ballots: Record<string, string[][]> = {
    "all alike": [["a", "b"], ["a", "b"]],
    "one in common": [["a", "b"], ["c", "b"]],
    "nothing preferred in common": [["a", "b", "c"], ["c", "b"], ["b", "c"]],
    "the majority": [["a", "b"], ["b", "a"], ["b", "a"]],
    "last choice of all": [["a", "c"], ["b", "c"]],
  };
  for (const [label, [first, ...others]] of Object.entries(ballots)) {
    const groupId = client.unique(label);
    const defaults = (names: readonly string[]) => ({ protocols: protocols(names) });
    const one = await joinAndSyncAlone(client, `${label} one`, groupId, defaults(first));
    const newMembers = others.map((names, i) =>
      new ClassicMember(client, `${label} other ${i}`, groupId, defaults(names))
    );
    const joins: Promise<void>[] = [];
    for (const [i, member] of newMembers.entries()) {
      joins.push(member.join(`${label}: ${i} joins`));
      await untilState(client, groupId, "PreparingRebalance", i + 2);
    }
    await one.join(`${label}: one joins again`);
    await Promise.all(joins);
    const incompatibleJoin = joinRequest(groupId, { protocols: protocols(["d"]) });
    await client.send(`${label}: incompatible member`, JoinGroup, incompatibleJoin);
  }
}

/** Cooperative consumers report their owned partitions in their subscription metadata (KIP-429). */
async function cooperative(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const owning = (partitions: number[], generationId = 1) => ({
    protocols: protocols(
      ["cooperative-sticky"],
      subscription(["t"], {
        ownedPartitions: partitions.length === 0 ? [] : [{ topic: "t", partitions }],
        generationId,
        rackId: "r",
      }),
    ),
  });
  const one = await joinAndSyncAlone(client, "one", groupId, owning([]));
  const two = new ClassicMember(client, "two", groupId, owning([]));
  const second = two.join("two joins");
  await untilState(client, groupId, "PreparingRebalance", 2);
  await one.join("one rejoins with its owned partitions", owning([0, 1, 2, 3]));
  await second;
  const named = client.level < 5 ? {} : { protocolName: "cooperative-sticky" };
  const synced = two.sync("two syncs", {}, named);
  await one.sync("one syncs", someAssignments(one, two), named);
  await synced;
  const revoked = one.join("one rejoins with fewer partitions", owning([0, 1], 2));
  await untilState(client, groupId, "PreparingRebalance", 2);
  await two.heartbeat("two must rejoin");
  await two.join("two rejoins unchanged");
  await revoked;
  await client.send("describe", DescribeGroups, { groups: [groupId] });
  await client.send("heartbeat", Heartbeat, {
    groupId,
    memberId: two.memberId,
    generationId: two.generationId,
  });
}

export const CLASSIC_REBALANCES: readonly Scenario[] = [
  { title: "two members", levels: ALL_LEVELS, run: twoMembers },
  { title: "rejected syncs", levels: [0, 1, 2, 3, 4, 5], run: rejectedSyncs },
  { title: "rejected heartbeats", levels: [0, 1, 2, 3, 4], run: rejectedHeartbeats },
  { title: "rejected leaves", levels: [0, 1, 2, 3, 4, 5], run: rejectedLeaves },
  { title: "leave during rebalance", levels: ALL_LEVELS, run: leaveDuringRebalance },
  { title: "join during rebalance", levels: SOME_LEVELS, run: joinDuringRebalance },
  { title: "votes", levels: SOME_LEVELS, run: votes },
  { title: "cooperative", levels: SOME_LEVELS, run: cooperative },
];
