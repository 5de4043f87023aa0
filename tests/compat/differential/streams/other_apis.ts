/** The offset, admin and other membership APIs, applied to streams groups. */
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../../../../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../../../../protocol/messages/13_leave_group.ts";
import { SyncGroup } from "../../../../protocol/messages/14_sync_group.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../../../protocol/messages/16_list_groups.ts";
import { DeleteGroups } from "../../../../protocol/messages/42_delete_groups.ts";
import { OffsetDelete } from "../../../../protocol/messages/47_offset_delete.ts";
import { ConsumerMember, describe } from "../groups/consumer_member.ts";
import {
  boundaryCases,
  commitTopics,
  offsetFetchRequest,
  subscription,
} from "../groups/requests.ts";
import { TOPIC_A, TOPIC_B } from "../groups/setup.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { reconcile, scenario, StreamsMember } from "./streams_member.ts";

/** The last version of OffsetCommit and OffsetFetch with topic names. */
const NAMED = 9;

interface Commit {
  readonly memberId?: string;
  readonly epoch?: number;
  readonly topic?: string;
  readonly partition?: number;
  readonly version?: number;
}

function commit(client: ScenarioClient, label: string, groupId: string, fields: Commit = {}) {
  const { memberId = "", epoch = -1, topic = TOPIC_A, partition = 0, version = NAMED } = fields;
  const topics = commitTopics(version, new Map(), { [topic]: [{ partition }] });
  const request = { groupId, memberId, generationIdOrMemberEpoch: epoch, topics };
  return client.send(label, OffsetCommit, request, { version });
}

function fetchOffsets(client: ScenarioClient, label: string, groupId: string, member = {}) {
  const request = offsetFetchRequest(NAMED, new Map(), [{ groupId, topics: null, ...member }]);
  return client.send(label, OffsetFetch, request, { version: NAMED });
}

/** Version 3 joins in one request. */
function joinClassic(client: ScenarioClient, label: string, groupId: string, memberId = "") {
  const protocols = [{ name: "range", metadata: subscription([TOPIC_A]) }];
  const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 };
  const request = { groupId, memberId, protocolType: "consumer", protocols, ...timeouts };
  return client.send(label, JoinGroup, request, { version: 3 });
}

/** Sends the requests that expect a classic or consumer group. */
async function sendForOtherTypes(client: ScenarioClient, state: string, groupId: string) {
  const member = { groupId, memberId: "a", generationId: 2 };
  await client.send(state, Heartbeat, member);
  await client.send(state, SyncGroup, { ...member, protocolType: "consumer", protocolName: "x" });
  await client.send(state, LeaveGroup, { groupId, members: [{ memberId: "a" }] });
  await client.sendAllVersions(state, DescribeGroups, { groups: [groupId] }, { from: 5 });
  await describe(client, state, groupId);
  await new ConsumerMember(client, "c", groupId).join(state);
  await client.send(state, ListGroups, {});
}

const offsets = scenario("offsets", async (client) => {
  const groupId = client.unique("group");
  const [a, b] = ["a", "b"].map((id) => new StreamsMember(client, groupId, id));
  const tryEpochs = async (phase: string, { memberId, memberEpoch: current }: StreamsMember) => {
    for (const [name, epoch] of boundaryCases(current, -1, 0, 2)) {
      const label = `${phase}, ${memberId} in epoch ${name}`;
      for (const partition of [0, 3]) {
        await commit(client, `${label}, task ${partition}`, groupId, {
          memberId,
          epoch,
          partition,
        });
      }
      await commit(client, `${label}, other topic`, groupId, { memberId, epoch, topic: TOPIC_B });
      await fetchOffsets(client, label, groupId, { memberId, memberEpoch: epoch });
    }
  };
  await a.join("joins");
  await a.heartbeat("changes its rack", { rackId: "r" });
  await b.join("joins");
  await a.heartbeat("must revoke");
  await tryEpochs("revoking", a);
  await reconcile("grows", [a, b]);
  for (const member of [a, b]) await tryEpochs("stable", member);
  await commit(client, "old version", groupId, { memberId: "a", epoch: a.memberEpoch, version: 8 });
  await commit(client, "no member", groupId);
  const topics = [TOPIC_A, TOPIC_B].map((name) => ({ name, partitions: [{ partitionIndex: 0 }] }));
  await client.send("with members", OffsetDelete, { groupId, topics });
  await client.send("with members", DeleteGroups, { groupsNames: [groupId] });
  for (const member of [a, b]) await member.leave();
  await commit(client, "empty", groupId, { partition: 1 });
  await client.send("empty", OffsetDelete, { groupId, topics });
  await fetchOffsets(client, "empty", groupId);
  await client.send("empty", DeleteGroups, { groupsNames: [groupId] });
  await fetchOffsets(client, "deleted", groupId);
  await a.describeGroup("deleted");
  await a.join("joins again");
});

const migration = scenario("migration", async (client) => {
  const groupId = client.unique("group");
  const member = new StreamsMember(client, groupId, "a");
  await commit(client, "without a group", groupId);
  await member.describeGroup("offsets only");
  await member.join("replaces the offsets-only group");
  await joinClassic(client, "with members", groupId);
  await sendForOtherTypes(client, "with members", groupId);
  await member.leave();
  await sendForOtherTypes(client, "empty", groupId);
  const { memberId } = await joinClassic(client, "replaces the empty group", groupId);
  await member.join("finds a classic member");
  await member.heartbeat("continues in a classic group", { memberEpoch: 2 });
  await member.leave("leaves a classic group");
  await client.send("the classic member", LeaveGroup, { groupId, members: [{ memberId }] });
  await member.join("replaces the empty classic group");
  await fetchOffsets(client, "migrated", groupId);
});

const consumerGroup = scenario("consumer group", async (client) => {
  const groupId = client.unique("group");
  const consumer = new ConsumerMember(client, "c", groupId);
  const member = new StreamsMember(client, groupId, "a");
  await consumer.join("joins");
  await member.join("finds a consumer");
  await consumer.leave("leaves");
  await member.join("finds an empty consumer group");
  await member.describeGroup("described");
});

export const STREAMS_OTHER_APIS: readonly Scenario[] = [offsets, migration, consumerGroup];
