/** Share sessions: request validation, epochs, session partitions and closing (APIs 78 and 79). */
import { ZERO_UUID } from "../../../../protocol/codec/uuid.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { UNKNOWN_ID } from "../target.ts";
import { deleteTopics } from "../topics_setup.ts";
import { Queue, SHARE_LEVELS } from "./setup.ts";
import {
  ACCEPT,
  FINAL_EPOCH,
  load,
  RELEASE,
  RENEWING,
  sessionsOf,
  topicsOf,
} from "./share_session.ts";

const LONG_WAIT_MS = 3_000;

async function validation(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client);
  await load(queue);
  const [one] = sessionsOf(queue, "one");
  const memberIds = { null: null, empty: "", 36: "m".repeat(36), 37: "m".repeat(37) };
  for (const shareSessionEpoch of [0, 1, FINAL_EPOCH, -2]) {
    for (const [name, memberId] of Object.entries(memberIds)) {
      const label = `epoch ${shareSessionEpoch}, member id ${name}`;
      await one.fetch(label, { shareSessionEpoch, memberId, maxRecords: 0 });
      await one.sendAcknowledge(label, { shareSessionEpoch, memberId });
    }
    const label = `epoch ${shareSessionEpoch}, null group and member`;
    await one.fetch(label, { shareSessionEpoch, groupId: null, memberId: null });
    await one.sendAcknowledge(label, { shareSessionEpoch, groupId: null, memberId: null });
  }
  await one.fetch("opens with acknowledgements", {
    shareSessionEpoch: 0,
    ...one.with([0, 0, ACCEPT]),
  });
  if (client.level < 2) return;
  for (const field of ["maxWaitMs", "minBytes", "maxBytes", "maxRecords"]) {
    await one.fetch(`renews with ${field}`, { ...RENEWING, [field]: 1, shareSessionEpoch: 5 });
  }
  await one.fetch("opens with a renewal", RENEWING);
  await one.fetch("after opening with a renewal");
}

async function epochs(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client);
  await load(queue);
  const [one] = sessionsOf(queue, "one");
  await one.fetch("opens");
  await one.fetch("continues");
  await one.sendAcknowledge("advances the same epoch", {});
  await one.fetch("continues after an acknowledgement");
  for (const delta of [-1, 1, -100]) {
    const shareSessionEpoch = one.epoch + delta;
    await one.fetch(`epoch off by ${delta}`, { shareSessionEpoch });
    await one.sendAcknowledge(`epoch off by ${delta}`, { shareSessionEpoch });
  }
  await one.sendAcknowledge("epoch 0", { shareSessionEpoch: 0 });
  await one.fetch("survives invalid epochs");
  await one.fetch("another group", { groupId: client.unique("other"), shareSessionEpoch: 1 });
  one.epoch = 0;
  await one.fetch("opens again");
  await one.fetch("continues again");
}

async function sessionPartitions(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { partitions: 3 });
  const { topicId } = queue;
  await load(queue);
  const [one] = sessionsOf(queue, "one");
  await one.fetch("opens without partitions", { topics: [], maxWaitMs: 60_000 });
  await one.fetch("adds partition 0", one.with());
  await one.fetch("has nothing new");
  await one.fetch("adds partition 0 again", one.with());
  await one.fetch("adds partition 1", { topics: topicsOf(topicId, 1) });
  await queue.produce([2], 1);
  await queue.produce([3], 2);
  await one.acquire("gets records of partition 1");
  await one.fetch("after records");
  await one.fetch("forgets partition 1", { forgottenTopicsData: [{ topicId, partitions: [1] }] });
  await queue.produce([2], 1);
  await one.fetch("gets nothing of a forgotten partition");
  await one.sendAcknowledge("acknowledges in a forgotten partition", {
    topics: topicsOf(topicId, 1, [[0, 1, ACCEPT]]),
  });
  await one.fetch("adds and forgets partition 2", {
    topics: topicsOf(topicId, 2),
    forgottenTopicsData: [{ topicId, partitions: [2] }],
  });
  await one.fetch("forgets what it does not have", {
    forgottenTopicsData: [{ topicId, partitions: [9] }, { topicId: UNKNOWN_ID, partitions: [0] }],
  });
  await one.fetch("adds a partition twice", {
    topics: [...topicsOf(topicId, 2), ...topicsOf(topicId, 2)],
    maxWaitMs: LONG_WAIT_MS,
  });
}

