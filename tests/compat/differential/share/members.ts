/** Share group membership and assignment: APIs 76 and 77. */
import { CreatePartitions } from "../../../../protocol/messages/37_create_partitions.ts";
import { ShareGroupHeartbeat } from "../../../../protocol/messages/76_share_group_heartbeat.ts";
import { ShareGroupDescribe } from "../../../../protocol/messages/77_share_group_describe.ts";
import { DescribeShareGroupOffsets } from "../../../../protocol/messages/90_describe_share_group_offsets.ts";
import type { Draft } from "../../../../protocol/schema/schema.ts";
import { LATEST } from "../groups/levels.ts";
import { GROUP_SIZE_MAX, SESSION_MS_MIN } from "../groups/node_configs.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { deleteTopics } from "../topics_setup.ts";
import { Queue } from "./setup.ts";

type Fields = Draft<typeof ShareGroupHeartbeat.request>;

/** A share group member in a scenario. It tracks its epoch. */
export class ShareMember {
  memberEpoch = 0;

  /** `name` is the member id and the name of the connection. */
  constructor(readonly client: ScenarioClient, readonly name: string, readonly groupId: string) {}

  private get identity(): Fields {
    return { groupId: this.groupId, memberId: this.name, memberEpoch: this.memberEpoch };
  }

  /** Ties in the assignor follow hash order in Kafka, so only partition counts are compared. */
  private get options() {
    return { as: this.name, countsOnly: true };
  }

  async heartbeat(label: string, fields: Fields = {}): Promise<void> {
    const request = { ...this.identity, ...fields };
    const response = await this.client.send(label, ShareGroupHeartbeat, request, this.options);
    if (response.errorCode === 0) this.memberEpoch = response.memberEpoch;
  }

  join(label: string, subscribedTopicNames: string[], fields: Fields = {}): Promise<void> {
    return this.heartbeat(label, { memberEpoch: 0, subscribedTopicNames, ...fields });
  }

  leave(label: string): Promise<void> {
    return this.heartbeat(label, { memberEpoch: -1 });
  }

  /** Sends heartbeats until the member gets `count` partitions, which are initialized first. */
  async untilAssigned(label: string, count: number): Promise<void> {
    await this.client.until(label, ShareGroupHeartbeat, () => this.identity, (response) => {
      if (response.errorCode !== 0) return true;
      this.memberEpoch = response.memberEpoch;
      return response.assignment?.topicPartitions.flatMap((t) => t.partitions).length === count;
    }, this.options);
  }
}

function describe(client: ScenarioClient, label: string, groupId: string): Promise<unknown> {
  return client.send(label, ShareGroupDescribe, { groupIds: [groupId] }, { countsOnly: true });
}

async function validation(client: ScenarioClient): Promise<void> {
  const { topic } = await Queue.create(client);
  const cases: Record<string, Fields> = {
    "empty group id": { groupId: "" },
    "blank group id": { groupId: " " },
    "empty member id": { memberId: "" },
    "blank member id": { memberId: " " },
    "member id of 36": { memberId: "m".repeat(36) },
    "member id of 37": { memberId: "m".repeat(37) },
    "empty rack": { rackId: "" },
    "rack": { rackId: "a" },
    "null topics": { subscribedTopicNames: null },
    "no topics": { subscribedTopicNames: [] },
    "unknown topic": { subscribedTopicNames: ["share-none"] },
    "invalid topic": { subscribedTopicNames: ["", "a b"] },
    "topic twice": { subscribedTopicNames: [topic, topic] },
    "epoch 1": { memberEpoch: 1 },
    "epoch -1": { memberEpoch: -1 },
    "epoch -2": { memberEpoch: -2 },
    "empty group and member ids": { groupId: "", memberId: "" },
  };
  for (const [i, [label, fields]] of Object.entries(cases).entries()) {
    const groupId = client.unique(`g${i}.`);
    await new ShareMember(client, "one", groupId).join(label, [topic], fields);
  }
  const groupIds = ["", client.unique("none"), client.unique("g10."), client.unique("g10.")];
  await client.send("several", ShareGroupDescribe, { groupIds, includeAuthorizedOperations: true });
  await client.send("none", ShareGroupDescribe, { groupIds: [] });
}

