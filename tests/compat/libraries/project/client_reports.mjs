/** Cases for `takhin/client`, modeled on public bug reports about other JavaScript clients. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { codec, schemaRegistry, topic } from "takhin/client";
import { numbers, recordsOf, valuesOf } from "./client_fixture.mjs";

/** platformatic/kafka#326, tulios/kafkajs#598: concurrent idempotent sends are dropped or rejected. */
export async function concurrentSends(t) {
  const name = await t.topic();
  const producer = t.producer({ bufferBytes: 4096 });
  const values = numbers(300).map(String);
  const sends = [];
  for (const value of values) {
    if (sends.push(producer.send(name, { value })) % 20 === 0) await sleep(1);
  }
  assert.deepEqual((await Promise.all(sends)).map(({ offset }) => offset), numbers(300));
  assert.deepEqual(valuesOf(await t.read(name, 300)), values);
}

/** platformatic/kafka#309: the producer does not recover after the broker loses its state. */
export async function lostProducerState(t) {
  const name = await t.topic();
  const producer = t.producer();
  await producer.send(name, recordsOf(["a", "b"]));
  await t.admin.deleteTopic(name);
  await t.until(() => t.admin.createTopic(name, { partitions: 1 }));
  assert.equal((await producer.send(name, { value: "c" })).offset, 0);
  assert.deepEqual(valuesOf(await t.read(name, 1)), ["c"]);
}

/** platformatic/kafka#353: a few hundred records with a registry codec overflow the stack. */
export async function manyRegistryRecords(t) {
  const { avro } = schemaRegistry({ url: t.settings.registry });
  const typed = topic(await t.topic(), codec.string, avro("int"));
  await t.producer().send(typed, numbers(5000).map((value) => ({ value, headers: { a: "b" } })));
  assert.deepEqual(valuesOf(await t.read(typed, 5000)), numbers(5000));
}

/** tulios/kafkajs#1723: a fetch with more records than a call can have arguments overflows the stack. */
export async function manyRecords(t) {
  const count = 150_000;
  const name = await t.topic();
  await t.producer({ compression: "lz4" }).send(name, Array(count).fill({ value: "" }));
  const records = await t.read(name, count);
  assert.equal(records.filter(({ offset }, i) => offset === i).length, count);
}

/** tulios/kafkajs#949: small records are rejected because their batch is too large. */
export async function batchOverTopicLimit(t) {
  const values = numbers(100).map((i) => `${i}`.padEnd(500));
  const name = await t.topic({ values, configs: { "max.message.bytes": 5000 } });
  assert.deepEqual(valuesOf(await t.read(name, 100)), values);
}

/** tulios/kafkajs#188: an undefined timestamp is written as 0. */
export async function undefinedTimestamp(t) {
  const before = Date.now();
  const name = await t.topic();
  await t.producer().send(name, { value: "", timestamp: undefined });
  assert((await t.read(name, 1))[0].timestamp >= before);
}

/** Blizzard/node-rdkafka#189, #208, #968: binary keys and headers are truncated or converted to UTF-8. */
export async function binaryKeysAndHeaders(t) {
  const binary = topic(await t.topic(), codec.bytes, codec.bytes);
  const samples = [Uint8Array.from(numbers(256)), new Uint8Array(), null];
  const headers = samples.map((bytes) => ["__proto__", bytes]);
  await t.producer().send(binary, samples.map((key) => ({ key, value: key, headers })));
  const records = await t.read(binary, 3);
  assert.deepEqual(records.map(({ key }) => key), samples);
  assert.deepEqual(valuesOf(records), samples);
  assert.deepEqual(records[0].rawHeaders, headers);
  assert.deepEqual(Object.entries(records[0].headers), [["__proto__", null]]);
}

/** Blizzard/node-rdkafka#977: a seek between pause and resume has no effect. */
export async function seekWhilePaused(t) {
  const name = await t.topic({ values: ["a", "b", "c", "d"] });
  const consumer = t.consumer(name, { group: t.group });
  const records = t.run(consumer, async () => {
    if (records.length !== 2) return;
    consumer.pause();
    await consumer.seek({ topic: name, partition: 0 }, 1);
    consumer.resume();
  });
  await t.until(() => records.at(-1)?.value === "d");
  assert.equal(valuesOf(records).join(""), "abcbcd");
}

/** tulios/kafkajs#1641: a resumed consumer receives nothing. */
export async function resumeAfterPause(t) {
  const name = await t.topic({ values: ["a", "b"] });
  const consumer = t.consumer(name, { group: t.group });
  const records = t.run(consumer, ({ offset }) => offset === 0 && consumer.pause());
  await t.until(() => records.length > 0);
  await t.producer().send(name, { value: "c" });
  assert.equal(records.length, 1);
  consumer.resume();
  await t.until(() => records.length >= 3);
  assert.deepEqual(valuesOf(records), ["a", "b", "c"]);
}

/** tulios/kafkajs#220: a consumer crashes if the members of its group subscribe to different topics. */
export async function differentSubscriptions(t) {
  const names = await Promise.all(["a", "b"].map((value) => t.topic({ values: [value] })));
  const lists = names.map((name) =>
    t.run(t.consumer(name, { group: t.group, protocol: "classic" }))
  );
  await t.until(() => lists.every((records) => records.length > 0));
  assert.deepEqual(lists.map(([{ value }]) => value), ["a", "b"]);
}

/** tulios/kafkajs#767: disconnecting inside the handler hangs. */
export async function closeInsideHandler(t) {
  const name = await t.topic({ values: ["a", "b"] });
  const consumer = t.consumer(name, { group: t.group, timeout: "1h" });
  const values = [];
  await consumer.run(async ({ value }) => {
    values.push(await sleep(1, value));
    await consumer.close();
  });
  assert.deepEqual(values, ["a"]);
}

/** tulios/kafkajs#1639: a consumer that is disconnected during its start crashes or keeps consuming. */
export async function closeDuringStart(t) {
  const name = await t.topic();
  const received = [];
  for (const delayMs of [0, 1, 5, 25]) {
    const consumer = t.consumer(name, { group: `${t.group}-${delayMs}` });
    const running = consumer.run((record) => received.push(record));
    if (delayMs > 0) await sleep(delayMs);
    await Promise.all([consumer.close(), running]);
  }
  await t.producer().send(name, { value: "late" });
  await t.read(name, 1, { group: t.group });
  assert.deepEqual(received, []);
}

/** tulios/kafkajs#571: a consumer cannot be disconnected if its handler never returns. */
export async function closeWithStuckHandler(t) {
  const name = await t.topic({ values: ["a"] });
  const consumer = t.consumer(name, { group: t.group, timeout: "1h" });
  let isStuck = false;
  const ended = Promise.allSettled([consumer.run(() => new Promise(() => isStuck = true))]);
  await t.until(() => isStuck);
  await assert.rejects(consumer.close({ signal: AbortSignal.timeout(10) }), { code: "ABORTED" });
  await ended;
  const options = { group: t.group, partitions: [{ topic: name, partition: 0 }] };
  assert.deepEqual(valuesOf(await t.read(name, 1, options)), ["a"]);
}
