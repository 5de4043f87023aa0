/**
 * Snapshots of a node process that is producing, compacting and deleting old segments. Each
 * snapshot is valid, and a node restored from it has exactly the records below the snapshot's end
 * offsets.
 */
import type { ClusterClient } from "../../../client/cluster.ts";
import { commitOffsets, committedOffsets } from "../../../client/admin/group_offsets.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { EARLIEST, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import {
  readManifest,
  type SnapshotManifest,
  type SnapshotTopic,
} from "../../../storage/backup/manifest.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { readPartition, type ReadRecord } from "../../support/records.ts";
import { sleep } from "../../support/sleep.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { addTopics } from "../../support/topics.ts";

const GROUP = "readers";
const SNAPSHOTS = 3;
const KEYS = 200;
/** Large values roll segments often, although the minimum segment size is 1 MiB. */
const VALUE_LENGTH = 4000;
/** The number of records per partition between flushes. */
const RECORDS_PER_FLUSH = 50;
/** Unthrottled writers starve the cleaner, and each snapshot then has more records to check. */
const FLUSH_INTERVAL_MS = 50;

/** One topic for each kind of retention. */
const TOPICS: { name: string; partitions: number; configs: { [key: string]: string } }[] = [
  { name: "orders", partitions: 2, configs: {} },
  { name: "events", partitions: 1, configs: { "retention.bytes": String(2 << 20) } },
  {
    name: "state",
    partitions: 1,
    configs: { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01" },
  },
];

const SETTINGS = {
  "log.cleaner.backoff.ms": "20",
  "log.retention.check.interval.ms": "50",
  "log.initial.task.delay.ms": "0",
  "log.segment.delete.delay.ms": "0",
  "offsets.topic.num.partitions": "3",
};

async function createTopics(client: ClusterClient): Promise<void> {
  const topics = TOPICS.map(({ name, partitions, configs }) => ({
    name,
    partitions,
    configs: { "segment.bytes": String(1 << 20), ...configs },
  }));
  await addTopics(client, topics);
}

/** Derives a record from its position, so that the test does not need to store it. */
function recordAt(topic: string, partition: number, offset: number) {
  // Scatters the keys.
  const key = `key ${(offset * 7919) % KEYS}`;
  const start = `${topic} ${partition} ${offset} `;
  return { key, value: start.padEnd(VALUE_LENGTH, start) };
}

/** Produces to a topic until it is stopped, and commits its progress as a group offset. */
class Writer {
  /** The last acknowledged offset commit for partition 0. */
  committed = 0;
  private isStopping = false;
  private readonly done: Promise<void>;

  constructor(node: NodeProcess, private readonly topic: string, partitions: number) {
    this.done = node.withClient((client) => this.write(client, partitions));
  }

  private async write(client: ClusterClient, partitions: number): Promise<void> {
    const encoder = new TextEncoder();
    const producer = new Producer(client, { topic: this.topic });
    await producer.start();
    for (let offset = 0; !this.isStopping; offset += RECORDS_PER_FLUSH) {
      for (let partition = 0; partition < partitions; partition++) {
        for (let i = 0; i < RECORDS_PER_FLUSH; i++) {
          const { key, value } = recordAt(this.topic, partition, offset + i);
          await producer.send({
            key: encoder.encode(key),
            value: encoder.encode(value),
            timestamp: Date.now(),
          }, partition);
        }
      }
      await producer.flush();
      const end = { topic: this.topic, partition: 0, offset: offset + RECORDS_PER_FLUSH };
      assertEquals(await commitOffsets(client, GROUP, [end]), []);
      this.committed = end.offset;
      await sleep(FLUSH_INTERVAL_MS);
    }
  }

  stop(): Promise<void> {
    this.isStopping = true;
    return this.done;
  }
}

async function mustRun(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runProgram(args);
  assertEquals([code, stderr], [0, ""], stdout);
  return stdout;
}

const decode = (text: string | null) => new TextDecoder().decode(Uint8Array.fromBase64(text!));

/** Checks that each record is the one that was produced at its offset. */
function checkContents(topic: string, partition: number, records: readonly ReadRecord[]): void {
  for (const { offset, key, value } of records) {
    const expected = recordAt(topic, partition, offset);
    assertEquals(decode(key), expected.key);
    assert(decode(value) === expected.value, `the value at offset ${offset} of ${topic}`);
  }
}

/** Checks that a partition has exactly the snapshot's offset range. */
async function checkPartition(
  client: ClusterClient,
  { name, partitions }: SnapshotTopic,
  partition: number,
): Promise<number> {
  const { startOffset, endOffset } = partitions[partition];
  const start = await listOffset(client, name, partition, EARLIEST);
  const end = await listOffset(client, name, partition, LATEST);
  assertEquals([start, end], [startOffset, endOffset], `${name}-${partition}`);
  const records = await readPartition(client, name, partition, startOffset);
  checkContents(name, partition, records);
  const offsets = records.map(({ offset }) => offset);
  if (name !== "state") {
    assertEquals(offsets, Array.from({ length: end - start }, (_, i) => start + i));
    return records.length;
  }
  // A compacted topic has at least the latest record of each key.
  const present = new Set(offsets);
  for (let offset = Math.max(0, end - KEYS); offset < end; offset++) {
    assert(
      present.has(offset),
      `offset ${offset} of ${name} is the latest for its key, but is missing`,
    );
  }
  assertEquals(present.size, offsets.length);
  return records.length;
}

async function checkNode(node: NodeProcess, { topics }: SnapshotManifest): Promise<void> {
  await node.withClient(async (client) => {
    const metadata = await client.metadata(TOPICS.map(({ name }) => name));
    const ids = metadata.topics.map(({ name, topicId }) => [name, topicId]);
    for (const topic of topics) {
      if (topic.name === "__consumer_offsets") continue;
      assertEquals(ids.find(([name]) => name === topic.name), [topic.name, topic.id]);
      for (const { partition } of topic.partitions) await checkPartition(client, topic, partition);
    }
  });
}

/** Checks that the committed offsets are consistent with the snapshot's end offsets. */
async function checkGroup(
  node: NodeProcess,
  { topics }: SnapshotManifest,
  committedBefore: ReadonlyMap<string, number>,
): Promise<void> {
  const committed = await node.withClient((client) => committedOffsets(client, GROUP));
  for (const { name, partitions } of topics) {
    const before = committedBefore.get(name);
    if (before === undefined) continue;
    const offset = committed.get(`${name}-0`)?.offset ?? 0;
    assert(
      offset >= before,
      `the committed offset of ${name} went back from ${before} to ${offset}`,
    );
    assert(
      offset <= partitions[0].endOffset,
      `committed offset ${offset} is past the end of ${name}`,
    );
  }
}

/** Checks that a restored node appends new records at the snapshot's end offset. */
async function checkAppend(node: NodeProcess, { topics }: SnapshotManifest): Promise<void> {
  const { endOffset } = topics.find(({ name }) => name === "orders")!.partitions[0];
  await node.withClient(async (client) => {
    const deliveries: number[] = [];
    const producer = new Producer(
      client,
      { topic: "orders" },
      ({ baseOffset }) => deliveries.push(baseOffset),
    );
    await producer.start();
    const { value } = recordAt("orders", 0, endOffset);
    const bytes = new TextEncoder().encode(value);
    await producer.send({ key: null, value: bytes, timestamp: Date.now() }, 0);
    await producer.flush();
    assertEquals(deliveries, [endOffset]);
  });
}

Deno.test("snapshot: a busy node's snapshot restores exactly the records below its end offsets", async () => {
  await using directory = await TemporaryDirectory.create();
  const data = directory.join("data");
  const before: Map<string, number>[] = [];
  {
    await using node = await NodeProcess.start({ dataDirectory: data, settings: SETTINGS });
    await node.withClient(createTopics);
    const writers = TOPICS.map(({ name, partitions }) => ({
      name,
      writer: new Writer(node, name, partitions),
    }));
    await node.logged("log compacted", { log: "state-0" });
    await node.logged("old segments deleted", { log: "events-0" });
    for (let i = 0; i < SNAPSHOTS; i++) {
      before.push(new Map(writers.map(({ name, writer }) => [name, writer.committed])));
      const address = ["--bootstrap-server", node.address, "--log-dirs", data];
      const output = await mustRun(
        ...[
          "snapshot",
          "create",
          "--all-topics",
          "--to",
          directory.join(`snapshot${i}`),
          ...address,
        ],
      );
      assertStringIncludes(output, "4 topics, 7 partitions");
    }
    await Promise.all(writers.map(({ writer }) => writer.stop()));
    assertEquals(node.log.filter(({ level }) => level === "error"), []);
    assertEquals(await node.stop(), 0);
  }
  for (let i = 0; i < SNAPSHOTS; i++) {
    const snapshot = directory.join(`snapshot${i}`);
    assertStringIncludes(await mustRun("snapshot", "verify", snapshot), "is valid");
    const manifest = readManifest(systemFiles, snapshot);
    const restored = directory.join(`restored${i}`);
    await mustRun("snapshot", "restore", snapshot, "--to", restored, "--node-id", "5");
    await using second = await NodeProcess.start({
      dataDirectory: restored,
      settings: { "log.cleaner.enable": "false" },
    });
    await checkNode(second, manifest);
    await checkGroup(second, manifest, before[i]);
    await checkAppend(second, manifest);
    assertEquals(second.log.filter(({ level }) => level === "error" || level === "warn"), []);
    assertEquals(await second.stop(), 0);
    // Writes to the restored node must not change the snapshot.
    await mustRun("snapshot", "verify", snapshot);
    const records = manifest.topics.flatMap(({ partitions }) => partitions)
      .reduce((sum, partition) => sum + partition.records, 0);
    console.log(`verified ${records} records of snapshot ${i}`);
  }
});

Deno.test("snapshot: an offline snapshot requires a clean shutdown, and topics can be selected", async () => {
  await using directory = await TemporaryDirectory.create();
  const data = directory.join("data");
  const create = (...more: string[]) =>
    runProgram(["snapshot", "create", "--log-dirs", data, "--topics", "orders,state", ...more]);
  {
    await using node = await NodeProcess.start({ dataDirectory: data });
    await node.withClient(createTopics);
    const writers = TOPICS.map(({ name, partitions }) => new Writer(node, name, partitions));
    await node.withClient(async (client) => {
      await waitUntil(async () => await listOffset(client, "state", 0, LATEST) >= 1000);
    });
    await Promise.all(writers.map((writer) => writer.stop()));
    const inUse = await create("--offline", "--to", directory.join("none"));
    assertEquals(inUse.code, 1);
    assertStringIncludes(inUse.stderr, "in use by a running node");
    await node.kill();
  }
  const unclean = await create("--to", directory.join("none"));
  assertEquals(unclean.code, 1);
  assertStringIncludes(unclean.stderr, "start it and stop it again");
  await (await NodeProcess.start({ dataDirectory: data })).stop();
  assertEquals((await create("--to", directory.join("snapshot"))).code, 0);
  const manifest = readManifest(systemFiles, directory.join("snapshot"));
  assertEquals(manifest.topics.map(({ name }) => name), ["orders", "state"]);
  const restored = directory.join("restored");
  const chosen = ["--topics", "orders", "--cluster-id", "another", "--to", restored];
  await mustRun("snapshot", "restore", directory.join("snapshot"), ...chosen);
  await using second = await NodeProcess.start({ dataDirectory: restored });
  const { topics, clusterId } = await second.withClient((client) => client.metadata(null));
  assertEquals([topics.map(({ name }) => name), clusterId], [["orders"], "another"]);
  const [orders] = manifest.topics;
  await checkNode(second, { ...manifest, topics: [orders] });
});

Deno.test("snapshot: a corrupt snapshot is reported and not restored", async () => {
  await using directory = await TemporaryDirectory.create();
  const data = directory.join("data");
  {
    await using node = await NodeProcess.start({ dataDirectory: data });
    await node.withClient(createTopics);
    const writer = new Writer(node, "orders", 2);
    await node.withClient(async (client) => {
      await waitUntil(async () => await listOffset(client, "orders", 0, LATEST) >= 100);
    });
    await writer.stop();
    assertEquals(await node.stop(), 0);
  }
  const snapshot = directory.join("snapshot");
  const create = ["--log-dirs", data, "--all-topics", "--to", snapshot];
  assertEquals((await runProgram(["snapshot", "create", ...create])).code, 0);
  const path = `${snapshot}/orders-0/${"0".repeat(20)}.log`;
  const file = systemFiles.openExisting(path);
  file.writeAt(new Uint8Array([0xff]), 5000);
  file.close();
  const verified = await runProgram(["snapshot", "verify", snapshot]);
  assertEquals(verified.code, 1);
  assertStringIncludes(verified.stderr, `orders-0/${"0".repeat(20)}.log: checksum is`);
  const restored = directory.join("restored");
  const { code, stderr } = await runProgram(["snapshot", "restore", snapshot, "--to", restored]);
  assertEquals(code, 1);
  assertStringIncludes(stderr, "the snapshot is corrupt; nothing was restored");
  assert(!systemFiles.exists(restored));
});
