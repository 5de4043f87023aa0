/** One case for each feature of `takhin/client`. */
import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { setImmediate as nextTask } from "node:timers/promises";
import * as client from "takhin/client";
import * as streams from "takhin/streams";
import { z } from "zod";
import { numbers, recordsOf, valuesOf } from "./client_fixture.mjs";

const { Admin, ClientError, codec, RecordError, topic } = client;

export async function compression(t) {
  // The first value is accepted only if it is compressed.
  const name = await t.topic({ configs: { "max.message.bytes": 50_000 } });
  const written = [];
  for (const compression of ["gzip", "snappy", "lz4", "zstd"]) {
    const values = [compression.repeat(50_000), "", "Zürich 🐐"];
    await t.producer({ compression }).send(name, recordsOf(values));
    written.push(...values);
  }
  assert.deepEqual(valuesOf(await t.read(name, written.length)), written);
  await assert.rejects(
    t.producer().send(name, { value: written[0] }),
    { code: "MESSAGE_TOO_LARGE", outcome: "failed", retriable: false },
  );
}

async function rebalance(t, options) {
  const name = await t.topic({ partitions: 4 });
  const producer = t.producer();
  const send = () => producer.send(name, numbers(40).map((i) => ({ partition: i % 4, value: "" })));
  const offsets = [[], [], [], []];
  const handle = async ({ partition, offset }) => offsets[partition].push(await nextTask(offset));
  const [first, second] = [1, 2].map(() => t.consumer(name, { group: t.group, ...options }));
  t.run(first, handle, { concurrency: 4 });
  await send();
  await t.until(() => offsets.flat().length > 0);
  t.run(second, handle);
  await t.until(() => first.assignment.length === 2 && second.assignment.length === 2);
  const { type, members } = await t.admin.describeGroup(t.group);
  assert.equal(type, options.protocol ?? t.settings.groupProtocol ?? "consumer");
  assert.deepEqual(members.map(({ assignment }) => assignment.length), [2, 2]);
  await send();
  await t.until(() => offsets.flat().length >= 80);
  await Promise.all([first.close(), second.close()]);
  assert.deepEqual(offsets, Array(4).fill(numbers(20)));
  assert.deepEqual(await t.committed(), [20, 20, 20, 20]);
}

export const classicGroup = (t) => rebalance(t, { protocol: "classic" });
export const defaultGroup = (t) => rebalance(t, {});

export async function transactionalPipeline(t) {
  const [input, output] = await Promise.all([t.topic({ values: ["a", "b", "c"] }), t.topic()]);
  const producer = t.producer({ transactionalId: t.group });
  const consumer = t.consumer(input, { group: t.group, autoCommit: false, onError: () => "retry" });
  const stop = new AbortController();
  let attempts = 0;
  await consumer.runBatches(async (consumed) => {
    await producer.transaction(async (transaction) => {
      await transaction.send(output, recordsOf(valuesOf(consumed)));
      if (++attempts === 2) throw new Error("abort");
    }, { consumed });
    if (consumed[0].value === "c") stop.abort();
  }, { size: 1, signal: stop.signal });
  assert.deepEqual(valuesOf(await t.read(output, 3)), ["a", "b", "c"]);
  await t.until(async () => (await t.committed())[0] === 3);
}

export async function isolationAndLagAfterMarkers(t) {
  const name = await t.topic();
  const producer = t.producer({ transactionalId: t.group });
  const aborted = producer.transaction(async (transaction) => {
    await transaction.send(name, { value: "aborted" });
    throw new Error("abort");
  });
  await assert.rejects(aborted, { message: "abort" });
  await producer.transaction((transaction) => transaction.send(name, { value: "committed" }));
  const records = t.run(t.consumer(name, { group: t.group }));
  await t.until(() => records.length > 0);
  await t.until(async () => (await t.admin.groupOffsets(t.group))[0]?.lag === 0);
  assert.deepEqual(valuesOf(records), ["committed"]);
}

export async function fencing(t) {
  const name = await t.topic();
  const [older, newer] = [1, 2].map(() => t.producer({ transactionalId: t.group }));
  const write = (producer, value) => producer.transaction((it) => it.send(name, { value }));
  await write(older, "a");
  await write(newer, "b");
  await assert.rejects(write(older, "fenced"), { name: "ClientError", retriable: false });
  await write(newer, "c");
  assert.deepEqual(valuesOf(await t.read(name, 3)), ["a", "b", "c"]);
}

export async function undecodableRecord(t) {
  const typed = topic(await t.topic({ values: ["1", "{", "3"] }), codec.string, codec.json());
  const error = await t.read(typed, 3, { group: t.group }).catch((error) => error);
  assert(error instanceof RecordError && error instanceof ClientError, error);
  assert.deepEqual([error.code, error.offset], ["DECODE_FAILED", 1]);
  assert.deepEqual(await t.committed(), [1]);
  const rest = await t.read(typed, 1, { group: t.group, onError: () => "skip" });
  assert.deepEqual(valuesOf(rest), [3]);
}