async function unknownPartitions(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [2] });
  const [one, two] = sessionsOf(queue, "one", "two");
  for (const index of [9, -1]) {
    const topics = topicsOf(queue.topicId, index, [[0, 0, ACCEPT]]);
    await one.fetch(`partition ${index}`, { topics: topicsOf(queue.topicId, index) });
    await one.fetch(`partition ${index} stays in the session`);
    await one.fetch(`acknowledges partition ${index}`, { topics });
    await one.sendAcknowledge(`partition ${index}`, { topics });
  }
  for (const [name, topicId] of Object.entries({ unknown: UNKNOWN_ID, zero: ZERO_UUID })) {
    await one.sendAcknowledge(`${name} topic id`, { topics: topicsOf(topicId, 0, [[0, 0, 1]]) });
    await one.sendAcknowledge(`${name} topic id, malformed`, {
      topics: topicsOf(topicId, 0, [[1, 0, 1]]),
    });
  }
  await one.sendAcknowledge("unknown partition, malformed", {
    topics: topicsOf(queue.topicId, 9, [[1, 0, ACCEPT]]),
  });
  await two.fetch("unknown partition, max records 0", {
    shareSessionEpoch: 0,
    maxRecords: 0,
    topics: topicsOf(queue.topicId, 9),
  });
  await two.open();
  await two.acknowledge("share-partition not loaded", [0, 0, ACCEPT]);
  await two.acknowledge("no batches");
}

async function uninitialized(client: ScenarioClient): Promise<void> {
  const [one] = sessionsOf(await Queue.create(client, { batches: [2] }), "one");
  const groupId = client.unique("uninitialized");
  await one.fetch("first", { groupId, maxWaitMs: LONG_WAIT_MS });
  await one.fetch("second", { groupId, maxWaitMs: LONG_WAIT_MS });
}

async function closing(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [4] });
  const [one, two, three, four] = sessionsOf(queue, "one", "two", "three", "four");
  await one.acquire("one acquires");
  await two.fetch("two gets nothing");
  await four.fetch("four gets nothing");
  await one.close("one closes and accepts one record", one.with([0, 0, ACCEPT]));
  await two.acquire("two gets the rest");
  await one.fetch("one has no session", { shareSessionEpoch: 1 });
  await one.close("one closes again");
  await two.fetch("two closes with a fetch", {
    shareSessionEpoch: FINAL_EPOCH,
    ...two.with([1, 1, ACCEPT]),
  });
  await three.acquire("three gets the rest");
  await client.disconnect("three");
  await four.acquire("four gets the records of the lost connection");
  await three.fetch("three has no session");
  await queue.describeOffsets("at the end");
}

async function replacing(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [4] });
  const [one, two] = sessionsOf(queue, "one", "two");
  await one.acquire("one acquires");
  one.epoch = 0;
  await one.fetch("one replaces its session");
  await two.fetch("the records stay acquired");
  await one.acknowledge("one still holds them", [0, 1, ACCEPT], [2, 3, RELEASE]);
  await two.acquire("two gets the released records");
}

async function waiting(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [1] });
  const [one] = sessionsOf(queue, "one");
  await one.acquire("loads");
  const pending = one.fetch("is woken by an append", { maxWaitMs: 60_000 });
  await queue.produce([2]);
  await pending;
  await queue.produce([2]);
  await one.fetch("max records 0", { maxRecords: 0, maxWaitMs: 60_000 });
  await one.fetch("max bytes 0", { maxBytes: 0, maxWaitMs: 60_000 });
  await one.fetch("min bytes not reached", { minBytes: 100_000, maxWaitMs: 100 });
  await one.fetch("min bytes 0", { minBytes: 0, maxWaitMs: 100 });
  await one.fetch("negative wait", { maxWaitMs: -1 });
}

/** Kafka fails the whole request. */
async function unknownTopicId(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [2] });
  const [one, two] = sessionsOf(queue, "one", "two");
  await one.fetch("unknown", { topics: topicsOf(UNKNOWN_ID, 0) });
  await two.acquire("before the deletion");
  await deleteTopics(client.target, [queue.topic]);
  await two.acknowledge("deleted", [0, 1, ACCEPT]);
  await two.fetch("deleted");
}

export const SESSIONS: readonly Scenario[] = [
  { title: "validation", levels: SHARE_LEVELS, run: validation },
  { title: "session epochs", levels: SHARE_LEVELS, run: epochs },
  { title: "session partitions", levels: SHARE_LEVELS, run: sessionPartitions },
  { title: "unknown partitions", levels: SHARE_LEVELS, run: unknownPartitions },
  { title: "uninitialized state", levels: SHARE_LEVELS, run: uninitialized },
  { title: "closing", levels: SHARE_LEVELS, run: closing },
  { title: "replacing a session", levels: SHARE_LEVELS, run: replacing },
  { title: "waiting", levels: SHARE_LEVELS, run: waiting },
  { title: "fetching a missing topic id", levels: SHARE_LEVELS, run: unknownTopicId },
];
