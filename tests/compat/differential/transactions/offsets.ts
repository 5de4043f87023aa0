/**
 * Transactional offsets: AddOffsetsToTxn, TxnOffsetCommit, and OffsetFetch during an open
 * transaction.
 */
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { OffsetDelete } from "../../../../protocol/messages/47_offset_delete.ts";
import { DeleteGroups } from "../../../../protocol/messages/42_delete_groups.ts";
import { TxnOffsetCommit } from "../../../../protocol/messages/28_txn_offset_commit.ts";
import { joinAndSyncAlone } from "../groups/classic_member.ts";
import { ConsumerMember } from "../groups/consumer_member.ts";
import { boundaryCases, commitTopics, offsetFetchRequest } from "../groups/requests.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { versionsOf } from "../target.ts";
import { TOPIC_A, TOPIC_B } from "./setup.ts";
import {
  BUMP_LEVEL,
  LEVELS,
  SOME_LEVELS,
  TOPIC_ID_LEVEL,
  TransactionalProducer,
} from "./transactional_producer.ts";

/** Starting at this version, TxnOffsetCommit identifies the group member (KIP-447). */
const MEMBER_LEVEL = 3;

/** Fetches the committed offsets, with and without `requireStable` in versions that support it. */
async function offsetsOf(
  label: string,
  client: ScenarioClient,
  groupId: string,
  ids: ReadonlyMap<string, string>,
): Promise<void> {
  for (const version of versionsOf(OffsetFetch as never)) {
    if (client.level < BUMP_LEVEL && version !== 9) continue;
    for (const stable of version < 7 ? [undefined] : [false, true]) {
      for (const topics of [{ [TOPIC_A]: [0, 1] }, null]) {
        if (topics === null && version < 2) continue;
        const what = `${topics === null ? "all" : "some"}${stable ? ", stable" : ""}`;
        const body = offsetFetchRequest(version, ids, [{ groupId, topics }], stable);
        await client.send(`${label}: ${what}`, OffsetFetch, body, { version });
      }
    }
  }
}

async function commits(client: ScenarioClient): Promise<void> {
  const ids = new Map([
    [TOPIC_A, await client.target.topicId(TOPIC_A)],
    [TOPIC_B, await client.target.topicId(TOPIC_B)],
  ]);
  const one = new TransactionalProducer(client, "one", client.unique("one"));
  const group = client.unique("group");
  await one.addOffsets("unknown id", group, one.as({ producerId: 7, producerEpoch: 0 }));
  await one.addOffsets("no id", group, one.as({ transactionalId: "" }));
  await one.commitOffset("unknown id", group, [TOPIC_A, 0, 1], {
    as: one.as({ producerId: 7, producerEpoch: 0 }),
  });
  await one.init("init");
  await one.commitOffset("not added", group, [TOPIC_A, 0, 1]);
  await one.waitForStableState("not added: described");
  if (client.level >= BUMP_LEVEL) await one.finish("not added: aborts", false);
  for (const [name, producerEpoch] of boundaryCases(one.producerEpoch, -1)) {
    await one.addOffsets(`epoch ${name}`, group, one.as({ producerEpoch }));
  }
  await one.addOffsets("another", group, one.as({ producerId: one.producerId + 1_000_000 }));
  await one.addOffsets("no group", "");
  await one.waitForStableState("added: described");
  await one.commitOffset("first", group, [TOPIC_A, 0, 5]);
  await one.commitOffset("second", group, [TOPIC_A, 1, 6]);
  await offsetsOf("open", client, group, ids);
  await one.commitOffset("no group", "", [TOPIC_A, 0, 5]);
  await one.commitOffset("unknown topic", group, ["transactions-none", 0, 5]);
  await one.commitOffset("partition 9", group, [TOPIC_A, 9, 5]);
  await one.commitOffset("partition -1", group, [TOPIC_A, -1, 5]);
  await one.commitOffset("offset -1", group, [TOPIC_A, 2, -1]);
  await one.commitOffset("another id", group, [TOPIC_A, 0, 7], {
    as: one.as({ transactionalId: client.unique("another") }),
  });
  await one.commitOffset("empty id", group, [TOPIC_A, 0, 7], {
    as: one.as({ transactionalId: "" }),
  });
  for (const [name, producerEpoch] of boundaryCases(one.producerEpoch, -1)) {
    if (name === "current") continue;
    await one.commitOffset(`epoch ${name}`, group, [TOPIC_A, 2, 7], {
      as: one.as({ producerEpoch }),
    });
  }
  await several(client, one, group);
  await one.waitForStableState("described");
  await client.send("offsets of open transactions are not deleted", OffsetDelete, {
    groupId: group,
    topics: [{ name: TOPIC_A, partitions: [{ partitionIndex: 0 }] }],
  });
  await one.finish("commits", true);
  await offsetsOf("committed", client, group, ids);
  await one.addOffsets("second: add", group);
  await one.commitOffset("second: commit", group, [TOPIC_A, 0, 9]);
  await client.send("plain commit meanwhile", OffsetCommit, {
    groupId: group,
    topics: commitTopics(9, ids, { [TOPIC_A]: [{ partition: 1, offset: 20 }] }),
  }, { version: 9 });
  await offsetsOf("second open", client, group, ids);
  await client.send("group with an open transaction is deleted", DeleteGroups, {
    groupsNames: [group],
  });
  await one.finish("second aborts", false);
  await offsetsOf("aborted", client, group, ids);
  await interleavedCommit(client, one, ids);
}

