/**
 * Snapshots by the program as users run it, while a node is written to, compacts and deletes what is
 * old: each is whole, and a second node that starts on it has everything below the cut and nothing
 * beyond it.
 */
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { commitOffsets, committedOffsets } from "../../../client/admin/group_offsets.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { EARLIEST, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import {
  readManifest,
  type SnapshotManifest,
  type SnapshotTopic,
} from "../../../storage/backup/manifest.ts";
import { NodeProcess } from "../../support/node_process.ts";
import { runProgram } from "../../support/program.ts";
import { readPartition, type ReadRecord } from "../../support/records.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";

const GROUP = "readers";
const SNAPSHOTS = 3;
const KEYS = 200;
/** Large, so that segments roll often though the smallest that topics may have are 1 MiB. */
const VALUE_LENGTH = 4000;
/** How many records are written before they are waited for. */
const AT_ONCE = 50;

/** The topics, each with what makes it special. */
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
  const { topics } = await client.ask(CreateTopics, {
    topics: TOPICS.map(({ name, partitions, configs }) => ({
      name,
      numPartitions: partitions,
      replicationFactor: 1,
      configs: Object.entries({ "segment.bytes": String(1 << 20), ...configs })
        .map(([name, value]) => ({ name, value })),
    })),
    timeoutMs: 30_000,
  });
  for (const { errorCode, errorMessage } of topics) requireNoError(errorCode, errorMessage);
}

/** The record at an offset: it says where it is, so that nobody needs to remember it. */
function recordAt(topic: string, partition: number, offset: number) {
  // Neither ascending nor the same over and over.
  const key = `key ${(offset * 7919) % KEYS}`;
  const start = `${topic} ${partition} ${offset} `;
  return { key, value: start.padEnd(VALUE_LENGTH, start) };
}

/** Writes to a topic until it is told to stop, and commits how far it has come. */
class Writer {
  /** What is committed for the first partition, as the broker has acknowledged. */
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
    for (let offset = 0; !this.isStopping; offset += AT_ONCE) {
      for (let partition = 0; partition < partitions; partition++) {
        for (let i = 0; i < AT_ONCE; i++) {
          const { key, value } = recordAt(this.topic, partition, offset + i);
          await producer.send({
            key: encoder.encode(key),
            value: encoder.encode(value),
            timestamp: Date.now(),
          }, partition);
        }
      }
      await producer.flush();
      const end = { topic: this.topic, partition: 0, offset: offset + AT_ONCE };
      assertEquals(await commitOffsets(client, GROUP, [end]), []);
      this.committed = end.offset;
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

/** Every record is the one that was written to its place. */
function checkContents(topic: string, partition: number, records: readonly ReadRecord[]): void {
  for (const { offset, key, value } of records) {
    const expected = recordAt(topic, partition, offset);
    assertEquals(decode(key), expected.key);
    assert(decode(value) === expected.value, `the value at offset ${offset} of ${topic}`);
  }
}

/** A partition has exactly what was below the cut. */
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
  // Of a compacted topic, at least the last of each key is there.
  const present = new Set(offsets);
  for (let offset = Math.max(0, end - KEYS); offset < end; offset++) {
    assert(present.has(offset), `offset ${offset} of ${name}, the last of its key`);
  }
  assertEquals(present.size, offsets.length);
  return records.length;
}

async function checkNode(node: NodeProcess, { topics }: SnapshotManifest): Promise<void> {
  await node.withClient(async (client) => {
    const known = await client.metadata(TOPICS.map(({ name }) => name));
    const ids = known.topics.map(({ name, topicId }) => [name, topicId]);
    for (const topic of topics) {
      if (topic.name === "__consumer_offsets") continue;
      assertEquals(ids.find(([name]) => name === topic.name), [topic.name, topic.id]);
      for (const { partition } of topic.partitions) await checkPartition(client, topic, partition);
    }
  });
}

/** The committed offsets are of the moment of the cut, too. */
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
    assert(offset >= before, `${offset} is committed for ${name}, after ${before} was`);
    assert(offset <= partitions[0].endOffset, `${offset} is beyond what ${name} has`);
  }
}

