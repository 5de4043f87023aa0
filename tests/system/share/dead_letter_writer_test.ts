/** The dead-letter writer on a real node, called as a share-partition calls it. */
import {
  DEAD_LETTER_AUTO_CREATE,
  DEAD_LETTER_COPY,
  DEAD_LETTER_PREFIX,
  DEAD_LETTER_TOPIC,
} from "../../../config/dead_letter_configs.ts";
import type { DeadLetterCause } from "../../../coordinator/share/dead_letter_sink.ts";
import { assertEquals, assertMatch, assertRejects } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { endTxnMarkerBatch } from "../../../protocol/records/end_txn_marker.ts";
import { startWithStore, TIERED_TOPIC } from "../../support/node_with_store.ts";
import { type Configs, createTopic, TestBroker } from "../../support/test_broker.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { CONSENT, readLetters, RESOURCE, setConfigs } from "./dead_letter_support.ts";
import "../../../broker/dispatch/preload_handlers.ts";

const COPYING = { [DEAD_LETTER_TOPIC]: "dlq.jobs", [DEAD_LETTER_COPY]: "true" };
const KEYS = { "takhin.encryption.keys": `a=${new Uint8Array(32).toBase64()}` };
const ENCRYPTED = { "takhin.encryption": "true" };
const bytes = (text: string) => new TextEncoder().encode(text);

/** Creates the topic `jobs`, and the group `g` that copies its dead letters to `dlq.jobs`. */
async function setUp(node: TestBroker, configs: Configs = {}, partition = 0) {
  const client = await node.connect();
  const topicId = await createTopic(client, "jobs", { configs, partitions: partition + 1 });
  assertEquals(await setConfigs(client, "group", "g", COPYING), null);
  const { deadLetters, replicas } = node.broker["services"];
  const write = (ranges: [first: number, last: number][], cause: DeadLetterCause = "rejected") => {
    const { signal } = new AbortController();
    return Promise.all(ranges.map(([firstOffset, lastOffset]) => {
      const range = { firstOffset, lastOffset, deliveryCount: 2, cause };
      return deadLetters.write({ groupId: "g", topicId, partition }, range, signal);
    }));
  };
  /** Returns the offset of each dead letter, and its value or the reason that it has none. */
  const letters = async (topic = "dlq.jobs") =>
    (await readLetters(client, topic)).map((each) =>
      `${each.offset} ${each.value?.slice(0, 8) ?? each["copy.omitted"] ?? "-"}`
    );
  return { client, write, letters, deadLetters, source: replicas.find("jobs", partition)! };
}

Deno.test("dead letters: have KIP-1191's headers, and a copy of the record if the group asks for it", async () => {
  await using node = await TestBroker.start();
  const { client, write } = await setUp(node, {}, 3);
  await createTopic(client, "dlq.jobs", { configs: CONSENT, partitions: 2 });
  const headers = [[bytes("trace"), bytes("7")], [
    bytes("__dlq.errors.group"),
    bytes("x"),
  ]] as const;
  const record = { key: bytes("k"), value: bytes("v"), headers, timestamp: Date.now() };
  await produceBatch(client, "jobs", buildBatch([record]), { partition: 3 });
  await write([[0, 0]]);
  await setConfigs(client, "group", "g", { [DEAD_LETTER_COPY]: "false" });
  await write([[0, 0]], "exhausted");
  const id = node.broker.serviceHost.topics.get("jobs")!.id;
  const origin = {
    topic: "jobs",
    "topic.id": id,
    partition: "3",
    offset: "0",
    group: "g",
    "delivery.count": "2",
  };
  assertEquals(await readLetters(client, "dlq.jobs", 1), [
    { ...origin, key: "k", value: "v", trace: "7", message: "Offset rejected by client." },
    { ...origin, key: null, value: null, message: "Offset delivery count exceeded the threshold." },
  ]);
});

Deno.test("dead letters: large compressed batches are split, and an oversized record loses only its copy", async () => {
  await using node = await TestBroker.start();
  const { client, write, letters, deadLetters } = await setUp(node);
  await createTopic(client, "dlq.jobs", { configs: CONSENT });
  const values = Array.from({ length: 12 }, (_, i) => `value ${i}`.padEnd(i === 1 ? 2e6 : 6e5));
  await produceBatch(client, "jobs", batchOf(values, { compression: Compression.ZSTD }));
  await write([[4, 11], [0, 2]]);
  const expected = values.map((value, i) => `${i} ${i === 1 ? "too-large" : value.slice(0, 8)}`);
  assertEquals(await letters(), expected.toSpliced(3, 1));
  assertEquals(deadLetters.stats, { records: 11, omittedCopies: 1, failedWrites: 0 });
});

Deno.test("dead letters: deleted records are reported without a copy, and transaction markers not at all", async () => {
  await using node = await TestBroker.start();
  const { client, write, letters, source } = await setUp(node);
  await createTopic(client, "dlq.jobs", { configs: CONSENT });
  await produceBatch(client, "jobs", batchOf(["a", "b"]));
  const marker = { committed: true, coordinatorEpoch: 0, timestamp: Date.now() };
  source.append(endTxnMarkerBatch(marker, 1, 0), "coordinator", 1);
  await produceBatch(client, "jobs", batchOf(["c"]));
  const topics = [{ name: "jobs", partitions: [{ partitionIndex: 0, offset: 1 }] }];
  await client.request(DeleteRecords, 2, { topics, timeoutMs: 10_000 });
  await write([[0, 3]], "exhausted");
  assertEquals(await letters(), ["0 deleted", "1 b", "3 c"]);
});

