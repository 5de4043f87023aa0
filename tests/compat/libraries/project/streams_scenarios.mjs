/**
 * Uses the installed `takhin/streams` as an application would. It must exit by itself once its applications are
 * stopped. The argument is the path of a JSON file with the broker's addresses and credentials.
 */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue } from "takhin/queue";
import {
  codec,
  ProcessingError,
  schemaRegistry,
  sessions,
  topic,
  Topology,
  TopologyError,
  tumbling,
} from "takhin/streams";
import { z } from "zod";

const { prefix, plain, saslTls, ca, registry } = JSON.parse(readFileSync(process.argv[2], "utf8"));

const POLL_MS = 20;
const Event = z.object({ at: z.number(), text: z.string() });
const BY_TIME = { time: ({ at }) => at };

const named = (name) => `${prefix}-streams-${name}`;
const events = (name) => topic(named(name), codec.string, codec.json(Event));

/** Creates the topic, and appends `[key, value]` pairs as JSON. */
async function produce({ name }, records, topicConfigs = {}) {
  const queue = new Queue(name, { bootstrapServers: plain });
  await queue.setup({ partitions: 2, topicConfigs });
  await Promise.all(records.map(([key, value]) => queue.add(value, { key })));
  await queue.close();
}

/** Runs a topology until `isDone(app)` returns true. */
async function runUntil(topology, isDone, options = {}) {
  const app = await topology.start({ bootstrapServers: plain, ...options });
  while (!await isDone(app)) await Promise.race([sleep(POLL_MS), app.finished]);
  await app[Symbol.asyncDispose]();
  assert.equal(app.state, "stopped");
  return app.metrics();
}

/** Runs a topology until a topic has `count` records, and returns their values. */
async function results(topology, output, count, options) {
  const values = [];
  topology.stream(output).peek((value) => void values.push(value));
  await runUntil(topology, () => values.length >= count, options);
  return values;
}

async function windowsAndJoins() {
  const [left, right, names] = ["left", "right", "names"].map(events);
  const at = (...times) => times.map((at) => ["k", { at, text: `@${at}` }]);
  await produce(names, [["k", { at: 0, text: "name" }]]);
  await produce(left, at(1, 2, 100));
  await produce(right, at(3, 101));
  const output = topic(named("windows"), codec.string, codec.string);
  await produce(output, []);
  const topology = new Topology(named("joins"));
  const pairs = topology.stream(left, BY_TIME)
    .join("pairs", topology.stream(right, BY_TIME), { within: 5, grace: 0 }, (l) => l.text)
    .mapAsync((text) => sleep(1, text))
    .join(topology.globalTable(names), (_, key) => key, (text, name) => name.text + text)
    .keyBy("all", () => "all", codec.string, codec.string);
  const concatenate = (all, text) => `${all} ${text}`;
  pairs.window(tumbling({ size: 10, grace: 0 })).reduce("tumbling", concatenate).final().to(output);
  pairs.window(sessions({ gap: 10, grace: 0 })).count("sessions").final().map(String).to(output);
  assert.deepEqual((await results(topology, output, 2)).sort(), ["2", "name@1 name@2"]);
}

async function lmdb() {
  const input = events("counted");
  const options = { stateDirectory: mkdtempSync("state-") };
  for (const expected of [1, 2]) {
    await produce(input, [["k", { at: 0, text: "" }]]);
    const topology = new Topology(named("lmdb"));
    const counts = topology.stream(input).count("counts");
    const isDone = async (app) => await app.query(counts).get("k") === expected;
    const { processed, restored } = await runUntil(topology, isDone, options);
    assert.deepEqual({ processed, restored }, { processed: 1, restored: 0 });
  }
}

/** Neither a failed start nor a failed application may keep the process alive. */
async function failuresAndReset() {
  const input = events("failures");
  const options = { bootstrapServers: plain };
  const topology = new Topology(named("failures"));
  topology.table(input);
  await assert.rejects(topology.start(options), TopologyError);
  await produce(input, [["k", "not an event"]]);
  await assert.rejects(topology.start(options).then((app) => app.finished), ProcessingError);
  const skipping = { deadLetters: named("dead"), logger: { info() {}, warn() {} } };
  const hasDropped = (app) => app.metrics().dropped.undecodable === 1;
  await runUntil(topology, hasDropped, skipping);
  await topology.reset(options);
  await runUntil(topology, hasDropped, skipping);
}

async function compression(type) {
  const input = events(type);
  const written = [{ at: 0, text: "compressible ".repeat(20_000) }, { at: 1, text: "short" }];
  await produce(input, written.map((event) => ["k", event]), { "compression.type": type });
  assert.deepEqual(await results(new Topology(named(type)), input, 2), written);
}

async function secured() {
  const input = events("secured");
  await produce(input, [["k", { at: 0, text: "secret" }]]);
  const sasl = { mechanism: "SCRAM-SHA-512", username: "alice", password: "alice-secret" };
  const options = { bootstrapServers: saslTls, tls: { ca }, sasl };
  const [{ text }] = await results(new Topology(named("secured")), input, 1, options);
  assert.equal(text, "secret");
}

async function registryCodecs() {
  const { avro, json } = schemaRegistry({ url: registry });
  const fields = [{ name: "at", type: "long" }, { name: "text", type: "string" }];
  const input = events("plain");
  const inAvro = topic(named("avro"), avro("string"), avro({ type: "record", name: "E", fields }));
  const inJson = topic(named("json"), codec.string, json(Event));
  const event = { at: 2 ** 40, text: "Zürich" };
  await Promise.all([produce(input, [["k", event]]), produce(inAvro, []), produce(inJson, [])]);
  const topology = new Topology(named("registry"));
  topology.stream(input).to(inAvro);
  topology.table(inAvro).toStream().to(inJson);
  assert.deepEqual(await results(topology, inJson, 1), [event]);
}

await Promise.all([
  windowsAndJoins(),
  lmdb(),
  failuresAndReset(),
  ...["gzip", "snappy", "lz4", "zstd"].map(compression),
  secured(),
  registryCodecs(),
]);
