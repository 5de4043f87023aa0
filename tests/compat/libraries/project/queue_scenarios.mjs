/**
 * Uses the installed `takhin/queue` as an application would. It must exit by itself once its queues are closed.
 * The argument is the path of a JSON file with the broker's addresses and credentials.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { LockLostError, Queue, RejectError } from "takhin/queue";

const { prefix, plain, mutualTls, saslTls, ca, otherCa, cert, key, token } = JSON.parse(
  readFileSync(process.argv[2], "utf8"),
);

const LOCK_MS = 6_000;

async function open(name, options, setup) {
  const queue = new Queue(`${prefix}-${name}`, { bootstrapServers: plain, ...options });
  await queue.setup(setup);
  return queue;
}

/** Runs a worker until `count` jobs are completed, and returns them and the reported errors. */
async function complete(queue, count, handler = () => {}, concurrency = 4) {
  const [jobs, errors] = [[], []];
  await new Promise((resolve) => {
    const onCompleted = (job) => jobs.push(job) === count && resolve();
    const onError = (error, job) => job && errors.push(error.message);
    queue.work(handler, { concurrency, onCompleted, onError });
  });
  await queue.close();
  return { jobs, errors };
}

async function results() {
  const queue = await open("results", {}, { partitions: 3 });
  await Promise.all(Array.from({ length: 200 }, (_, n) => queue.add(n, { key: `key-${n}` })));
  const { jobs, errors } = await complete(queue, 199, ({ data, deliveryCount }) => {
    if (data === 7) throw new RejectError("rejected");
    if (data === 8 && deliveryCount === 1) throw new Error("released");
  });
  assert.equal(new Set(jobs.map(({ data }) => data)).size, 199);
  assert.equal(jobs.find(({ data }) => data === 8).deliveryCount, 2);
  assert.deepEqual(errors.sort(), ["rejected", "released"]);
}

async function compression(codec) {
  const queue = await open(codec, {}, { topicConfigs: { "compression.type": codec } });
  const text = "compressible ".repeat(20_000);
  await Promise.all([queue.add(text), queue.add("short")]);
  const { jobs } = await complete(queue, 2);
  assert.deepEqual(jobs.map(({ data }) => data).sort(), [text, "short"]);
}

async function renewal() {
  const queue = await open("renewal", {}, { lockDurationMs: LOCK_MS });
  await queue.add("slow");
  const { jobs, errors } = await complete(queue, 1, () => sleep(LOCK_MS * 1.2));
  assert.deepEqual([jobs[0].deliveryCount, errors], [1, []]);
}

async function stopTimeout() {
  const queue = await open("stop");
  await queue.add("endless");
  let worker;
  const { signal } = await new Promise((resolve) => {
    worker = queue.work((job) => new Promise(() => resolve(job)), { onError() {} });
  });
  await worker.stop({ timeoutMs: 1 });
  assert.ok(signal.reason instanceof LockLostError);
  // Only Apache Kafka counts the interrupted attempt.
  assert.ok((await complete(queue, 1)).jobs[0].deliveryCount <= 2);
}

async function delay() {
  const queue = await open("delay");
  const { id } = await queue.add("soon", { delayMs: 1000 });
  await queue.add("next year", { runAt: new Date(Date.now() + 365 * 86_400_000) });
  const { delayed, deadLetters } = await queue.counts();
  assert.deepEqual([delayed, deadLetters], [2, 0]);
  assert.equal((await complete(queue, 1)).jobs[0].id, id);
}

async function secured(name, options) {
  const queue = await open(name, options);
  await queue.add(name);
  assert.equal((await complete(queue, 1)).jobs[0].data, name);
}

async function denied(options, reason) {
  const queue = new Queue(`${prefix}-denied`, options);
  await assert.rejects(queue.setup(), reason);
  await queue.close();
}

const overTls = (sasl) => ({ bootstrapServers: saslTls, tls: { ca }, sasl });
const user = (mechanism, password = "alice-secret") => ({ mechanism, username: "alice", password });

await Promise.all([
  results(),
  ...["gzip", "snappy", "lz4", "zstd"].map(compression),
  stopTimeout(),
  delay(),
  secured("mutual-tls", { bootstrapServers: mutualTls, tls: { ca, cert, key } }),
  ...["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"].map((each) => secured(each, overTls(user(each)))),
  secured("oauth", overTls({ mechanism: "OAUTHBEARER", token: () => token })),
  denied(overTls(user("PLAIN", "wrong")), /Authentication failed/),
  denied({ ...overTls(user("PLAIN")), tls: { ca: otherCa } }, /certificate/),
  denied(
    { ...overTls(user("PLAIN")), bootstrapServers: saslTls.replace("127.0.0.1", "localhost") },
    /certificate|altnames/,
  ),
]);

// It runs alone, because a busy event loop would delay the renewal of its short lock.
await renewal();
