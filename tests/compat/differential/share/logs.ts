/** Share groups on logs with transactions, compaction and retention, and `share.auto.offset.reset`. */
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { DeleteRecords } from "../../../../protocol/messages/21_delete_records.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { batchesOf, readRecords } from "../../../../protocol/records/read.ts";
import { BASE_TIME } from "../batches.ts";
import { LATEST } from "../groups/levels.ts";
import { until } from "../groups/setup.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { fill } from "../topics_setup.ts";
import { TransactionalProducer } from "../transactions/transactional_producer.ts";
import { ShareMember } from "./members.ts";
import { Queue, setStartOffset } from "./setup.ts";
import {
  ACCEPT,
  acksOf,
  type FetchFields,
  GAP,
  RECORD_LIMIT,
  RELEASE,
  sessionsOf,
} from "./share_session.ts";

const MODES: Readonly<Record<string, FetchFields>> = {
  "all": {},
  "one batch": { maxRecords: 1 },
  // This limit never ends inside an aborted batch, which Takhin would skip entirely.
  "record_limit": { shareAcquireMode: RECORD_LIMIT, maxRecords: 2 },
};

/** Enough fetches to consume each log in every mode. */
const FETCHES = 9;
/** Long enough for a share-partition to load. */
const LOAD_WAIT_MS = 1_000;

/** Five minutes later than the other records, and the same for both brokers. */
const RECENT_TIME = BASE_TIME + 300_000;

const text = new TextEncoder();

/** Fetches and accepts records in rounds. */
async function drain(queue: Queue, label: string, fields: FetchFields): Promise<void> {
  const [one] = sessionsOf(queue, label);
  for (let round = 0; round < FETCHES; round++) {
    // A fetch that reads only aborted records is empty on Kafka, but continues reading on Takhin.
    const acquired = await one.acquire(`${label} ${round}`, fields, round === 0 ? undefined : 3);
    await one.acknowledge(`${label} ${round}`, ...acksOf(acquired, ACCEPT));
  }
  await queue.describeOffsets(label);
}

function transactions(isolation: string, fields: FetchFields): Scenario["run"] {
  return async (client) => {
    const groupConfigs = { "share.isolation.level": isolation };
    const queue = await Queue.create(client, { groupConfigs });
    const [first, second] = ["first", "second"].map((name) =>
      new TransactionalProducer(client, name, client.unique(name))
    );
    const partitions = { [queue.topic]: [0] };
    for (const each of [first, second]) await each.initWithRetries("init");
    await first.write("0-1", partitions);
    await second.write("2-3", partitions);
    await first.write("4-5", partitions);
    await second.finish("6, abort", false);
    await first.finish("7, commit", true);
    await second.write("8-9", partitions);
    await second.finish("10, abort", false);
    await queue.produce([2]);
    await first.write("13-14", partitions);
    await queue.produce([1]);
    await drain(queue, "open transaction", fields);
    await first.finish("16, abort", false);
    await queue.produce([1]);
    await drain(queue, "aborted", fields);
  };
}

/** Appends batches with one record per key. Each batch starts a new segment. */
async function produceKeys(queue: Queue, from: number, batches: readonly string[]): Promise<void> {
  const built = batches.map((keys, i) =>
    buildBatch([...keys].map((key) => ({
      key: text.encode(key),
      value: text.encode(key),
      timestamp: BASE_TIME + 10 * (from + i),
    })))
  );
  await fill(queue.client.target, queue.topic, 0, built);
}

async function untilCompacted({ client, topic }: Queue, expectedKeys: string): Promise<void> {
  await until(`${topic} was not compacted`, client.target, async () => {
    let keys = "";
    for (let fetchOffset = 0, before = -1; fetchOffset > before;) {
      before = fetchOffset;
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 100_000 }];
      const { responses } = await client.target.get(Fetch, 12, { topics: [{ topic, partitions }] });
      for (const batch of batchesOf(responses[0].partitions[0].records as Uint8Array)) {
        for (const { key } of readRecords(batch)) keys += String.fromCharCode(...key!);
        fetchOffset = batch.lastOffset + 1;
      }
    }
    return keys === expectedKeys;
  });
}

const COMPACTED = {
  "cleanup.policy": "compact",
  "segment.ms": "1",
  "min.cleanable.dirty.ratio": "0",
};

function compacted(fields: FetchFields): Scenario["run"] {
  return async (client) => {
    const queue = await Queue.create(client, { topicConfigs: COMPACTED });
    await produceKeys(queue, 0, ["aa", "abca", "dd", "dedf", "ad", "z"]);
    await untilCompacted(queue, "bcefadz");
    await drain(queue, "one", fields);
  };
}

