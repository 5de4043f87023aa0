/**
 * Consumer groups with several members: how partitions are revoked and reassigned, epoch by epoch.
 */
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { UNKNOWN_ID } from "../target.ts";
import { deleteTopics } from "../topics_setup.ts";
import { ConsumerMember, describe, heartbeatUntilStable } from "./consumer_member.ts";
import { CONSUMER_LEVELS } from "./levels.ts";
import { TOPIC_A, TOPIC_B, waitForCoordinatorMetadata } from "./setup.ts";

async function twoConsumers(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const describeGroup = (label: string) => describe(client, label, groupId);
  const one = new ConsumerMember(client, "one", groupId);
  const two = new ConsumerMember(client, "two", groupId);
  await one.join("one joins");
  await two.join("two joins");
  await describeGroup("two waits for one");
  await two.heartbeat("two has no assignment yet");
  const { assigned: before } = one;
  await one.heartbeat("one must revoke half");
  await describeGroup("one has not revoked yet");
  await one.heartbeat("one omits its owned partitions");
  await one.heartbeat("one still owns all", { topicPartitions: before });
  await two.heartbeat("two still waits");
  await one.acknowledge("one has revoked half");
  await describeGroup("the other half is available");
  await two.heartbeat("two is assigned the other half");
  await two.acknowledge("two acknowledges");
  await one.heartbeat("one is stable");
  await describeGroup("both are stable");
  const { memberEpoch } = one;
  await one.acknowledge("previous epoch, current partitions", { memberEpoch: memberEpoch - 1 });
  await one.heartbeat("previous epoch, previous partitions", {
    memberEpoch: memberEpoch - 1,
    topicPartitions: before,
  });
  await two.leave("two leaves");
  await describeGroup("two has left");
  await one.heartbeat("one is assigned all");
  await one.acknowledge("one acknowledges all");
  await describeGroup("one has all");
}

async function threeConsumers(client: ScenarioClient): Promise<void> {
  for (const serverAssignor of ["range", "uniform"]) {
    const groupId = client.unique(serverAssignor);
    const topic = await client.topic(`six-${serverAssignor}`, 6);
    await waitForCoordinatorMetadata(client.target, { [topic]: 6 });
    const defaults = { serverAssignor, subscribedTopicNames: [topic] };
    const names = ["a", "b", "c"].map((name) => `${name} ${serverAssignor}`);
    const members = names.map((name) => new ConsumerMember(client, name, groupId, defaults));
    for (const member of members) {
      await member.join(`${member.name} joins`);
      await heartbeatUntilStable(members.slice(0, members.indexOf(member) + 1));
      await member.full(`${member.name} is settled`);
    }
    await describe(client, `${serverAssignor}, three`, groupId);
    await members[1].leave(`${members[1].name} leaves`);
    await heartbeatUntilStable([members[0], members[2]]);
    const countsOnly = { countsOnly: serverAssignor === "uniform" };
    await describe(client, `${serverAssignor}, two are left`, groupId, countsOnly);
    await members[1].join(`${members[1].name} rejoins`);
    await heartbeatUntilStable(members);
    await describe(client, `${serverAssignor}, three again`, groupId, countsOnly);
  }
}

/** Members of one group subscribe to different topics. */
async function subscriptions(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const defaults = { serverAssignor: "range" };
  const one = new ConsumerMember(client, "one", groupId, defaults);
  const two = new ConsumerMember(client, "two", groupId, {
    ...defaults,
    subscribedTopicNames: [TOPIC_B],
  });
  await one.join("one joins for A");
  await two.join("two joins for B");
  await heartbeatUntilStable([one, two]);
  await describe(client, "each has its own topic", groupId);
  await one.heartbeat("one subscribes to B as well", { subscribedTopicNames: [TOPIC_A, TOPIC_B] });
  await heartbeatUntilStable([one, two]);
  await describe(client, "one has A and shares B", groupId);
  await one.heartbeat("one subscribes in another order", {
    subscribedTopicNames: [TOPIC_B, TOPIC_A],
  });
  await one.heartbeat("one unsubscribes from A", { subscribedTopicNames: [TOPIC_B] });
  await describe(client, "A is not revoked yet", groupId);
  await heartbeatUntilStable([one, two]);
  await describe(client, "both share B", groupId);
  await one.heartbeat("one subscribes to nothing", { subscribedTopicNames: [] });
  await heartbeatUntilStable([one, two]);
  await describe(client, "one has nothing", groupId);
  await one.heartbeat("one subscribes to an unknown topic", {
    subscribedTopicNames: ["groups-none"],
  });
  await heartbeatUntilStable([one, two]);
  await one.full("one sends a full heartbeat", { subscribedTopicNames: [TOPIC_A] });
  await heartbeatUntilStable([one, two]);
  await describe(client, "one is back at A", groupId);
}

