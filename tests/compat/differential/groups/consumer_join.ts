/** Joining a consumer group: one member's lifecycle, incomplete requests and invalid epochs. */
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../../../protocol/messages/16_list_groups.ts";
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { ConsumerGroupDescribe } from "../../../../protocol/messages/69_consumer_group_describe.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { UNKNOWN_ID } from "../target.ts";
import { joinAndSyncAlone } from "./classic_member.ts";
import { ConsumerMember, describe, firstHeartbeat } from "./consumer_member.ts";
import { CONSUMER_LEVELS } from "./levels.ts";
import { GROUP_SIZE_MAX } from "./node_configs.ts";
import { boundaryCases } from "./requests.ts";
import { TOPIC_A, TOPIC_B, topicIds } from "./setup.ts";

/** The newest version of ListGroups. */
const LIST_VERSION = 5;

async function oneConsumer(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const list = (label: string) => client.send(label, ListGroups, {}, { version: LIST_VERSION });
  const one = new ConsumerMember(client, "one", groupId, {
    serverAssignor: "uniform",
    rackId: "r",
  });
  await describe(client, "describe before", groupId);
  await one.heartbeat("heartbeat before", { memberEpoch: 1 });
  await one.leave("leave before");
  await one.join("join");
  await describe(client, "describe joined", groupId);
  await list("list joined");
  await one.heartbeat("heartbeat");
  await one.acknowledge("acknowledge");
  await one.full("full heartbeat");
  await describe(client, "describe stable", groupId);
  await list("list stable");
  const latest = { groups: [groupId] };
  await client.sendAllVersions("as a classic group", DescribeGroups, latest);
  await one.join("join again");
  await one.acknowledge("acknowledge again");
  await one.heartbeat("other client id", { as: "another" });
  await describe(client, "describe from another client", groupId);
  await one.leave("leave");
  await describe(client, "describe empty", groupId);
  await list("list empty");
  await client.sendAllVersions("as a classic group, empty", DescribeGroups, latest);
  await one.heartbeat("heartbeat after leaving");
  await one.leave("leave twice");
  await one.join("join after leave");
  await describe(client, "final describe", groupId);
}

/** In version 0, a member can let the coordinator generate its id. */
async function memberIds(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId, {}, "");
  await one.join("join without an id");
  await one.heartbeat("heartbeat");
  await describe(client, "describe", groupId);
  await one.leave("leave");
  for (const memberId of ["m".repeat(300), "a b", "ä", UNKNOWN_ID]) {
    const other = new ConsumerMember(client, "other", groupId, {}, memberId);
    await other.join(`join as ${memberId.slice(0, 4)}`);
    await other.leave(`leave as ${memberId.slice(0, 4)}`);
  }
  for (const memberEpoch of [-1, -2, 1, 5]) {
    await one.heartbeat(`epoch ${memberEpoch} without an id`, { memberId: "", memberEpoch });
  }
}

/** First heartbeats with missing or invalid fields. */
async function rejectedJoins(client: ScenarioClient): Promise<void> {
  const ids = await topicIds(client.target);
  const owned = [{ topicId: ids.get(TOPIC_A)!, partitions: [0] }];
  const changes: Record<string, Parameters<typeof firstHeartbeat>[2]> = {
    "nothing": {},
    "no rebalance timeout": { rebalanceTimeoutMs: -1 },
    "rebalance timeout 0": { rebalanceTimeoutMs: 0 },
    "rebalance timeout -2": { rebalanceTimeoutMs: -2 },
    "owned partitions null": { topicPartitions: null },
    "owned partitions": { topicPartitions: owned },
    "no subscription": { subscribedTopicNames: null },
    "empty subscription": { subscribedTopicNames: [] },
    "unknown topic": { subscribedTopicNames: ["groups-none"] },
    "impossible topic": { subscribedTopicNames: ["a b", ""] },
    "topic twice": { subscribedTopicNames: [TOPIC_A, TOPIC_A] },
    "two topics": { subscribedTopicNames: [TOPIC_B, TOPIC_A], serverAssignor: "range" },
    "empty instance": { instanceId: "" },
    "instance": { instanceId: "i" },
    "empty rack": { rackId: "" },
    "uniform": { serverAssignor: "uniform" },
    "range": { serverAssignor: "range" },
    "unknown assignor": { serverAssignor: "sticky" },
    "empty assignor": { serverAssignor: "" },
    "assignor in capitals": { serverAssignor: "Range" },
    "no timeout, bad assignor": { rebalanceTimeoutMs: -1, serverAssignor: "x" },
    "epoch 1": { memberEpoch: 1 },
    "epoch 1, nothing else": {
      memberEpoch: 1,
      rebalanceTimeoutMs: -1,
      subscribedTopicNames: null,
      topicPartitions: null,
    },
    "epoch -1": { memberEpoch: -1 },
    "epoch -2": { memberEpoch: -2 },
    "epoch -2 with instance": { memberEpoch: -2, instanceId: "i" },
    "epoch -3": { memberEpoch: -3 },
    "epoch -3, bad assignor": { memberEpoch: -3, serverAssignor: "x" },
    "epoch 1, bad assignor": { memberEpoch: 1, serverAssignor: "x" },
  };
  for (const [label, rest] of Object.entries(changes)) {
    const groupId = client.unique(label);
    await client.send(label, ConsumerGroupHeartbeat, firstHeartbeat(groupId, "m", rest));
    await describe(client, `${label}: described`, groupId);
    await client.send(`${label}, no group`, ConsumerGroupHeartbeat, firstHeartbeat("", "m", rest));
    const memberId = rest?.memberEpoch === undefined ? null : "";
    if (memberId !== null) {
      const body = firstHeartbeat(groupId, memberId, rest);
      await client.send(`${label}, no member id`, ConsumerGroupHeartbeat, body);
    }
  }
}

