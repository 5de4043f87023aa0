/** Share group offsets: APIs 90 to 92. */
import { ShareGroupDescribe } from "../../../../protocol/messages/77_share_group_describe.ts";
import { ReadShareGroupStateSummary } from "../../../../protocol/messages/87_read_share_group_state_summary.ts";
import { DescribeShareGroupOffsets } from "../../../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../../../protocol/messages/91_alter_share_group_offsets.ts";
import { DeleteShareGroupOffsets } from "../../../../protocol/messages/92_delete_share_group_offsets.ts";
import { LATEST } from "../groups/levels.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { ShareMember } from "./members.ts";
import { DESCRIBE_OPTIONS, Queue, setStartOffset } from "./setup.ts";

const UNKNOWN_TOPIC = "share-none";

async function describing(client: ScenarioClient): Promise<void> {
  const { groupId, topic } = await Queue.create(client, {
    batches: [5],
    partitions: 2,
    startOffset: 2,
  });
  const other = await Queue.create(client, { name: "other-" });
  const named = (topicName: string, ...partitions: number[]) => ({ topicName, partitions });
  const cases = {
    "all topics": null,
    "no topics": [],
    "one partition": [named(topic, 1)],
    "unknown topic": [named(UNKNOWN_TOPIC, 0)],
    "topic without state": [named(other.topic, 0)],
    "several topics": [named(topic, 0), named(other.topic, 0), named(UNKNOWN_TOPIC, 0)],
  };
  const groups = { known: groupId, unknown: client.unique("none"), empty: "" };
  for (const [name, topics] of Object.entries(cases)) {
    for (const [kind, groupId] of Object.entries(groups)) {
      await client.send(`${kind} group, ${name}`, DescribeShareGroupOffsets, {
        groups: [{ groupId, topics }],
      });
    }
  }
  for (const partitions of [[], [-1], [0, 9]]) {
    await client.send(`invalid partitions [${partitions}]`, DescribeShareGroupOffsets, {
      groups: [{ groupId, topics: [named(topic, ...partitions)] }],
    }, { timeoutMs: 1_000 });
  }
  await client.send("no groups", DescribeShareGroupOffsets, { groups: [] });
  await client.send("several groups", DescribeShareGroupOffsets, {
    groups: [groupId, other.groupId, groupId].map((groupId) => ({ groupId, topics: null })),
  }, DESCRIBE_OPTIONS);
}

async function altering(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [5], partitions: 2 });
  const { topic, topicId } = queue;
  const groupId = client.unique("new");
  const at = (topicName: string, startOffset: number, ...indexes: number[]) => ({
    topicName,
    partitions: indexes.map((partitionIndex) => ({ partitionIndex, startOffset })),
  });
  const cases = {
    "no topics": [],
    "one partition": [at(topic, 3, 1)],
    "both partitions": [at(topic, 1, 0, 1)],
    "no partitions": [at(topic, 2)],
    "unknown partition": [at(topic, 4, 0, 9)],
    "unknown topic": [at(UNKNOWN_TOPIC, 0, 0), at(topic, 5, 1)],
    "offset -1": [at(topic, -1, 0)],
    "offset -2": [at(topic, -2, 1)],
  };
  for (const [label, topics] of Object.entries(cases)) {
    await client.send(label, AlterShareGroupOffsets, { groupId, topics });
    await client.send(label, DescribeShareGroupOffsets, { groups: [{ groupId, topics: null }] });
    await client.send(label, ShareGroupDescribe, { groupIds: [groupId] });
    await client.send(label, ReadShareGroupStateSummary, {
      groupId,
      topics: [{ topicId, partitions: [{ partition: 0 }, { partition: 1 }] }],
    });
  }
  const topics = [at(topic, 0, 0), at(UNKNOWN_TOPIC, 0, 0)];
  await client.send("empty group id", AlterShareGroupOffsets, { groupId: "", topics });
  await new ShareMember(client, "one", groupId).join("joins", [UNKNOWN_TOPIC]);
  await client.send("with a member", AlterShareGroupOffsets, { groupId, topics });
}

/** Kafka reports a negative lag. */
async function beyondTheEnd(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [5], startOffset: 9 });
  await queue.describeOffsets("lag");
}

async function deleting(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [5], partitions: 2, startOffset: 2 });
  const other = await Queue.create(client, { name: "other-" });
  const third = await Queue.create(client, { name: "third-" });
  const { groupId, topic } = queue;
  await setStartOffset(client, groupId, other.topic, 1, 0);
  const remove = (label: string, groupId: string, ...names: string[]) =>
    client.send(label, DeleteShareGroupOffsets, {
      groupId,
      topics: names.map((topicName) => ({ topicName })),
    });
  for (const [kind, id] of Object.entries({ empty: "", unknown: client.unique("none") })) {
    await remove(`${kind} group`, id, topic);
    await remove(`${kind} group, no topics`, id);
  }
  const one = new ShareMember(client, "one", groupId);
  await one.join("joins", [topic]);
  await remove("with a member", groupId, topic);
  await one.leave("leaves");
  await remove("no topics", groupId);
  await remove("unknown topic", groupId, UNKNOWN_TOPIC);
  await remove("topic without state", groupId, third.topic);
  await remove("several topics", groupId, topic, third.topic, UNKNOWN_TOPIC);
  await queue.describeOffsets("afterward");
  await remove("again", groupId, topic);
  await client.send("afterward", ShareGroupDescribe, { groupIds: [groupId] });
  await one.join("joins again", [topic]);
  await one.untilAssigned("the topic is initialized again", 2);
  await queue.describeOffsets("initialized again");
}

export const OFFSETS: readonly Scenario[] = [
  { title: "describing offsets", levels: [0, 1], run: describing },
  { title: "altering offsets", levels: LATEST, run: altering },
  { title: "start offset beyond the end", levels: LATEST, run: beyondTheEnd },
  { title: "deleting offsets", levels: LATEST, run: deleting },
];
