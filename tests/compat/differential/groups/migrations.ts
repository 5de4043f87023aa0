/** Online migration of groups from the classic protocol to the consumer protocol and back. */
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../../../protocol/messages/16_list_groups.ts";
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import {
  ClassicMember,
  joinAndSyncAlone,
  joinRequest,
  protocols,
  someAssignments,
} from "./classic_member.ts";
import {
  ConsumerMember,
  describe,
  firstHeartbeat,
  heartbeatUntilStable,
} from "./consumer_member.ts";
import { ALL_LEVELS, INSTANCE_LEVELS, LATEST } from "./levels.ts";
import {
  assignment,
  boundaryCases,
  commitTopics,
  offsetFetchRequest,
  subscription,
} from "./requests.ts";
import { TOPIC_A, TOPIC_B, topicIds } from "./setup.ts";

/** Returns classic JoinGroup fields with a valid subscription, which an upgrade requires. */
const consumerFields = (
  topics: string[] = [TOPIC_A],
  rest: Parameters<typeof subscription>[1] = {},
) => ({
  protocols: protocols(["range"], subscription(topics, rest)),
});

const LATEST_HEARTBEAT = { version: 1 };

/** Describes a group with both APIs, because each supports only one group type. */
async function describeGroup(
  client: ScenarioClient,
  label: string,
  groupId: string,
): Promise<void> {
  await describe(client, label, groupId, { version: 1 });
  await client.send(label, DescribeGroups, { groups: [groupId] }, { version: 6 });
}

async function upgrade(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const classic = new ClassicMember(client, "classic", groupId, consumerFields());
  await classic.join("join");
  await classic.sync("sync", { [classic.memberId]: assignment(TOPIC_A, [0, 1, 2, 3]) });
  const consumer = new ConsumerMember(client, "consumer", groupId, { serverAssignor: "range" });
  await consumer.join("a consumer joins the classic group", LATEST_HEARTBEAT);
  await describeGroup(client, "upgraded", groupId);
  await classic.heartbeat("the classic member must rejoin");
  await classic.sync("the classic member syncs in the old generation");
  await classic.join(
    "the classic member rejoins",
    consumerFields([TOPIC_A], {
      ownedPartitions: [{ topic: TOPIC_A, partitions: [0, 1, 2, 3] }],
    }),
  );
  await classic.heartbeat("it must revoke partitions");
  await classic.sync("it is assigned fewer partitions");
  await classic.join(
    "it has revoked partitions",
    consumerFields([TOPIC_A], {
      ownedPartitions: [{ topic: TOPIC_A, partitions: [0, 1] }],
    }),
  );
  await classic.sync("it syncs again");
  await classic.heartbeat("it is still a member");
  await consumer.heartbeat("the consumer is assigned the rest", LATEST_HEARTBEAT);
  await consumer.acknowledge("the consumer acknowledges", LATEST_HEARTBEAT);
  await describeGroup(client, "both are stable", groupId);
  await classic.heartbeat("the classic member is stable");
  await classic.heartbeat("another generation", { generationId: classic.generationId + 5 });
  await classic.heartbeat("unknown member", { memberId: "nobody" });
  await classic.heartbeat("the consumer by the classic protocol", { memberId: "consumer" });
  await consumer.leave("the consumer leaves");
  await describeGroup(client, "downgraded", groupId);
  await classic.heartbeat("classic heartbeat after the downgrade");
  await classic.join("the classic member joins the classic group");
  await classic.sync("the classic member leads", someAssignments(classic));
  await describeGroup(client, "classic again", groupId);
}