async function compactedInFlight(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { topicConfigs: COMPACTED });
  const [one] = sessionsOf(queue, "one");
  await produceKeys(queue, 0, ["abcd"]);
  await one.acquire("acquires");
  await one.acknowledge("releases three", [0, 2, RELEASE]);
  await produceKeys(queue, 1, ["abcd", "z"]);
  await untilCompacted(queue, "abcdz");
  await one.acquire("skips the removed records", { maxRecords: 4 });
  await one.acknowledge("acknowledges a removed record", [3, 3, GAP], [4, 7, ACCEPT]);
  await one.acquire("continues");
}

async function deleteRecords({ client, topic }: Queue, offset: number): Promise<void> {
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, offset }] }];
  await client.send(`to ${offset}`, DeleteRecords, { topics, timeoutMs: 3_000 });
}

async function retention(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [2, 2, 2, 2, 2, 2] });
  const [one] = sessionsOf(queue, "one");
  await deleteRecords(queue, 2);
  await one.acquire("starts at the log start offset", { maxRecords: 4, batchSize: 2 });
  await one.acknowledge("releases two", [2, 3, RELEASE]);
  await deleteRecords(queue, 8);
  await one.acquire("skips the deleted records", { maxRecords: 2 });
  await one.acknowledge("accepts deleted records", [4, 5, ACCEPT]);
  await one.acknowledge("accepts the others", [8, 9, ACCEPT]);
  await queue.describeOffsets("at the end");
}

function offsetReset(strategy: string): Scenario["run"] {
  return async (client) => {
    // This duration reaches back to halfway between the old and the recent records.
    const seconds = Math.round((Date.now() - (BASE_TIME + RECENT_TIME) / 2) / 1000);
    const value = strategy === "by_duration" ? `by_duration:PT${seconds}S` : strategy;
    const groupConfigs = { "share.auto.offset.reset": value };
    const queue = await Queue.create(client, { batches: [2, 2], startOffset: -1, groupConfigs });
    const [one] = sessionsOf(queue, "one");
    const recent = () => buildBatch([{ value: text.encode("v"), timestamp: RECENT_TIME }]);
    await deleteRecords(queue, 2);
    await fill(client.target, queue.topic, 0, [recent()]);
    await queue.describeOffsets("before the first fetch");
    const acquired = await one.fetch("first", { maxWaitMs: LOAD_WAIT_MS });
    await fill(client.target, queue.topic, 0, [recent()]);
    acquired.push(...await one.acquire("second"));
    await one.acknowledge("accepts", ...acksOf(acquired, ACCEPT));
    await queue.describeOffsets("at the end");
  };
}

/** Resetting the offsets fences a share-partition that is still loaded. */
async function resetWhileLoaded(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [2, 2] });
  const [one] = sessionsOf(queue, "one");
  await one.acquire("acquires");
  // The state epoch is the group epoch, which only a membership change increases.
  const member = new ShareMember(client, "one", queue.groupId);
  await member.join("joins", [queue.topic]);
  await member.leave("leaves");
  await setStartOffset(client, queue.groupId, queue.topic, 1, 2);
  await one.acknowledge("after the reset", [0, 3, ACCEPT]);
  await one.acquire("starts at the new offset");
}

/** Kafka stores the resolved start offset only with the first acknowledgement. */
async function storedStart(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [2], startOffset: -1 });
  await sessionsOf(queue, "one")[0].fetch("gets nothing", { maxWaitMs: LOAD_WAIT_MS });
  await queue.describeOffsets("start offset after loading");
}

/** Kafka returns OFFSET_NOT_AVAILABLE until a record is recent enough. */
async function noRecentRecord(client: ScenarioClient): Promise<void> {
  const groupConfigs = { "share.auto.offset.reset": "by_duration:PT1M" };
  const queue = await Queue.create(client, { batches: [2], startOffset: -1, groupConfigs });
  await sessionsOf(queue, "one")[0].fetch("no recent record", { maxWaitMs: LOAD_WAIT_MS });
}

/** Kafka counts deleted records as lag, and delivers them if their batch still exists. */
async function logStartInsideBatch(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [4, 4] });
  await deleteRecords(queue, 6);
  await queue.describeOffsets("deleted records");
  await sessionsOf(queue, "one")[0].acquire("deleted records");
}

export const LOGS: readonly Scenario[] = Object.entries<Scenario["run"]>({
  ...Object.fromEntries(
    Object.entries(MODES).flatMap(([mode, fields]) => [
      [`read_uncommitted, ${mode}`, transactions("read_uncommitted", fields)],
      [`read_committed, ${mode}`, transactions("read_committed", fields)],
      [`compacted, ${mode}`, compacted(fields)],
    ]),
  ),
  "compacted in flight": compactedInFlight,
  "retention": retention,
  "reset to earliest": offsetReset("earliest"),
  "reset to latest": offsetReset("latest"),
  "reset by duration": offsetReset("by_duration"),
  "reset while loaded": resetWhileLoaded,
  "stored start": storedStart,
  "reset by duration, old records": noRecentRecord,
  "log start inside a batch": logStartInsideBatch,
}).map(([title, run]) => ({ title, levels: LATEST, run }));