export async function startPositions(t) {
  const name = await t.topic();
  const now = Date.now();
  await t.producer().send(name, numbers(3).map((i) => ({ value: `${i}`, timestamp: now + i })));
  const partitions = [{ topic: name, partition: 0, offset: 2 }];
  assert.deepEqual(valuesOf(await t.read(name, 1, { partitions })), ["2"]);
  assert.deepEqual(valuesOf(await t.read(name, 1, { from: new Date(now + 1) })), ["1"]);
  assert.deepEqual(await t.admin.listOffsets(name, new Date(now + 2)), partitions);
}

export async function administration(t) {
  const { admin, group } = t;
  const name = await t.topic({ values: ["a", "b"] });
  assert.equal(await admin.createTopic(name), false);
  assert((await admin.listTopics()).includes(name));
  await admin.createPartitions(name, 2);
  const { partitions } = await admin.describeTopic(name);
  assert.deepEqual(partitions.map(({ endOffset }) => endOffset), [2, 0]);
  await admin.alterConfigs({ topic: name }, { "retention.ms": -1 });
  await t.until(async () =>
    (await admin.describeConfigs({ topic: name }))["retention.ms"] === "-1"
  );
  await admin.alterGroupOffsets(group, await admin.listOffsets(name, "earliest"));
  assert.deepEqual((await admin.groupOffsets(group)).map(({ lag }) => lag), [2, 0]);
  assert((await admin.listGroups()).includes(group));
  assert.deepEqual([await admin.deleteGroup(group), await admin.deleteGroup(group)], [true, false]);
  assert.deepEqual([await admin.deleteTopic(name), await admin.deleteTopic(group)], [true, false]);
}

export async function rejectedCalls(t) {
  const name = await t.topic();
  const signal = AbortSignal.abort();
  await assert.rejects(t.admin.listTopics({ signal }), { code: "ABORTED" });
  const send = (options, call) => t.producer(options).send(name, { value: "" }, call);
  await assert.rejects(send({}, { signal }), { code: "ABORTED", outcome: "failed" });
  assert.throws(() => t.producer({ brokers: [] }), TypeError);
  const { tls, sasl } = t.connection;
  const invalid = sasl?.token ? { token: () => "invalid" } : { password: "invalid" };
  const rejections = [
    tls && [{ tls: { ...tls, ca: t.settings.otherCa }, timeout: "1s" }, { code: "TIMED_OUT" }],
    sasl && [{ sasl: { ...sasl, ...invalid } }, { code: "SASL_AUTHENTICATION_FAILED" }],
  ];
  for (const [options, details] of rejections.filter(Boolean)) {
    const expected = { name: "ClientError", outcome: "failed", ...details };
    await assert.rejects(send(options), expected);
    await assert.rejects(t.client(Admin, options).listTopics(), expected);
    await assert.rejects(t.read(name, 1, { group: t.group, ...options }), expected);
  }
}

export async function tracing(t) {
  const name = await t.topic();
  const handled = [];
  const listeners = Object.entries({
    "tracing:takhin:client:send:start": (it) => it.topic === name && (it.headers.trace = "1"),
    "tracing:takhin:client:handle:start": (it) => it.topic === name && handled.push(...it.records),
  });
  for (const each of listeners) subscribe(...each);
  await t.producer().send(name, { value: "" });
  const records = t.run(t.consumer(name));
  await t.until(() => records.length > 0);
  for (const each of listeners) unsubscribe(...each);
  assert.deepEqual(handled.map(({ headers }) => headers.trace), ["1"]);
}

/** Each library has its own copy of the codecs. Here, both use those of `library`. */
async function registryCodecs(t, library) {
  const { avro, json } = library.schemaRegistry({ url: t.settings.registry });
  const fields = [{ name: "at", type: "long" }];
  const input = library.topic(
    await t.topic(),
    avro("string"),
    avro({ type: "record", name: "E", fields }),
  );
  const output = library.topic(
    await t.topic(),
    library.codec.string,
    json(z.object({ at: z.number() })),
  );
  const record = { key: "Zürich", value: { at: 2 ** 40 } };
  await t.producer().send(input, record);
  const topology = new streams.Topology(t.group);
  topology.stream(input).to(output);
  const app = await topology.start({ ...t.connection, logger: { info() {}, warn: console.warn } });
  try {
    for (const each of [input, output]) {
      const [{ key, value }] = await t.read(each, 1);
      assert.deepEqual({ key, value }, record);
    }
  } finally {
    await app.stop();
  }
}

export const codecsOfClient = (t) => registryCodecs(t, client);
export const codecsOfStreams = (t) => registryCodecs(t, streams);

export async function streamsChecksJsonKeysOfClient(t) {
  const input = topic(await t.topic(), codec.json(), codec.string);
  await t.producer().send(
    input,
    [{ a: 1, b: 2 }, { b: 2, a: 1 }].map((key) => ({ key, value: "" })),
  );
  const topology = new streams.Topology(t.group);
  topology.stream(input).count("counts");
  const warnings = [];
  const logger = { info() {}, warn: (...parts) => warnings.push(parts) };
  const app = await topology.start({ ...t.connection, logger });
  await t.until(() => app.metrics().processed === 2);
  await app.stop();
  assert.match(JSON.stringify(warnings), /different orders/);
}
