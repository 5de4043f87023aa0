/** Which records a ShareFetch acquires: modes, batch size, the in-flight limit and redelivery. */
import { someBatch } from "../batches.ts";
import { LATEST } from "../groups/levels.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { LOCK_MS_MIN, Queue, SHARE_LEVELS } from "./setup.ts";
import {
  ACCEPT,
  acksOf,
  type FetchFields,
  RECORD_LIMIT,
  RELEASE,
  sessionsOf,
  topicsOf,
} from "./share_session.ts";

const exactly = (maxRecords: number) => ({ shareAcquireMode: RECORD_LIMIT, maxRecords });

/** Fetches three times with the same limits, releases everything, and fetches twice more. */
function withLimits(fields: FetchFields): Scenario["run"] {
  return async (client) => {
    const queue = await Queue.create(client, { batches: [3, 3, 5, 1, 1, 7, 2, 4] });
    const [one] = sessionsOf(queue, "one");
    const acquired = await one.acquire("first", fields);
    for (const label of ["second", "third"]) acquired.push(...await one.fetch(label, fields));
    await one.acknowledge("releases", ...acksOf(acquired, RELEASE));
    for (const label of ["again", "and again"]) await one.fetch(label, fields);
  };
}

const LIMITS: readonly FetchFields[] = [
  {},
  ...[1, 3, 4, 11].map((maxRecords) => ({ maxRecords })),
  ...[1, 3, 4, 7].map((batchSize) => ({ batchSize })),
  { maxRecords: 12, batchSize: 4 },
  ...[1, 300, 600].map((maxBytes) => ({ maxBytes })),
  ...[1, 2, 3, 4, 11, 500].map(exactly),
  { ...exactly(12), batchSize: 4 },
];

async function splitBatch(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [10, 4] });
  const [one, two, three] = sessionsOf(queue, "one", "two", "three");
  await one.acquire("one gets a part", exactly(3));
  await two.fetch("two gets the next part", exactly(4));
  await three.fetch("three rounds up", { maxRecords: 1 });
  await two.acknowledge("two releases", [3, 6, RELEASE]);
  await one.fetch("one gets half of that", exactly(2));
  await three.fetch("three gets the rest and new records", exactly(4));
  await one.acknowledge("one accepts both parts", [0, 2, ACCEPT], [3, 4, ACCEPT]);
  await queue.describeOffsets("at the end");
}

async function startInsideBatch(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [5, 5, 5], startOffset: 7 });
  const [one] = sessionsOf(queue, "one");
  await one.acquire("starts at the start offset", { maxRecords: 1 });
  await one.acknowledge("includes offsets below the start", [5, 9, ACCEPT]);
  await one.fetch("continues");
  await queue.describeOffsets("at the end");
}

async function severalPartitions(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [1], partitions: 3 });
  const [one] = sessionsOf(queue, "one");
  for (const index of [0, 1, 2]) {
    const topics = topicsOf(queue.topicId, index);
    await one.fetch(`loads ${index}`, { topics, maxWaitMs: 3_000 });
  }
  for (const index of [0, 1, 2]) await queue.produce([2, 2, 2], index);
  await one.fetch("max bytes is divided", { maxBytes: 3 * someBatch(2, {}, 1).length });
  await one.fetch("all partitions");
}

function inFlightLimit(fields: FetchFields): Scenario["run"] {
  return async (client) => {
    const queue = await Queue.create(client, {
      batches: [40, 40, 40, 40, 40, 40, 40],
      groupConfigs: { "share.partition.max.record.locks": "100" },
    });
    const [one, two] = sessionsOf(queue, "one", "two");
    const acquired = await one.acquire("fills the window", fields);
    // With record_limit, the rest of the last batch is in flight too.
    acquired.push(...await one.fetch("gets the rest of the window", fields));
    const last = acquired.at(-1)?.lastOffset ?? 1;
    await two.fetch("the window is full", fields);
    await one.acknowledge("accepts all but the first", [1, last, ACCEPT]);
    await two.fetch("one record stalls the partition", fields);
    await queue.describeOffsets("stalled");
    await one.acknowledge("releases the first", [0, 0, RELEASE]);
    await two.fetch("redelivery continues", fields);
    await two.acknowledge("accepts the first", [0, 0, ACCEPT]);
    await one.fetch("the window has moved", fields);
    await one.acknowledge("accepts a few", [last + 1, last + 30, ACCEPT]);
    await two.fetch("the window has moved a little", fields);
  };
}

/** Releases every record until all have reached the delivery count limit. */
function poison(limit: number, batches: number[], fields: FetchFields = {}): Scenario["run"] {
  return async (client) => {
    const groupConfigs = { "share.delivery.count.limit": String(limit) };
    const queue = await Queue.create(client, { batches, groupConfigs });
    const [one] = sessionsOf(queue, "one");
    let acquired = await one.acquire("attempt 0", fields);
    for (let attempt = 1; attempt <= limit * 5; attempt++) {
      await one.acknowledge(`attempt ${attempt}`, ...acksOf(acquired, RELEASE));
      acquired = await one.fetch(`attempt ${attempt}`, { maxWaitMs: 0, ...fields });
    }
    await queue.describeOffsets("at the end");
  };
}

async function lockExpiry(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, {
    batches: [4],
    groupConfigs: {
      "share.record.lock.duration.ms": String(LOCK_MS_MIN),
      "share.delivery.count.limit": "2",
    },
  });
  const [one, two] = sessionsOf(queue, "one", "two");
  await one.acquire("one acquires");
  await two.acquire("two acquires after the lock has expired");
  await one.acknowledge("one is too late", [0, 3, ACCEPT]);
  await two.acknowledge("two accepts a part", [0, 1, ACCEPT]);
  await one.fetch("the rest is archived when its lock expires", { maxWaitMs: 2 * LOCK_MS_MIN });
  await two.acknowledge("two is too late", [2, 3, ACCEPT]);
}

export const ACQUISITION: readonly Scenario[] = [
  ...LIMITS.map((fields) => ({
    title: `limits ${JSON.stringify(fields)}`,
    levels: "shareAcquireMode" in fields ? LATEST : SHARE_LEVELS,
    run: withLimits(fields),
  })),
  { title: "split batch", levels: LATEST, run: splitBatch },
  { title: "start inside a batch", levels: LATEST, run: startInsideBatch },
  { title: "several partitions", levels: LATEST, run: severalPartitions },
  { title: "in-flight limit", levels: LATEST, run: inFlightLimit({}) },
  { title: "in-flight limit, record_limit", levels: LATEST, run: inFlightLimit(exactly(500)) },
  ...[2, 3, 5, 10].map((limit) => ({
    title: `poison records, limit ${limit}`,
    levels: LATEST,
    run: poison(limit, [8]),
  })),
  { title: "poison batches", levels: LATEST, run: poison(5, [3, 1, 4], { batchSize: 1 }) },
  { title: "poison records, record_limit", levels: LATEST, run: poison(5, [5, 3], exactly(3)) },
  { title: "lock expiry", levels: LATEST, run: lockExpiry },
];