/** Heartbeats with a stale or invalid member epoch. */
async function epochs(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId);
  await one.join("join");
  await one.join("join with another subscription", { subscribedTopicNames: [TOPIC_A, TOPIC_B] });
  await one.full("full heartbeat");
  const { memberEpoch: current, assigned } = one;
  for (const [name, memberEpoch] of boundaryCases(current, 99, 2_147_483_647).slice(1)) {
    await one.heartbeat(`epoch ${name}`, { memberEpoch });
    await one.heartbeat(`epoch ${name}, owning its assignment`, {
      memberEpoch,
      topicPartitions: assigned,
    });
    await one.heartbeat(`epoch ${name}, owning nothing`, {
      memberEpoch,
      topicPartitions: [],
    });
    await one.heartbeat(`epoch ${name}, owning extra partitions`, {
      memberEpoch,
      topicPartitions: [...assigned, { topicId: UNKNOWN_ID, partitions: [0] }],
    });
  }
  await one.heartbeat("unknown member", { memberId: "nobody" });
  await one.heartbeat("unknown member, epoch -1", { memberId: "nobody", memberEpoch: -1 });
  await one.heartbeat("owning unassigned partitions", {
    topicPartitions: [{ topicId: UNKNOWN_ID, partitions: [0, 1] }],
  });
  await one.heartbeat("unexpected instance id", { instanceId: "i" });
  await one.heartbeat("current epoch");
  const before = { memberEpoch: current };
  await one.heartbeat("previous epoch, owned partitions omitted", before);
  await one.heartbeat("previous epoch, owning nothing", { ...before, topicPartitions: [] });
  await one.heartbeat("previous epoch, owning its assignment", {
    ...before,
    topicPartitions: assigned,
  });
  await describe(client, "describe", groupId);
}

async function fullGroup(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  for (let i = 0; i < GROUP_SIZE_MAX; i++) {
    await new ConsumerMember(client, `member ${i}`, groupId).join(`join ${i}`);
  }
  const late = new ConsumerMember(client, "late", groupId);
  await late.join("one too many");
  await late.heartbeat("one too many, epoch 1", { memberEpoch: 1 });
  await late.leave("one too many leaves");
  await new ConsumerMember(client, "member 0", groupId).join("a member joins again");
  await new ConsumerMember(client, "member 1", groupId).leave("a member leaves");
  await late.join("join after a member left", { countsOnly: true });
}

async function described(client: ScenarioClient): Promise<void> {
  const none = client.unique("none");
  const classic = client.unique("classic");
  const consumer = client.unique("consumer");
  await joinAndSyncAlone(client, "classic", classic);
  await new ConsumerMember(client, "one", consumer).join("join");
  const send = (label: string, groupIds: string[], includeAuthorizedOperations = false) =>
    client.send(label, ConsumerGroupDescribe, { groupIds, includeAuthorizedOperations });
  await send("unknown", [none]);
  await send("classic", [classic]);
  await send("consumer", [consumer]);
  await send("no groups", []);
  await send("empty id", [""]);
  await send("one twice", [consumer, consumer]);
  await send("several", [none, classic, consumer, ""]);
  await send("with operations", [none, classic, consumer], true);
}

export const CONSUMER_JOIN: readonly Scenario[] = [
  { title: "one consumer", levels: CONSUMER_LEVELS, run: oneConsumer },
  { title: "consumers' ids", levels: CONSUMER_LEVELS, run: memberIds },
  { title: "rejected consumers", levels: CONSUMER_LEVELS, run: rejectedJoins },
  { title: "consumers' epochs", levels: CONSUMER_LEVELS, run: epochs },
  { title: "full consumer group", levels: CONSUMER_LEVELS, run: fullGroup },
  { title: "described consumers", levels: CONSUMER_LEVELS, run: described },
];
