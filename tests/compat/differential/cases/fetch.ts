/** Fetch (1): offsets, size limits, leader epochs, topic ids and fetch sessions (KIP-227). */
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { Compression } from "../../../../protocol/records/compression/compression.ts";
import { someBatch } from "../batches.ts";
import { type Target, UNKNOWN_ID, versionsOf } from "../target.ts";
import { createTopic, deleteTopics, fill } from "../topics_setup.ts";

const MANY_BYTES = 1_000_000;

/** Much longer than a normal response takes. */
const WAIT_MS = 500;

interface PartitionDraft {
  partition: number;
  fetchOffset: number;
  partitionMaxBytes?: number;
  currentLeaderEpoch?: number;
  lastFetchedEpoch?: number;
  logStartOffset?: number;
}

class RequestSender {
  private readonly ids = new Map<string, string>();

  constructor(readonly target: Target) {}

  async create(name: string, partitions: number): Promise<void> {
    await createTopic(this.target, name, { partitions });
    this.ids.set(name, await this.target.topicId(name));
  }

  topic(version: number, name: string, partitions: PartitionDraft[]): object {
    const full = partitions.map((partition) => ({ partitionMaxBytes: MANY_BYTES, ...partition }));
    return version < 13
      ? { topic: name, partitions: full }
      : { topicId: this.ids.get(name) ?? UNKNOWN_ID, partitions: full };
  }

  forgottenTopic(version: number, name: string, partitions: number[]): object {
    return version < 13
      ? { topic: name, partitions }
      : { topicId: this.ids.get(name) ?? UNKNOWN_ID, partitions };
  }

  send(label: string, version: number, topics: object[], rest: object = {}) {
    const body = { maxWaitMs: 0, minBytes: 0, maxBytes: MANY_BYTES, topics, ...rest };
    return this.target.send(label, Fetch, version, body);
  }
}

export async function testFetch(target: Target): Promise<void> {
  const sender = new RequestSender(target);
  await sender.create("fetch-one", 1);
  await sender.create("fetch-two", 2);
  await sender.create("fetch-empty", 1);
  const codecs = Object.values(Compression);
  await fill(target, "fetch-one", 0, codecs.map((compression) => someBatch(4, { compression })));
  for (const index of [0, 1]) {
    await fill(target, "fetch-two", index, [someBatch(3), someBatch(3, {}, 3)]);
  }
  for (const version of versionsOf(Fetch)) {
    await testPositions(sender, version);
    await testLimits(sender, version);
    if (version >= 7) await testSessions(sender, version);
  }
  await deleteTopics(target, ["fetch-one", "fetch-two", "fetch-empty"]);
}

async function testPositions(sender: RequestSender, version: number): Promise<void> {
  const one = (rest: Partial<PartitionDraft>) =>
    sender.topic(version, "fetch-one", [{ partition: 0, fetchOffset: 0, ...rest }]);
  const send = (label: string, topics: object[], rest: object = {}) =>
    sender.send(label, version, topics, rest);
  for (const fetchOffset of [0, 1, 4, 7, 19, 20, 21, 1000, -1, -2, Infinity, -Infinity]) {
    await send(`offset ${fetchOffset}`, [one({ fetchOffset })]);
  }
  await send("empty partition", [
    sender.topic(version, "fetch-empty", [{ partition: 0, fetchOffset: 0 }]),
  ]);
  await send("partition 9", [one({ partition: 9 })]);
  await send("partition -1", [one({ partition: -1 })]);
  await send("unknown topic", [
    sender.topic(version, "fetch-none", [{ partition: 0, fetchOffset: 0 }]),
  ]);
  await send("known and unknown", [
    sender.topic(version, "fetch-none", [{ partition: 0, fetchOffset: 0 }]),
    one({}),
  ]);
  await send("no topics", []);
  await send("no partitions", [sender.topic(version, "fetch-one", [])]);
  await send("partition twice", [
    sender.topic(version, "fetch-one", [
      { partition: 0, fetchOffset: 0 },
      { partition: 0, fetchOffset: 8 },
    ]),
  ]);
  await send("topic twice", [one({}), one({ fetchOffset: 8 })]);
  for (const currentLeaderEpoch of [-2, -1, 0, 1, 1000]) {
    await send(`leader epoch ${currentLeaderEpoch}`, [one({ currentLeaderEpoch })]);
  }
  if (version >= 12) {
    for (const lastFetchedEpoch of [-2, 0, 1, 1000]) {
      await send(`last fetched epoch ${lastFetchedEpoch}`, [one({ lastFetchedEpoch })]);
      await send(`last fetched epoch ${lastFetchedEpoch} beyond the end`, [
        one({ lastFetchedEpoch, fetchOffset: 1000 }),
      ]);
    }
  }
  for (const logStartOffset of [0, 5, 1000]) {
    await send(`log start offset ${logStartOffset}`, [one({ logStartOffset })]);
  }
  for (const isolationLevel of [0, 1, 2, -1]) {
    await send(`isolation level ${isolationLevel}`, [one({})], { isolationLevel });
  }
  for (const rackId of ["a", "r".repeat(300)]) await send("rack", [one({})], { rackId });
  for (const replicaId of [0, 1, 5, -2, -3]) {
    const replica = version < 15
      ? { replicaId }
      : { replicaState: { replicaId, replicaEpoch: -1 } };
    await send(`as replica ${replicaId}`, [one({})], replica);
  }
  if (version >= 12) await send("incorrect cluster id", [one({})], { clusterId: "not-this-one" });
}