/** The coordinator uses the assignor that most members request. */
async function assignors(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const preferences: [string, string | null][] = [
    ["one", "range"],
    ["two", "uniform"],
    ["three", "range"],
    ["four", null],
  ];
  const members: ConsumerMember[] = [];
  for (const [name, serverAssignor] of preferences) {
    const member = new ConsumerMember(client, name, groupId, { serverAssignor });
    await member.join(`${name} joins`, { countsOnly: true });
    members.push(member);
    await heartbeatUntilStable(members);
    if (name !== "two") await describe(client, `with ${name}`, groupId, { countsOnly: true });
  }
  await members[0].heartbeat("one changes its assignor", { serverAssignor: "uniform" });
  await heartbeatUntilStable(members);
  await describe(client, "after the assignor change", groupId, { countsOnly: true });
  await members[0].heartbeat("unknown assignor", { serverAssignor: "sticky" });
}

/** Changes to member fields, only some of which trigger a rebalance. */
async function changedFields(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId, { rackId: "r", serverAssignor: "range" });
  await one.join("join");
  await one.acknowledge("acknowledge");
  for (
    const change of [
      { rackId: "s" },
      { rackId: "" },
      { rebalanceTimeoutMs: 100 },
      { rebalanceTimeoutMs: -1 },
      { serverAssignor: "uniform" },
      { instanceId: "i" },
      { subscribedTopicNames: [TOPIC_A] },
      { topicPartitions: [{ topicId: UNKNOWN_ID, partitions: [1] }] },
    ]
  ) {
    const [[name, value]] = Object.entries(change);
    const label = `${name} ${typeof value === "object" ? "" : value}`;
    await one.heartbeat(label, change);
    await describe(client, `described, ${label}`, groupId);
  }
}

/** A topic is created and deleted while a member subscribes to it. */
async function changingTopics(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const late = client.unique("late");
  const one = new ConsumerMember(client, "one", groupId, {
    serverAssignor: "range",
    subscribedTopicNames: [TOPIC_B, late],
  });
  await one.join("join before the topic exists");
  await one.acknowledge("topic not assigned yet");
  await client.topic("late", 2);
  await waitForCoordinatorMetadata(client.target, { [late]: 2 });
  await heartbeatUntilStable([one]);
  await one.full("topic created");
  await describe(client, "described with the topic", groupId);
  await deleteTopics(client.target, [late]);
  await waitForCoordinatorMetadata(client.target, { [late]: 0 });
  await heartbeatUntilStable([one]);
  await one.full("topic deleted");
  await describe(client, "described without the topic", groupId);
}

/** Members leave or rejoin instead of acknowledging a revocation. */
async function leaveDuringRevocation(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId);
  const two = new ConsumerMember(client, "two", groupId);
  await one.join("one joins");
  await two.join("two joins");
  await one.heartbeat("one must revoke half");
  await one.leave("one leaves instead");
  await two.heartbeat("two is assigned all");
  await two.acknowledge("two acknowledges all");
  await one.join("one rejoins");
  await two.heartbeat("two must revoke half");
  await two.join("two joins again instead, owning nothing");
  await one.heartbeat("one is assigned half");
  await describe(client, "described", groupId);
  await client.send("one without its partitions", ConsumerGroupHeartbeat, {
    groupId,
    memberId: "one",
    memberEpoch: one.memberEpoch,
    topicPartitions: [],
  }, { as: "one" });
}

export const CONSUMER_REBALANCES: readonly Scenario[] = [
  { title: "two consumers", levels: CONSUMER_LEVELS, run: twoConsumers },
  { title: "three consumers", levels: CONSUMER_LEVELS, run: threeConsumers },
  { title: "subscriptions", levels: CONSUMER_LEVELS, run: subscriptions },
  { title: "assignors", levels: CONSUMER_LEVELS, run: assignors },
  { title: "changed member fields", levels: CONSUMER_LEVELS, run: changedFields },
  { title: "changing topics", levels: CONSUMER_LEVELS, run: changingTopics },
  { title: "leave during revocation", levels: CONSUMER_LEVELS, run: leaveDuringRevocation },
];