/** Classic members join a group that uses the consumer protocol. */
async function classicJoiners(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const consumer = new ConsumerMember(client, "consumer", groupId, { serverAssignor: "range" });
  await consumer.join("a consumer joins", LATEST_HEARTBEAT);
  const send = (label: string, rest: Parameters<typeof joinRequest>[1]) =>
    client.send(label, JoinGroup, joinRequest(groupId, { ...consumerFields(), ...rest }), {
      as: "misfit",
    });
  await send("another type", { protocolType: "connect" });
  await send("empty type", { protocolType: "" });
  await send("no protocols", { protocols: [] });
  await send("invalid subscription metadata", {
    protocols: protocols(["range"], new Uint8Array([0])),
  });
  await send("empty metadata", { protocols: protocols(["range"], new Uint8Array()) });
  await describeGroup(client, "only the consumer", groupId);
  if (client.level >= 4) await send("without an id", {});
  const classic = new ClassicMember(client, "classic", groupId, consumerFields());
  classic.memberId = "classic";
  await classic.join("a classic member joins");
  await describeGroup(client, "with a classic member", groupId);
  await classic.sync("it has no assignment yet");
  await classic.heartbeat("it waits");
  await consumer.heartbeat("the consumer must revoke", LATEST_HEARTBEAT);
  await consumer.acknowledge("the consumer has revoked", LATEST_HEARTBEAT);
  await classic.heartbeat("the classic member must rejoin");
  await classic.join("the classic member rejoins");
  await classic.sync("the classic member is assigned its share");
  await classic.sync("with another protocol", {}, client.level < 5 ? {} : { protocolName: "x" });
  await classic.heartbeat("classic member heartbeat");
  await describeGroup(client, "both", groupId);
  const other = new ClassicMember(client, "other", groupId, {
    protocols: protocols(["roundrobin"], subscription([TOPIC_A])),
  });
  await other.join("a protocol that the classic member does not support");
  await classic.leave("the classic member leaves");
  await heartbeatUntilStable([consumer]);
  await describeGroup(client, "the consumer is left", groupId);
  await consumer.heartbeat("the consumer leaves", { memberEpoch: -1, ...LATEST_HEARTBEAT });
  const successor = new ClassicMember(client, "heir", groupId, consumerFields());
  await successor.join("a classic member joins the empty group");
  await successor.sync("it leads", someAssignments(successor));
  await describeGroup(client, "classic", groupId);
}

/** Classic members use ids that are unknown or belong to other members. */
async function unexpectedIds(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const consumer = new ConsumerMember(client, "consumer", groupId, { serverAssignor: "range" });
  await consumer.join("a consumer joins", LATEST_HEARTBEAT);
  const unknownMember = new ClassicMember(client, "nobody", groupId, consumerFields());
  unknownMember.memberId = "nobody";
  await unknownMember.join("an unknown id joins");
  await describeGroup(client, "with an unknown id", groupId);
  await consumer.heartbeat("the unknown id with the consumer protocol", {
    memberId: "nobody",
    memberEpoch: unknownMember.generationId,
    ...LATEST_HEARTBEAT,
  });
  await unknownMember.heartbeat("the unknown id with the classic protocol");
  await describeGroup(client, "with two consumer protocol members", groupId);
  await unknownMember.leave("it leaves");
  const impostor = new ClassicMember(client, "thief", groupId, consumerFields());
  impostor.memberId = "consumer";
  await impostor.join("the consumer joins by the classic protocol");
  await describeGroup(client, "with the consumer's id", groupId);
  await impostor.heartbeat("a classic heartbeat");
  await consumer.heartbeat("the consumer's heartbeat", LATEST_HEARTBEAT);
  await describeGroup(client, "final state", groupId);
}

/** Classic groups that may not be upgradable, and empty groups, which are converted. */
async function incompatible(client: ScenarioClient): Promise<void> {
  const groups: Record<string, Parameters<typeof joinRequest>[1]> = {
    "connect": { protocolType: "connect" },
    "no subscription": { protocols: protocols(["range"], new Uint8Array([0])) },
    "custom data": { protocols: protocols(["own"], subscription([TOPIC_A], { userData: BYTES })) },
    "unknown topic": consumerFields(["groups-none"]),
    "old subscription": consumerFields([TOPIC_A], { version: 0 }),
    "two topics": consumerFields([TOPIC_A, TOPIC_B]),
  };
  for (const [label, defaults] of Object.entries(groups)) {
    const groupId = client.unique(label);
    const member = new ClassicMember(client, label, groupId, defaults);
    await member.join(`${label}: join`);
    await member.sync(`${label}: sync`, { [member.memberId]: assignment(TOPIC_A, [0, 1, 2, 3]) });
    const body = firstHeartbeat(groupId, "consumer", { serverAssignor: "range" });
    await client.send(`${label}: a consumer joins`, ConsumerGroupHeartbeat, body);
    await describeGroup(client, label, groupId);
    await member.heartbeat(`${label}: member heartbeat`);
    await member.leave(`${label}: the member leaves`);
    await describeGroup(client, `${label}: final state`, groupId);
  }
  const odd = { "no assignment": BYTES, "user data": assignment(TOPIC_A, [0], BYTES) };
  for (const [label, given] of Object.entries(odd)) {
    const groupId = client.unique(label);
    const member = new ClassicMember(client, label, groupId, consumerFields());
    await member.join(`${label}: join`);
    await member.sync(`${label}: sync`, { [member.memberId]: given });
    const body = firstHeartbeat(groupId, "consumer");
    await client.send(`${label}: a consumer joins`, ConsumerGroupHeartbeat, body);
  }
  const simple = client.unique("simple");
  const ids = await topicIds(client.target);
  const topics = commitTopics(10, ids, { [TOPIC_A]: [{ partition: 0, offset: 5 }] });
  await client.send("simple: commit", OffsetCommit, { groupId: simple, topics });
  const consumer = new ConsumerMember(client, "consumer", simple);
  await consumer.heartbeat("simple: epoch 1", { memberEpoch: 1 });
  await consumer.join("simple: join");
  await describeGroup(client, "simple", simple);
  await client.send(
    "offsets are retained",
    OffsetFetch,
    offsetFetchRequest(10, ids, [{
      groupId: simple,
      topics: null,
    }]),
  );
  const empty = client.unique("empty");
  const leaver = await joinAndSyncAlone(client, "leaver", empty);
  await leaver.leave("leave");
  await new ConsumerMember(client, "heir", empty).join("empty: join");
  await describeGroup(client, "empty", empty);
  await client.send("list", ListGroups, {});
}

