/** Produce and fetch quotas: throttle times, quota precedence and enforcement. */
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { Metadata } from "../../../../protocol/messages/03_metadata.ts";
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import type { Json } from "../../../../protocol/codec/json.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { fill } from "../topics_setup.ts";
import { versionsOf } from "../target.ts";
import {
  maskWithinTolerance,
  type QuotaEntity,
  type ThrottledClients,
  throttleMs,
  USER,
} from "./throttled_clients.ts";

const TOPIC_IDS_VERSION = 13;

/** The oldest versions that Kafka 4 supports and that have a throttle time. */
const FIRST_PRODUCE_VERSION = 3;
const FIRST_FETCH_VERSION = 4;

const BATCH_BYTES = 20_000;
/** Bytes per second. One batch is twice what the quota windows allow. */
const RATE = 1000;

function batch(bytes: number): Uint8Array {
  return buildBatch([{ timestamp: 1_700_000_000_000, value: new Uint8Array(bytes) }], {});
}

interface Topic {
  readonly name: string;
  readonly topicId: string;
}

function produceBody(topic: Topic, version: number, bytes: number, acks = 1) {
  const named = version >= TOPIC_IDS_VERSION ? { topicId: topic.topicId } : { name: topic.name };
  const partitionData = [{ index: 0, records: batch(bytes) }];
  return { acks, timeoutMs: 5000, topicData: [{ ...named, partitionData }] };
}

function fetchBody({ name, topicId }: Topic, version: number) {
  const named = version >= TOPIC_IDS_VERSION ? { topicId } : { topic: name };
  return {
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 10_000_000,
    sessionEpoch: -1,
    topics: [{
      ...named,
      partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 10_000_000 }],
    }],
  };
}

const clientEntity = (clientId: string): QuotaEntity => [["client-id", clientId]];

/** Throttle times match to the millisecond because the client has no earlier samples. */
async function testExact(clients: ThrottledClients, topic: Topic): Promise<void> {
  const produces = versionsOf(Produce)
    .filter((version) => version >= FIRST_PRODUCE_VERSION)
    .map((version) => ({ version, id: clients.unique(`produce${version}`) }));
  const fetches = versionsOf(Fetch)
    .filter((version) => version >= FIRST_FETCH_VERSION)
    .map((version) => ({ version, id: clients.unique(`fetch${version}`) }));
  await clients.setQuotas([
    ...produces.map(({ id }) => [clientEntity(id), "producer_byte_rate", RATE] as const),
    ...fetches.map(({ id }) => [clientEntity(id), "consumer_byte_rate", RATE] as const),
  ]);
  await fill(clients.target, topic.name, 0, [batch(BATCH_BYTES)]);
  for (const { version, id } of fetches) {
    const connection = await clients.connect(id);
    const body = fetchBody(topic, version);
    await clients.send(
      connection,
      "over the quota",
      Fetch,
      version,
      body,
      ({ throttleTimeMs, responses }) => ({
        throttleTimeMs,
        topics: responses.length,
      }),
    );
  }
  for (const { version, id } of produces) {
    const connection = await clients.connect(id);
    const body = produceBody(topic, version, BATCH_BYTES);
    await clients.send(connection, "over the quota", Produce, version, body, (response) => ({
      throttleTimeMs: response.throttleTimeMs,
      errorCode: response.responses[0].partitionResponses[0].errorCode,
    }));
  }
}

/** Checks that the next response on the connection is delayed by the throttle time. */
async function testMuting(clients: ThrottledClients, topic: Topic): Promise<void> {
  const cases = [
    { label: "with acks=1", acks: 1, id: clients.unique("muted1") },
    { label: "with acks=0", acks: 0, id: clients.unique("muted0") },
  ];
  const bytes = RATE * 11;
  await clients.setQuotas(
    cases.map(({ id }) => [clientEntity(id), "producer_byte_rate", RATE] as const),
  );
  for (const { label, acks, id } of cases) {
    const connection = await clients.connect(id);
    const startMs = performance.now();
    const body = produceBody(topic, 9, bytes, acks);
    if (acks === 0) await connection.send(Produce, 9, body);
    else await connection.request(Produce, 9, body);
    await clients.send(connection, `after a Produce ${label}`, Metadata, 12, { topics: [] }, () => {
      const waitedMs = performance.now() - startMs;
      return waitedMs >= throttleMs(bytes, RATE) ? "(delayed)" : waitedMs;
    });
  }
}

/** Each quota has a different rate, so the throttle time shows which one applies. */
async function testPrecedence(clients: ThrottledClients, topic: Topic): Promise<void> {
  const [c1, c2, c3, c4, c5, c6, c7, c8] = Array.from(
    { length: 8 },
    (_, i) => clients.unique(`client${i + 1}`),
  );
  const key = "producer_byte_rate";
  const rates: (readonly [QuotaEntity, number])[] = [
    [[["user", USER], ["client-id", c1]], 1100],
    [[["user", USER], ["client-id", null]], 1200],
    [[["user", USER]], 1300],
    [[["user", null], ["client-id", c4]], 1400],
    [[["user", null], ["client-id", null]], 1500],
    [[["user", null]], 1600],
    [[["client-id", c7]], 1700],
    [[["client-id", null]], 1800],
  ];
  await clients.setQuotas(rates.map(([parts, rate]) => [parts, key, rate] as const));
  const send = async (
    id: string,
    level: number,
    summarize: (throttleTimeMs: number) => Json = (throttleTimeMs) => throttleTimeMs,
  ) => {
    const connection = await clients.connect(id);
    const body = produceBody(topic, 9, BATCH_BYTES);
    await clients.send(
      connection,
      `by the quota of level ${level}`,
      Produce,
      9,
      body,
      (response) => summarize(response.throttleTimeMs),
    );
  };
  const drop = (level: number) => clients.removeQuotas([[rates[level - 1][0], key]]);
  await send(c1, 1);
  await send(c2, 2);
  await drop(2);
  await send(c3, 3);
  await drop(3);
  await send(c4, 4);
  await send(c5, 5);
  await drop(5);
  // Level 6 shares the per-user sensor with level 3, so that batch still counts.
  await send(c6, 6, (ms) => maskWithinTolerance(throttleMs(2 * BATCH_BYTES, rates[5][1]), ms));
  await drop(6);
  await send(c7, 7);
  await send(c8, 8);
}

export async function testBytes(clients: ThrottledClients, name: string): Promise<void> {
  const topic = { name, topicId: await clients.target.topicId(name) };
  await testExact(clients, topic);
  await testMuting(clients, topic);
  await testPrecedence(clients, topic);
}