/** A restored node goes on: what is written comes behind the cut, and stays. */
async function checkGoingOn(node: NodeProcess, { topics }: SnapshotManifest): Promise<void> {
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

Deno.test("snapshots of a node at work hold what was below their cut, and a second node starts on them", async () => {
  await using folder = await TemporaryFolder.make();
  const data = folder.join("data");
  const before: Map<string, number>[] = [];
  {
    await using node = await NodeProcess.start({ dataFolder: data, settings: SETTINGS });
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
      const said = await mustRun(
        ...["snapshot", "create", "--all-topics", "--to", folder.join(`snapshot${i}`), ...address],
      );
      assertStringIncludes(said, "4 topics, 7 partitions");
    }
    await Promise.all(writers.map(({ writer }) => writer.stop()));
    assertEquals(node.log.filter(({ level }) => level === "error"), []);
    assertEquals(await node.stop(), 0);
  }
  for (let i = 0; i < SNAPSHOTS; i++) {
    const snapshot = folder.join(`snapshot${i}`);
    assertStringIncludes(await mustRun("snapshot", "verify", snapshot), "is whole");
    const manifest = readManifest(systemFiles, snapshot);
    const restored = folder.join(`restored${i}`);
    await mustRun("snapshot", "restore", snapshot, "--to", restored, "--node-id", "5");
    await using second = await NodeProcess.start({
      dataFolder: restored,
      settings: { "log.cleaner.enable": "false" },
    });
    await checkNode(second, manifest);
    await checkGroup(second, manifest, before[i]);
    await checkGoingOn(second, manifest);
    assertEquals(second.log.filter(({ level }) => level === "error" || level === "warn"), []);
    assertEquals(await second.stop(), 0);
    // What the second node wrote has not changed the snapshot.
    await mustRun("snapshot", "verify", snapshot);
    const records = manifest.topics.flatMap(({ partitions }) => partitions)
      .reduce((sum, partition) => sum + partition.records, 0);
    console.log(`${records} records of snapshot ${i} are as they were written`);
  }
});

Deno.test("the folders of a stopped node are read for a snapshot, and topics are chosen of it", async () => {
  await using folder = await TemporaryFolder.make();
  const data = folder.join("data");
  const create = (...more: string[]) =>
    runProgram(["snapshot", "create", "--log-dirs", data, "--topics", "orders,state", ...more]);
  {
    await using node = await NodeProcess.start({ dataFolder: data });
    await node.withClient(createTopics);
    const writers = TOPICS.map(({ name, partitions }) => new Writer(node, name, partitions));
    await node.withClient(async (client) => {
      await waitUntil(async () => await listOffset(client, "state", 0, LATEST) >= 1000);
    });
    await Promise.all(writers.map((writer) => writer.stop()));
    const inUse = await create("--offline", "--to", folder.join("none"));
    assertEquals(inUse.code, 1);
    assertStringIncludes(inUse.stderr, "a running node uses it");
    await node.kill();
  }
  const unclean = await create("--to", folder.join("none"));
  assertEquals(unclean.code, 1);
  assertStringIncludes(unclean.stderr, "start it and stop it again");
  await (await NodeProcess.start({ dataFolder: data })).stop();
  assertEquals((await create("--to", folder.join("snapshot"))).code, 0);
  const manifest = readManifest(systemFiles, folder.join("snapshot"));
  assertEquals(manifest.topics.map(({ name }) => name), ["orders", "state"]);
  const restored = folder.join("restored");
  const chosen = ["--topics", "orders", "--cluster-id", "another", "--to", restored];
  await mustRun("snapshot", "restore", folder.join("snapshot"), ...chosen);
  await using second = await NodeProcess.start({ dataFolder: restored });
  const { topics, clusterId } = await second.withClient((client) => client.metadata(null));
  assertEquals([topics.map(({ name }) => name), clusterId], [["orders"], "another"]);
  const [orders] = manifest.topics;
  await checkNode(second, { ...manifest, topics: [orders] });
});

Deno.test("a damaged snapshot is told, and not restored", async () => {
  await using folder = await TemporaryFolder.make();
  const data = folder.join("data");
  {
    await using node = await NodeProcess.start({ dataFolder: data });
    await node.withClient(createTopics);
    const writer = new Writer(node, "orders", 2);
    await node.withClient(async (client) => {
      await waitUntil(async () => await listOffset(client, "orders", 0, LATEST) >= 100);
    });
    await writer.stop();
    assertEquals(await node.stop(), 0);
  }
  const snapshot = folder.join("snapshot");
  const create = ["--log-dirs", data, "--all-topics", "--to", snapshot];
  assertEquals((await runProgram(["snapshot", "create", ...create])).code, 0);
  const path = `${snapshot}/orders-0/${"0".repeat(20)}.log`;
  const file = systemFiles.openExisting(path);
  file.writeAt(new Uint8Array([0xff]), 5000);
  file.close();
  const verified = await runProgram(["snapshot", "verify", snapshot]);
  assertEquals(verified.code, 1);
  assertStringIncludes(verified.stderr, `orders-0/${"0".repeat(20)}.log: its checksum is`);
  const restored = folder.join("restored");
  const { code, stderr } = await runProgram(["snapshot", "restore", snapshot, "--to", restored]);
  assertEquals(code, 1);
  assertStringIncludes(stderr, "the snapshot is damaged; nothing is restored");
  assert(!systemFiles.exists(restored));
});