const BYTES = new Uint8Array([1, 2, 3]);

/** A classic group is upgraded during a rebalance. */
async function upgradeDuringRebalance(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const classic = new ClassicMember(client, "classic", groupId, consumerFields());
  await classic.join("join");
  const consumer = new ConsumerMember(client, "consumer", groupId, { serverAssignor: "range" });
  await consumer.join("a consumer joins while completing", LATEST_HEARTBEAT);
  await classic.sync("the classic member syncs too late", someAssignments(classic));
  await classic.heartbeat("it must rejoin");
  await classic.join("it joins again");
  await classic.sync("it syncs");
  await heartbeatUntilStable([consumer]);
  await classic.heartbeat("it is still a member");
  await describeGroup(client, "both", groupId);
  await classic.leave("the classic member leaves");
  await heartbeatUntilStable([consumer]);
  await describeGroup(client, "the consumer is left", groupId);
}

/** A static member switches protocols. */
async function staticMember(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const defaults = { ...consumerFields(), groupInstanceId: "i" };
  const classic = new ClassicMember(client, "classic", groupId, defaults);
  await classic.join("join");
  await classic.sync("sync", { [classic.memberId]: assignment(TOPIC_A, [0, 1, 2, 3]) });
  const consumer = new ConsumerMember(client, "consumer", groupId, {
    instanceId: "i",
    serverAssignor: "range",
  });
  await consumer.join("it restarts with the consumer protocol", LATEST_HEARTBEAT);
  await describeGroup(client, "upgraded", groupId);
  await classic.heartbeat("the classic instance is fenced");
  await consumer.acknowledge("it is still a member", LATEST_HEARTBEAT);
  classic.memberId = "";
  await classic.join("it restarts with the classic protocol");
  await describeGroup(client, "downgraded", groupId);
  await consumer.heartbeat("the consumer instance is fenced", LATEST_HEARTBEAT);
  await classic.sync("sync again", someAssignments(classic));
  await describeGroup(client, "final state", groupId);
}

/** Offsets of classic members in a consumer group. */
async function offsets(client: ScenarioClient): Promise<void> {
  const ids = await topicIds(client.target);
  const groupId = client.unique("group");
  const consumer = new ConsumerMember(client, "consumer", groupId, { serverAssignor: "range" });
  await consumer.join("a consumer joins");
  const classic = new ClassicMember(client, "classic", groupId, consumerFields());
  await classic.join("a classic member joins");
  for (const version of [2, 6, 9, 10]) {
    for (const [name, epoch] of boundaryCases(classic.generationId, -1, 0, 99)) {
      await client.send(`epoch ${name}`, OffsetCommit, {
        groupId,
        memberId: classic.memberId,
        generationIdOrMemberEpoch: epoch,
        topics: commitTopics(version, ids, { [TOPIC_A]: [{ partition: 0 }] }),
      }, { version });
    }
  }
  for (const [name, memberEpoch] of boundaryCases(classic.generationId, -1)) {
    const draft = { groupId, memberId: classic.memberId, memberEpoch, topics: { [TOPIC_A]: [0] } };
    await client.send(`epoch ${name}`, OffsetFetch, offsetFetchRequest(10, ids, [draft]));
  }
}

export const MIGRATIONS: readonly Scenario[] = [
  { title: "upgrade", levels: ALL_LEVELS, run: upgrade },
  { title: "classic joiners", levels: ALL_LEVELS, run: classicJoiners },
  { title: "unexpected member ids", levels: ALL_LEVELS, run: unexpectedIds },
  { title: "incompatible groups", levels: LATEST, run: incompatible },
  { title: "upgraded during rebalance", levels: ALL_LEVELS, run: upgradeDuringRebalance },
  { title: "static member migration", levels: INSTANCE_LEVELS, run: staticMember },
  { title: "mixed offsets", levels: LATEST, run: offsets },
];
