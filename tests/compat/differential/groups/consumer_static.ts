/**
 * Static members of a consumer group: temporary leave, restart, unreleased instance ids and
 * fencing.
 */
import { LeaveGroup } from "../../../../protocol/messages/13_leave_group.ts";
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import {
  ConsumerMember,
  describe,
  firstHeartbeat,
  heartbeatUntilStable,
} from "./consumer_member.ts";
import { CONSUMER_LEVELS, LATEST } from "./levels.ts";
import { TOPIC_A, TOPIC_B } from "./setup.ts";

async function restart(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const describeGroup = (label: string) => describe(client, label, groupId);
  const one = new ConsumerMember(client, "one", groupId, { instanceId: "a" });
  const two = new ConsumerMember(client, "two", groupId, { instanceId: "b" });
  await one.join("one joins");
  await two.join("two joins");
  await heartbeatUntilStable([one, two]);
  await describeGroup("two static members");
  await one.join("one joins again");
  await one.acknowledge("one is still a member");

  const duplicate = new ConsumerMember(client, "twin", groupId, { instanceId: "a" });
  await duplicate.join("a duplicate of one joins");
  await duplicate.heartbeat("the duplicate in epoch 1", { memberEpoch: 1 });
  await duplicate.leave("the duplicate leaves");
  await duplicate.leave("the duplicate leaves temporarily", -2);
  await one.heartbeat("one without its instance id", { instanceId: null });
  await one.heartbeat("one with another instance id", { instanceId: "c" });

  await one.leave("one leaves temporarily", -2);
  await describeGroup("one is away");
  await two.heartbeat("two is unaffected");
  await one.heartbeat("one's old id", { memberEpoch: two.memberEpoch });
  await one.leave("one leaves temporarily again", -2);
  await duplicate.join("the duplicate replaces one");
  await duplicate.acknowledge("the replacement acknowledges");
  await describeGroup("with the replacement");
  await two.heartbeat("two is unaffected by the replacement");
  await one.heartbeat("one is fenced", { memberEpoch: duplicate.memberEpoch });
  await one.leave("one leaves, though it is fenced");
  await one.join("one tries to rejoin");

  await duplicate.leave("the replacement leaves permanently");
  await two.heartbeat("two is assigned all");
  await describeGroup("two is left");
}

/** A static member can restart with a different subscription. */
async function restartWithChanges(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const defaults = { instanceId: "a", serverAssignor: "range" };
  const one = new ConsumerMember(client, "one", groupId, defaults);
  const other = new ConsumerMember(client, "other", groupId, { serverAssignor: "range" });
  await one.join("one joins");
  await other.join("another joins");
  await heartbeatUntilStable([one, other]);
  await one.leave("one leaves temporarily", -2);
  const successor = new ConsumerMember(client, "heir", groupId, {
    ...defaults,
    subscribedTopicNames: [TOPIC_A, TOPIC_B],
    rackId: "r",
  });
  await successor.join("it restarts with another topic");
  await heartbeatUntilStable([successor, other]);
  await describe(client, "with another topic", groupId);
  await successor.leave("the replacement leaves temporarily", -2);
  const same = new ConsumerMember(client, "heir", groupId, defaults);
  await same.join("it restarts with the same id");
  await heartbeatUntilStable([same, other]);
  await describe(client, "with the same id", groupId);
  await other.leave("the dynamic member leaves temporarily", -2);
  await same.leave("the static member leaves temporarily", -2);
  await other.leave("the dynamic member leaves");
  await describe(client, "only an absent static member", groupId);
}

/** Heartbeats whose instance id does not match the member id. */
async function instances(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId, { instanceId: "a" });
  await one.join("join");
  for (const memberEpoch of [-1, -2, 0, 1, 2]) {
    await one.heartbeat(`unknown instance, epoch ${memberEpoch}`, {
      ...firstHeartbeat(groupId, "one"),
      instanceId: "z",
      memberEpoch,
    });
    await client.send(`wrong member, epoch ${memberEpoch}`, ConsumerGroupHeartbeat, {
      ...firstHeartbeat(groupId, "nobody"),
      instanceId: "a",
      memberEpoch,
    });
  }
  await describe(client, "described", groupId);
}

/** Admin clients remove members with LeaveGroup, which also supports consumer groups. */
async function removed(client: ScenarioClient): Promise<void> {
  for (const version of [0, 2, 3, 5]) {
    const groupId = client.unique(`group ${version}`);
    const one = new ConsumerMember(client, `one ${version}`, groupId, { instanceId: "a" });
    const two = new ConsumerMember(client, `two ${version}`, groupId);
    await one.join(`one joins ${version}`);
    await two.join(`two joins ${version}`);
    if (version < 3) {
      const leave = { groupId, memberId: two.memberId };
      await client.send("a member", LeaveGroup, leave, { version });
      await client.send("a member again", LeaveGroup, leave, { version });
    } else {
      const members = [
        { memberId: "", groupInstanceId: "z" },
        { memberId: "nobody", groupInstanceId: "a" },
        { memberId: "", groupInstanceId: null },
        { memberId: "nobody", groupInstanceId: null },
        { memberId: "", groupInstanceId: "a" },
        { memberId: two.memberId, groupInstanceId: null },
      ];
      await client.send("members", LeaveGroup, { groupId, members }, { version });
      await client.send("members again", LeaveGroup, { groupId, members }, { version });
    }
    await describe(client, `described ${version}`, groupId);
  }
}

export const CONSUMER_STATIC: readonly Scenario[] = [
  { title: "static restart", levels: CONSUMER_LEVELS, run: restart },
  { title: "static restart with changes", levels: CONSUMER_LEVELS, run: restartWithChanges },
  { title: "instances", levels: CONSUMER_LEVELS, run: instances },
  { title: "removed", levels: LATEST, run: removed },
];