async function testLimits(sender: RequestSender, version: number): Promise<void> {
  const two = (partitionMaxBytes: number) =>
    sender.topic(
      version,
      "fetch-two",
      [0, 1].map((partition) => ({
        partition,
        fetchOffset: 0,
        partitionMaxBytes,
      })),
    );
  for (const bytes of [-1, 0, 1, 100, 300, 500, MANY_BYTES, 2147483647]) {
    await sender.send(`partition limit ${bytes}`, version, [two(bytes)]);
    await sender.send(`limit ${bytes}`, version, [two(MANY_BYTES)], { maxBytes: bytes });
    await sender.send(`both limits ${bytes}`, version, [two(bytes)], { maxBytes: bytes });
  }
  const end = sender.topic(version, "fetch-one", [{ partition: 0, fetchOffset: 20 }]);
  for (const minBytes of [-1, 0, 1, 1e6]) {
    for (const maxWaitMs of [-1, 0, 20]) {
      await sender.send(`min bytes ${minBytes}, wait ${maxWaitMs}`, version, [end], {
        minBytes,
        maxWaitMs,
      });
    }
  }
  await sender.send("an offset out of range ends the wait", version, [
    end,
    sender.topic(version, "fetch-two", [{ partition: 0, fetchOffset: 500 }]),
  ], { minBytes: 1e6, maxWaitMs: 15_000 });
  const startMs = performance.now();
  const label = "an unknown partition does not end the wait";
  await sender.send(label, version, [
    end,
    sender.topic(version, "fetch-two", [{ partition: 5, fetchOffset: 0 }]),
  ], { minBytes: 1e6, maxWaitMs: WAIT_MS });
  const waited = performance.now() - startMs >= WAIT_MS;
  await sender.target.save(`Fetch v${version} ${label}: it waited`, `${WAIT_MS} ms`, waited);
}

async function testSessions(sender: RequestSender, version: number): Promise<void> {
  const one = (fetchOffset: number) =>
    sender.topic(version, "fetch-one", [{ partition: 0, fetchOffset }]);
  const two = (fetchOffset: number, ...partitions: number[]) =>
    sender.topic(
      version,
      "fetch-two",
      partitions.map((partition) => ({ partition, fetchOffset })),
    );
  const none = sender.topic(version, "fetch-none", [{ partition: 0, fetchOffset: 0 }]);
  const send = (
    label: string,
    topics: object[],
    sessionId: number,
    sessionEpoch: number,
    rest = {},
  ) => sender.send(`session: ${label}`, version, topics, { sessionId, sessionEpoch, ...rest });

  const response = await send("new", [one(0), two(0, 0, 1)], 0, 0);
  const id = response?.sessionId ?? 0;
  await send("nothing changed", [], id, 1);
  await send("offsets advanced", [one(20), two(6, 0, 1)], id, 2);
  await send("at the end", [], id, 3);
  await send("back", [two(3, 1)], id, 4);
  await send("one forgotten", [], id, 5, {
    forgottenTopicsData: [sender.forgottenTopic(version, "fetch-two", [0])],
  });
  await send("unknown partition forgotten", [], id, 6, {
    forgottenTopicsData: [sender.forgottenTopic(version, "fetch-none", [0])],
  });
  await send("unknown topic added", [none], id, 7);
  await send("unknown topic stays", [], id, 8);
  await send("forgotten and added", [two(0, 1)], id, 9, {
    forgottenTopicsData: [sender.forgottenTopic(version, "fetch-two", [1])],
  });
  await send("out of range", [one(500)], id, 10);
  await send("still out of range", [], id, 11);
  await send("epoch skipped", [], id, 13);
  await send("epoch repeated", [], id, 11);
  await send("correct epoch again", [one(0)], id, 12);
  await send("unknown session", [one(0)], id === 1 ? 2 : 1, 1);
  await send("unknown session recreated", [one(0)], id === 1 ? 2 : 1, 0);
  await send("session without id", [one(0)], 0, 1);
  await send("final epoch", [one(0)], id, -1);
  await send("after closing", [], id, 13);
  await send("epoch -2", [one(0)], 0, -2);
  await send("new and empty", [], 0, 0);
  await send("new with only unknown topics", [none], 0, 0);
}