async function lifecycle(client: ScenarioClient): Promise<void> {
  const { topic } = await Queue.create(client, { partitions: 3 });
  const groupId = client.unique("new");
  const one = new ShareMember(client, "one", groupId);
  await one.join("joins", [topic], { rackId: "a" });
  await one.untilAssigned("gets the initialized partitions", 3);
  await describe(client, "stable", groupId);
  await client.send("initialized", DescribeShareGroupOffsets, {
    groups: [{ groupId, topics: null }],
  });
  await one.heartbeat("no change");
  await one.heartbeat("same topics", { subscribedTopicNames: [topic] });
  await one.heartbeat("new rack", { rackId: "b" });
  await one.heartbeat("unknown member", { memberId: "two" });
  await one.heartbeat("unknown member leaves", { memberId: "two", memberEpoch: -1 });
  const epoch = one.memberEpoch;
  for (const delta of [1, -1, -2]) {
    await one.heartbeat(`epoch off by ${delta}`, { memberEpoch: epoch + delta });
  }
  await one.join("rejoins", [topic]);
  await one.heartbeat("unsubscribes", { subscribedTopicNames: [] });
  await describe(client, "unsubscribed", groupId);
  await one.heartbeat("subscribes again", { subscribedTopicNames: [topic] });
  await one.leave("leaves");
  await describe(client, "empty", groupId);
  await one.leave("leaves again");
  await one.join("joins the empty group", [topic]);
}

function assignment(partitions: number): Scenario["run"] {
  return async (client) => {
    const { topic, groupId } = await Queue.create(client, { partitions });
    const members = Array.from(
      { length: GROUP_SIZE_MAX + 1 },
      (_, i) => new ShareMember(client, `m${i}`, groupId),
    );
    // With a partition count that the members cannot divide evenly, hash order decides who gets more.
    for (const member of members) await member.join(`${member.name} joins`, [topic]);
    await describe(client, "before the heartbeats", groupId);
    for (const member of members) await member.heartbeat(`${member.name} catches up`);
    await members[0].join("a member of a full group rejoins", [topic]);
    await members[1].leave("m1 leaves");
    for (const member of members) await member.heartbeat(`${member.name} afterward`);
    await describe(client, "at the end", groupId);
  };
}

async function topicChanges(client: ScenarioClient): Promise<void> {
  const { topic, groupId } = await Queue.create(client, { partitions: 2 });
  const [one, two] = ["one", "two"].map((name) => new ShareMember(client, name, groupId));
  const other = await Queue.create(client, { name: "other-", partitions: 3 });
  await one.join("one joins", [topic]);
  await two.join("two joins with another topic", [other.topic]);
  await two.untilAssigned("two gets its topic", 3);
  await one.heartbeat("one keeps its topic");
  await client.sendUnsaved(CreatePartitions, {
    topics: [{ name: topic, count: 4, assignments: null }],
    timeoutMs: 3_000,
  });
  await one.untilAssigned("one gets the new partitions", 4);
  await deleteTopics(client.target, [other.topic]);
  await two.untilAssigned("two loses the deleted topic", 0);
  await describe(client, "at the end", groupId);
  await client.send("at the end", DescribeShareGroupOffsets, {
    groups: [{ groupId, topics: null }],
  });
}

async function sessionTimeout(client: ScenarioClient): Promise<void> {
  const { topic, groupId } = await Queue.create(client, {
    groupConfigs: {
      "share.session.timeout.ms": String(SESSION_MS_MIN),
      "share.heartbeat.interval.ms": "500",
    },
  });
  const one = new ShareMember(client, "one", groupId);
  await one.join("joins", [topic]);
  await client.until(
    "timed out",
    ShareGroupDescribe,
    { groupIds: [groupId] },
    ({ groups }) => groups[0]?.members.length === 0,
  );
  await one.heartbeat("too late");
}

export const MEMBERS: readonly Scenario[] = [
  { title: "heartbeat validation", levels: LATEST, run: validation },
  { title: "member lifecycle", levels: LATEST, run: lifecycle },
  { title: "one partition", levels: LATEST, run: assignment(1) },
  { title: "twelve partitions", levels: LATEST, run: assignment(12) },
  { title: "topic changes", levels: LATEST, run: topicChanges },
  { title: "session timeout", levels: LATEST, run: sessionTimeout },
];
