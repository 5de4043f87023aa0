/** Members that stop responding. These scenarios wait for timeouts concurrently. */
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { ConsumerGroupDescribe } from "../../../../protocol/messages/69_consumer_group_describe.ts";
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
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
import { ConsumerMember, describe, heartbeatUntilStable } from "./consumer_member.ts";
import { configure, untilInterval } from "./group_configs.ts";
import { CONSUMER_LEVELS, LATEST, SOME_LEVELS } from "./levels.ts";
import { SESSION_MS_MIN } from "./node_configs.ts";
import { subscription } from "./requests.ts";
import { TOPIC_A } from "./setup.ts";

const SHORT_SESSION = { sessionTimeoutMs: SESSION_MS_MIN };
const SHORT_REBALANCE = { rebalanceTimeoutMs: SESSION_MS_MIN };

async function singleMemberSession(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId, SHORT_SESSION);
  await untilState(client, groupId, "Empty", 0);
  await one.heartbeat("too late");
  await one.join("join with the old id");
}

async function sessions(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId);
  const two = new ClassicMember(client, "two", groupId, SHORT_SESSION);
  await rebalance("two members", one, { newMembers: [two] });
  await untilState(client, groupId, "PreparingRebalance", 1);
  await two.heartbeat("two is too late");
  await one.heartbeat("one must rejoin");
  await one.join("one joins again");
}

/** A rebalance waits for a pending member only until its session times out. */
async function pending(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId);
  const body = joinRequest(groupId, SHORT_SESSION);
  const { memberId } = await client.send("a pending member gets an id", JoinGroup, body);
  await one.join("one joins again and waits for it");
  await client.send("it joins too late", JoinGroup, { ...body, memberId });
}

async function missedRebalance(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId, SHORT_REBALANCE);
  const two = new ClassicMember(client, "two", groupId, SHORT_REBALANCE);
  await two.join("two joins, one does not");
  await one.heartbeat("one is removed");
  await two.sync("two leads", someAssignments(two));
  await two.heartbeat("two is still a member");
}

/** Static members that do not rejoin stay in the group until their session times out. */
async function staticMissedRebalance(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId, {
    ...SHORT_REBALANCE,
    groupInstanceId: "a",
  });
  const two = new ClassicMember(client, "two", groupId, {
    ...SHORT_REBALANCE,
    groupInstanceId: "b",
  });
  await rebalance("two static members", one, { newMembers: [two] });
  await one.join("one joins, two does not");
  await two.heartbeat("two is still a member");
  await one.sync("one assigns partitions to two", someAssignments(one, two));
  await two.sync("two receives its assignment");
}

/** The leader never sends assignments. */
async function noAssignments(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = await joinAndSyncAlone(client, "one", groupId, SHORT_REBALANCE);
  const two = new ClassicMember(client, "two", groupId, SHORT_REBALANCE);
  const second = two.join("two joins");
  await untilState(client, groupId, "PreparingRebalance", 2);
  await one.join("one joins again");
  await second;
  await two.sync("two waits for assignments");
  await one.sync("one has been removed");
  await two.join("two joins again");
  await two.sync("two leads", someAssignments(two));
}

/** Sets the session timeout of the member's group to the minimum. */
async function shortenSession(member: ConsumerMember): Promise<void> {
  await configure(member.client, "short sessions", member.groupId, {
    "consumer.heartbeat.interval.ms": "600",
    "consumer.session.timeout.ms": String(SESSION_MS_MIN),
  });
  await untilInterval(member, 600);
}

function untilMembers(client: ScenarioClient, groupId: string, count: number): Promise<unknown> {
  return client.until(
    `until there are ${count}`,
    ConsumerGroupDescribe,
    { groupIds: [groupId] },
    ({ groups: [group] }) => group?.members.length === count,
  );
}

async function consumerSessions(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId);
  await one.join("join");
  await shortenSession(one);
  await one.heartbeat("the last heartbeat");
  await untilMembers(client, groupId, 0);
  await one.heartbeat("too late");
  await one.join("join again");
}

async function staticConsumerSessions(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId, { instanceId: "i" });
  await one.join("join");
  await shortenSession(one);
  await one.leave("leave temporarily", -2);
  await untilMembers(client, groupId, 0);
  await one.join("rejoin too late");
}

/** A member that does not revoke its partitions in time is removed. */
async function unrevoked(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId, SHORT_REBALANCE);
  const two = new ConsumerMember(client, "two", groupId);
  await one.join("one joins");
  await two.join("two joins");
  await one.heartbeat("one must revoke half");
  const { memberEpoch } = one;
  await client.until(
    "one is removed",
    ConsumerGroupHeartbeat,
    { groupId, memberId: "one", memberEpoch },
    ({ errorCode }) => errorCode !== 0,
    { as: "one" },
  );
  await heartbeatUntilStable([two]);
  await describe(client, "two has all", groupId);
}

/** Classic members of a consumer group have their own session timeout and must rejoin in time. */
async function classicInConsumerGroup(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const consumer = new ConsumerMember(client, "consumer", groupId, { serverAssignor: "range" });
  await consumer.join("a consumer joins");
  const classic = new ClassicMember(client, "classic", groupId, {
    ...SHORT_SESSION,
    protocols: protocols(["range"], subscription([TOPIC_A])),
  });
  classic.memberId = "classic";
  await classic.join("a classic member joins");
  await untilMembers(client, groupId, 1);
  await classic.heartbeat("the classic member is too late");
  await heartbeatUntilStable([consumer]);
  await describe(client, "the consumer is left", groupId);
}

export const TIMEOUTS: readonly Scenario[] = [
  { title: "single member session", levels: SOME_LEVELS, run: singleMemberSession },
  { title: "sessions", levels: SOME_LEVELS, run: sessions },
  { title: "pending", levels: [4, 9], run: pending },
  // Version 0 uses the session timeout as the rebalance timeout.
  { title: "missed rebalance", levels: [1, 4, 9], run: missedRebalance },
  { title: "static missed rebalance", levels: [5, 9], run: staticMissedRebalance },
  { title: "no assignments", levels: [1, 4, 9], run: noAssignments },
  { title: "consumer sessions", levels: CONSUMER_LEVELS, run: consumerSessions },
  { title: "static consumer sessions", levels: CONSUMER_LEVELS, run: staticConsumerSessions },
  { title: "unrevoked", levels: CONSUMER_LEVELS, run: unrevoked },
  { title: "classic in a consumer group", levels: LATEST, run: classicInConsumerGroup },
];