Deno.test("dead letters: an offset that compaction removed is reported only if it was rejected", async () => {
  await using node = await TestBroker.start({ "log.cleaner.backoff.ms": "10" });
  const { client, write, letters } = await setUp(node, {
    "cleanup.policy": "compact",
    "internal.segment.bytes": "100",
    "min.cleanable.dirty.ratio": "0",
  });
  await createTopic(client, "dlq.jobs", { configs: CONSENT });
  for (const keys of ["aba", "c"]) {
    const records = [...keys].map((key) => ({ key: bytes(key), value: bytes(key), timestamp: 1 }));
    await produceBatch(client, "jobs", buildBatch(records));
  }

  await waitUntil(async () => (await readLetters(client, "jobs"))[0].key === "b");
  await write([[0, 1]], "exhausted");
  await write([[0, 0]]);
  assertEquals(await letters(), ["1 b", "0 deleted"]);
});

Deno.test("dead letters: encrypted records are copied only into an encrypted topic", async () => {
  await using node = await TestBroker.start({ ...KEYS, [DEAD_LETTER_AUTO_CREATE]: "true" });
  const { client, write, letters } = await setUp(node, ENCRYPTED);
  await produceBatch(client, "jobs", batchOf(["secret"], { compression: Compression.GZIP }));
  await write([[0, 0]]);
  assertEquals(await letters(), ["0 secret"]);
  assertEquals(node.broker["services"].replicas.find("dlq.jobs", 0)!.log.config.encrypted, true);
  await createTopic(client, "dlq.plain", { configs: CONSENT });
  await setConfigs(client, "group", "g", { [DEAD_LETTER_TOPIC]: "dlq.plain" });
  await write([[0, 0]]);
  // The stored batch stays encrypted.
  await setConfigs(client, "topic", "jobs", { "takhin.encryption": "false" });
  assertEquals(node.broker["services"].replicas.find("dlq.plain", 0)!.log.config.encrypted, true);
  assertEquals(await letters("dlq.plain"), ["0 secret"]);
  await createTopic(client, "dlq.later", { configs: CONSENT });
  await setConfigs(client, "group", "g", { [DEAD_LETTER_TOPIC]: "dlq.later" });
  await write([[0, 0]]);
  assertEquals(await letters("dlq.later"), ["0 encrypted"]);
});

Deno.test("dead letters: records are copied from the object store", async () => {
  await using node = await startWithStore({
    "remote.log.manager.task.interval.ms": "10",
    "log.retention.check.interval.ms": "10",
    "log.initial.task.delay.ms": "0",
  });
  const { client, write, letters, source } = await setUp(node, {
    ...TIERED_TOPIC,
    "internal.segment.bytes": "100",
    "local.retention.bytes": "1",
    "retention.ms": "-1",
  });
  await createTopic(client, "dlq.jobs", { configs: CONSENT });
  for (const value of "abc") await produceBatch(client, "jobs", batchOf([value]));
  await waitUntil(() => source.log.localStartOffset >= 2);
  await write([[0, 2]]);
  assertEquals(await letters(), ["0 a", "1 b", "2 c"]);
});

Deno.test("dead letters: an unusable topic fails the write and shows in /health until it is fixed", async () => {
  await using node = await TestBroker.start({ "takhin.http.address": "127.0.0.1:0" });
  const { client, write, letters } = await setUp(node);
  const problem = async (): Promise<string | undefined> => {
    const { problems } = await (await fetch(`${node.broker.httpUrl}/health`)).json();
    return problems.find(({ code }: { code: string }) => code === "deadLettersBlocked")?.problem;
  };
  const assertFails = (message: string) => assertRejects(() => write([[0, 0]]), Error, message);
  await produceBatch(client, "jobs", batchOf(["a"]));
  await assertFails("dlq.jobs does not exist");
  assertMatch((await problem())!, /1 share-partition cannot be written/);
  await createTopic(client, "dlq.jobs", { configs: { "cleanup.policy": "compact" } });
  await assertFails("does not accept dead letters");
  await setConfigs(client, "topic", "dlq.jobs", CONSENT);
  await assertFails("compaction would discard");
  await setConfigs(client, "topic", "dlq.jobs", { "cleanup.policy": "delete" });
  assertEquals(await setConfigs(client, "broker", "", { [DEAD_LETTER_PREFIX]: "failed." }), null);
  await assertFails('must start with "failed."');
  await setConfigs(client, "broker", "", { [DEAD_LETTER_PREFIX]: "" });
  await setConfigs(client, "topic", "dlq.jobs", { "confluent.value.schema.validation": "true" });
  await assertFails("schema");
  await setConfigs(client, "topic", "dlq.jobs", { "confluent.value.schema.validation": "false" });
  await write([[0, 0]]);
  assertEquals([await letters(), await problem()], [["0 a"], undefined]);

  // A group that consumes its own dead-letter topic must not feed it.
  await setConfigs(client, "topic", "jobs", CONSENT);
  await setConfigs(client, "group", "g", { [DEAD_LETTER_TOPIC]: "jobs" });
  await write([[0, 0]]);
  assertEquals((await readLetters(client, "jobs")).length, 1);
});

Deno.test("dead letters: the group configs are validated and listed as in Kafka", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  const set = (name: string) => setConfigs(client, "group", "g", { [DEAD_LETTER_TOPIC]: name });
  assertEquals(await set("jobs"), null);
  assertMatch((await set("__consumer_offsets"))!, /must not start with '__'/);
  assertEquals(await set("dlq.jobs"), null);
  const resources = [{ resourceType: RESOURCE.group, resourceName: "g", configurationKeys: null }];
  const { results: [{ configs }] } = await client.request(DescribeConfigs, 4, { resources });
  const names = configs.map(({ name }) => name).filter((name) => name.startsWith("errors."));
  assertEquals(names.sort(), [DEAD_LETTER_COPY, DEAD_LETTER_TOPIC]);
});