/** A plain commit writes to a partition that has a pending transactional offset. */
async function interleavedCommit(
  client: ScenarioClient,
  one: TransactionalProducer,
  ids: ReadonlyMap<string, string>,
): Promise<void> {
  await one.addOffsets("third: add", client.unique("third"));
  await one.commitOffset("third: commit", client.unique("third"), [TOPIC_B, 0, 3]);
  await client.send("third: plain commit of the same", OffsetCommit, {
    groupId: client.unique("third"),
    topics: commitTopics(9, ids, { [TOPIC_B]: [{ partition: 0, offset: 8 }] }),
  }, { version: 9 });
  await one.finish("third commits", true);
  await offsetsOf("third", client, client.unique("third"), ids);
}

async function several(
  client: ScenarioClient,
  one: TransactionalProducer,
  groupId: string,
): Promise<void> {
  const offset = (partitionIndex: number, committedMetadata: string | null = "") => ({
    partitionIndex,
    committedOffset: 3,
    committedMetadata,
    ...(client.level < 2 ? {} : { committedLeaderEpoch: 0 }),
  });
  const send = async (label: string, named: { name: string; partitions: object[] }[]) => {
    const topics = [];
    for (const { name, partitions } of named) {
      topics.push({ ...await one.topicFields(name), partitions });
    }
    await client.send(`several: ${label}`, TxnOffsetCommit, { ...one.identity, groupId, topics });
  };
  await send("no topics", []);
  await send("no partitions", [{ name: TOPIC_A, partitions: [] }]);
  await send("two topics", [
    { name: TOPIC_A, partitions: [offset(2), offset(3, null)] },
    { name: TOPIC_B, partitions: [offset(1, "m")] },
  ]);
  await send("valid and invalid", [
    { name: TOPIC_A, partitions: [offset(2, "m".repeat(5_000)), offset(3, "n")] },
    { name: "transactions-none", partitions: [offset(0)] },
  ]);
  await send("partition twice", [{ name: TOPIC_A, partitions: [offset(2, "a"), offset(2, "b")] }]);
}

/** Transactional commits from members and non-members of a group. */
async function members(client: ScenarioClient): Promise<void> {
  const group = client.unique("group");
  const member = await joinAndSyncAlone(client, "member", group);
  const one = new TransactionalProducer(client, "one", client.unique("one"));
  await one.init("init");
  if (client.level < BUMP_LEVEL) await one.addOffsets("add", group);
  const { memberId, generationId } = member;
  const at = [TOPIC_A, 0, 1] as const;
  await one.commitOffset("without member fields", group, at);
  if (client.level >= MEMBER_LEVEL) {
    for (const [name, generation] of boundaryCases(generationId, -1)) {
      await one.commitOffset(`generation ${name}`, group, at, {
        memberId,
        generationId: generation,
      });
    }
    await one.commitOffset("another member", group, at, { memberId: "x", generationId });
    await one.commitOffset("no member", group, at, { memberId: "", generationId });
    await one.commitOffset("unknown instance", group, at, {
      memberId,
      generationId,
      groupInstanceId: "i",
    });
    const none = client.unique("none");
    if (client.level < BUMP_LEVEL) await one.addOffsets("add unknown group", none);
    await one.commitOffset("unknown group, as a member", none, at, { memberId, generationId });
  }
  await one.finish("commits", true);
  const ids = new Map([[TOPIC_A, await client.target.topicId(TOPIC_A)]]);
  await offsetsOf("committed", client, group, ids);
  await member.leave("leaves");
}

/** Version 6 reports the errors of the consumer protocol, which earlier versions translate. */
async function memberEpochs(client: ScenarioClient): Promise<void> {
  const group = client.unique("group");
  const member = new ConsumerMember(client, "member", group);
  await member.join("joins");
  const one = new TransactionalProducer(client, "one", client.unique("one"));
  await one.init("init");
  for (const [who, memberId] of [["member", member.memberId], ["unknown", "x"], ["none", ""]]) {
    for (const [name, generationId] of boundaryCases(member.memberEpoch, -1)) {
      const fields = { memberId, generationId };
      await one.commitOffset(`${who}, epoch ${name}`, group, [TOPIC_A, 0, 1], fields);
    }
  }
  await one.finish("commits", true);
  await member.leave("leaves");
}

export const OFFSETS: readonly Scenario[] = [
  { title: "offsets", levels: [...LEVELS, TOPIC_ID_LEVEL], run: commits },
  { title: "members", levels: [...SOME_LEVELS, TOPIC_ID_LEVEL], run: members },
  { title: "member epochs", levels: [BUMP_LEVEL, TOPIC_ID_LEVEL], run: memberEpochs },
];
