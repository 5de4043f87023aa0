/** No read of uncached data may block the event loop of a serving node (ADR 2). */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { AlterReplicaLogDirs } from "../../../protocol/messages/34_alter_replica_log_dirs.ts";
import { parentPath } from "../../../lib/fs/files.ts";
import { FileSystemError } from "../../../lib/testing/memory_files.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { textBatch } from "../../../storage/testing/batches.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { batchOf, fetchPartitions, produceBatch, valuesIn } from "../../support/wire_records.ts";

const DIRECTORIES = ["/a", "/b"];

const CONFIG = {
  "metadata.log.dir": "/metadata",
  "log.dirs": DIRECTORIES.join(),
  "log.retention.check.interval.ms": "500",
  "log.initial.task.delay.ms": "0",
  "log.cleaner.enable": "true",
  "log.cleaner.backoff.ms": "500",
  "offsets.topic.num.partitions": "1",
  "takhin.encryption.keys": `a=${btoa("k".repeat(32))}`,
};

/** Each segment holds three batches, and has index entries. */
const SMALL_SEGMENTS = { "segment.bytes": `${1 << 20}`, "retention.ms": "3600000" };

/** Batches of this size bypass the tail cache. */
const VALUES = Array.from({ length: 8 }, (_, i) => `${i}`.repeat(300_000));

/** Code that may block: it runs before a log is served, or in a worker if the disk is real. */
const ALLOWED =
  /\b(loadLog|findLogs)\b|log_loader\.ts|(recovery|cleaning)_in_process\.ts|clean_log\.ts/;

const ERRORS_AT_SHUTDOWN = ["KAFKA_STORAGE_ERROR", "NOT_LEADER_OR_FOLLOWER"];

function stackTrace(): string {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = Infinity;
  const { stack } = new Error();
  Error.stackTraceLimit = stackTraceLimit;
  return stack!;
}

class Scenario {
  /** The stack traces of blocking reads, by path. */
  private readonly blocking = new Map<string, string>();
  private backgroundReads = 0;

  constructor(readonly cluster: ScriptedCluster, private readonly retainsPages: boolean) {}

  static run(retainsPages: boolean, script: (scenario: Scenario) => Promise<void>): Promise<void> {
    return ScriptedCluster.run(CONFIG, async (cluster) => {
      const scenario = new Scenario(cluster, retainsPages);
      await script(scenario);
      assertEquals([...scenario.blocking].map((entry) => entry.join("\n")), []);
      assert(scenario.backgroundReads > 0, "the scenario reads uncached data");
    });
  }

  /** Drops a node's files from the page cache, and makes each read of them take 5 ms. */
  evict(id = 1, part = ""): void {
    const { disk } = this.cluster.node(id);
    disk.evict(part);
    disk.retainsLoadedPages = this.retainsPages;
    disk.readDelay = () => {
      this.backgroundReads++;
      return this.cluster.sim.sleep(5);
    };
    disk.onBlockingRead = (path) => {
      const stack = stackTrace();
      if (!ALLOWED.test(stack)) this.blocking.set(path, stack);
    };
  }

  /** Makes the reads of a topic hang until the returned function is called. */
  stall(topic: string): () => void {
    const { disk } = this.cluster.node(1);
    const { promise, resolve } = Promise.withResolvers<void>();
    const { readDelay } = disk;
    disk.readDelay = (path) => {
      const delay = readDelay(path);
      return path.includes(`/${topic}-0/`) ? promise : delay;
    };
    return resolve;
  }

  /** Creates a topic that node 1 leads. Record N has the timestamp `startMs` + N. */
  async fill(topic: string, replicas = [1], configs = {}): Promise<number> {
    const { cluster } = this;
    await cluster.createTopic(topic, replicas, { ...SMALL_SEGMENTS, ...configs });
    const startMs = cluster.sim.clock.now();
    using client = await cluster.connect(1);
    for (const [i, value] of VALUES.entries()) {
      const batch = textBatch([value], { timestamp: startMs + i });
      assertEquals(errorName((await produceBatch(client, topic, batch)).errorCode), "NONE");
    }
    return startMs;
  }

  /** Empties the caches in the memory of node 1. */
  async restart(topic: string): Promise<void> {
    await this.cluster.stop(1);
    await this.cluster.start(1);
    await this.cluster.until("node 1 leads", () => this.cluster.leaderOf(topic) === 1);
  }

  /** Consumes without `fetch.max.wait.ms`. No response may be empty. */
  async assertConsumes(topic: string, from = 0): Promise<void> {
    using client = await this.cluster.connect(1);
    for (let offset = from; offset < VALUES.length;) {
      const [data] = await fetchPartitions(client, [{ topic, offset, bytesMax: 700_000 }]);
      const values = valuesIn(data.records);
      assert(values.length > 0, `offset ${offset} returns records`);
      for (const value of values) assert(value === VALUES[offset++], `record ${offset - 1}`);
    }
  }
}

for (const retainsPages of [true, false]) {
  const condition = retainsPages ? "uncached logs" : "logs whose pages are evicted when loaded";

  Deno.test(`${condition}: Fetch, ListOffsets and DeleteRecords do not block`, () =>
    Scenario.run(retainsPages, async (scenario) => {
      const startMs = await scenario.fill("plain");
      await scenario.fill("secret", [1], { "takhin.encryption": "true" });
      await scenario.restart("secret");
      scenario.evict();
      using client = await scenario.cluster.connect(1);
      for (const [timestamp, offset] of [[startMs + 4, 4], [-3, 7], [startMs, 0]]) {
        const topics = [{ name: "plain", partitions: [{ partitionIndex: 0, timestamp }] }];
        const response = await client.request(ListOffsets, 7, { replicaId: -1, topics });
        assertEquals(response.topics[0].partitions[0].offset, offset);
      }
      scenario.evict();
      await scenario.assertConsumes("plain");
      await scenario.assertConsumes("secret");
      scenario.evict();
      const topics = [{ name: "plain", partitions: [{ partitionIndex: 0, offset: 4 }] }];
      await client.request(DeleteRecords, 2, { topics, timeoutMs: 1000 });
      await scenario.assertConsumes("plain", 4);
    }));

  Deno.test(`${condition}: a move between log directories does not block`, () =>
    Scenario.run(retainsPages, async (scenario) => {
      const { cluster } = scenario;
      await scenario.fill("t");
      scenario.evict();
      const directory = () => cluster.replicaOn(1, "t")!.log.directory;
      const path = DIRECTORIES.find((each) => !directory().startsWith(each))!;
      using client = await cluster.connect(1);
      const dirs = [{ path, topics: [{ name: "t", partitions: [0] }] }];
      await client.request(AlterReplicaLogDirs, 2, { dirs });
      await cluster.until("the log has moved", () => directory().startsWith(path));
      await scenario.assertConsumes("t");
    }));

  Deno.test(`${condition}: a follower catches up without blocking the leader`, () =>
    Scenario.run(retainsPages, async (scenario) => {
      const { cluster } = scenario;
      await scenario.fill("t", [1, 2], { "min.insync.replicas": "1" });
      await cluster.stop(2);
      cluster.node(2).wipe();
      scenario.evict(1, "/t-0/");
      await cluster.start(2);
      await cluster.inSync("t", [1, 2]);
      assert(cluster.valuesOn(2, "t").join() === VALUES.join());
    }));
}

Deno.test("a hung read delays neither cached partitions of the fetch nor other disks", () =>
  Scenario.run(true, async (scenario) => {
    const { cluster } = scenario;
    await scenario.fill("hung");
    await scenario.fill("other");
    scenario.evict();
    const resume = scenario.stall("hung");
    const waiting = await Promise.all(VALUES.map(() => cluster.connect(1)));
    const responses = waiting.map((each, offset) =>
      fetchPartitions(each, [{ topic: "hung", offset, bytesMax: 1 }])
    );
    await scenario.assertConsumes("other");
    using client = await cluster.connect(1);
    const both = await fetchPartitions(client, [{ topic: "hung" }, { topic: "other" }]);
    assertEquals(both.map(({ records }) => valuesIn(records).length), [0, 3]);
    resume();
    for (const [offset, response] of responses.entries()) {
      assert(valuesIn((await response)[0].records).join() === VALUES[offset]);
      waiting[offset].close();
    }
  }));

Deno.test("fetches of many uncached partitions queue only one response's worth per disk", () =>
  Scenario.run(true, async (scenario) => {
    const { cluster } = scenario;
    const topics = ["a", "b", "c", "d", "e", "f"];
    for (const topic of topics) {
      await cluster.createTopic(topic, [1]);
      await cluster.produce(topic, [VALUES[0]]);
    }
    scenario.evict();
    const { disk } = cluster.node(1);
    const { promise: stalled, resolve: resume } = Promise.withResolvers<void>();
    const loaded = new Set<string>();
    const { readDelay } = disk;
    disk.readDelay = (path) => {
      loaded.add(parentPath(path));
      return stalled.then(() => readDelay(path)!);
    };
    using client = await cluster.connect(1);
    const targets = topics.map((topic) => ({ topic, bytesMax: 400_000 }));
    const response = fetchPartitions(client, targets, { maxWaitMs: 500, maxBytes: 400_000 });
    for (const topic of topics) await cluster.produce(topic, ["wakes the fetch"]);
    await cluster.sim.sleep(1000);
    assertEquals([...loaded].map(parentPath).sort(), DIRECTORIES);
    resume();
    assert(valuesIn((await response)[0].records)[0] === VALUES[0]);
  }));

Deno.test("an append to an idle log waits for its uncached last page, even at shutdown", () =>
  Scenario.run(true, async (scenario) => {
    const { cluster } = scenario;
    await cluster.createTopic("t", [1]);
    await cluster.produce("t", ["a"]);
    using client = await cluster.connect(1);
    const appendWhenIdle = async (value: string, acks: number) => {
      await cluster.sim.sleep(2000);
      scenario.evict(1, "/t-0/");
      const resume = scenario.stall("t");
      const { errorCode } = await produceBatch(client, "t", batchOf([value]), {
        acks,
        timeoutMs: 500,
      });
      assertEquals(errorName(errorCode), "REQUEST_TIMED_OUT");
      return resume;
    };
    (await appendWhenIdle("b", 1))();
    await cluster.until("b is committed", () => cluster.replicaOn(1, "t")!.log.highWatermark === 2);
    const resume = await appendWhenIdle("c", -1);
    await scenario.restart("t");
    resume();
    assertEquals(cluster.valuesOn(1, "t"), ["a", "b", "c"]);
  }));

Deno.test("a fetch whose only partition hangs gets a retriable error, not an empty response", () =>
  Scenario.run(true, async (scenario) => {
    await scenario.fill("t");
    scenario.evict(1, "/t-0/");
    const resume = scenario.stall("t");
    using client = await scenario.cluster.connect(1);
    const [{ errorCode }] = await fetchPartitions(client, [{ topic: "t" }], { maxWaitMs: 500 });
    assertEquals(errorName(errorCode), "KAFKA_STORAGE_ERROR");
    resume();
    await scenario.assertConsumes("t");
  }));

Deno.test("a node shuts down while a fetch waits for a hung read", () =>
  Scenario.run(true, async (scenario) => {
    const { cluster } = scenario;
    await scenario.fill("t");
    scenario.evict(1, "/t-0/");
    const resume = scenario.stall("t");
    using client = await cluster.connect(1);
    const response = fetchPartitions(client, [{ topic: "t" }]);
    await cluster.sim.sleep(50);
    await cluster.stop(1);
    resume();
    assert(ERRORS_AT_SHUTDOWN.includes(errorName((await response)[0].errorCode)));
    await cluster.start(1);
    await cluster.until("node 1 leads", () => cluster.leaderOf("t") === 1);
    await scenario.assertConsumes("t");
  }));

Deno.test("a follower's other partitions replicate while its read of one partition hangs", () =>
  Scenario.run(true, async (scenario) => {
    const { cluster } = scenario;
    await scenario.fill("hung", [1, 2], { "min.insync.replicas": "1" });
    await cluster.createTopic("hot", [1, 2], { "min.insync.replicas": "2" });
    await cluster.stop(2);
    cluster.node(2).wipe();
    scenario.evict(1, "/hung-0/");
    const resume = scenario.stall("hung");
    await cluster.start(2);
    await cluster.inSync("hot", [1, 2]);
    await cluster.produce("hot", ["a", "b"]);
    assertEquals(cluster.valuesOn(2, "hot"), ["a", "b"]);
    assertEquals(cluster.replicaOn(2, "hung")!.log.logEndOffset, 0);
    resume();
    await cluster.inSync("hung", [1, 2]);
  }));

Deno.test("deleting a topic during a load fails its fetch, but not the log directory", () =>
  Scenario.run(true, async (scenario) => {
    const { cluster } = scenario;
    await scenario.fill("t");
    await scenario.restart("t");
    scenario.evict(1, "/t-0/");
    const resume = scenario.stall("t");
    using client = await cluster.connect(1);
    const response = fetchPartitions(client, [{ topic: "t", offset: 4 }]);
    await cluster.request(DeleteTopics, 5, { topicNames: ["t"], timeoutMs: 10_000 });
    await cluster.until("the topic is deleted", () => cluster.replicaOn(1, "t") === undefined);
    resume();
    assertEquals(errorName((await response)[0].errorCode), "UNKNOWN_TOPIC_OR_PARTITION");
    await cluster.sim.sleep(100);
    const { directories } = cluster.node(1).broker!["logs"];
    assertEquals(directories.map(({ isOffline }) => isOffline), [false, false]);
  }));

Deno.test("an I/O error of a load is damage of that log, not a failed disk", () =>
  Scenario.run(true, async (scenario) => {
    const { cluster } = scenario;
    await scenario.fill("t");
    const { log } = cluster.replicaOn(1, "t")!;
    scenario.evict(1, "/t-0/");
    cluster.node(1).isExpectedError = (line) => line.includes("log is corrupt");
    const { disk } = cluster.node(1);
    const { readDelay } = disk;
    disk.readDelay = (path) =>
      readDelay(path)!.then(() => {
        throw new FileSystemError("EIO", path);
      });
    using client = await cluster.connect(1);
    const [{ errorCode }] = await fetchPartitions(client, [{ topic: "t" }]);
    assertEquals(errorName(errorCode), "KAFKA_STORAGE_ERROR");
    assert(log.isUnderRepair && !log.isOffline);
  }));

Deno.test("a new coordinator loads uncached offsets without blocking", () =>
  Scenario.run(false, async (scenario) => {
    const { cluster } = scenario;
    await cluster.createTopic("t");
    const coordinator = () => cluster.leaderOf("__consumer_offsets");
    await cluster.request(FindCoordinator, 3, { key: "g" });
    const partitions = [{ partitionIndex: 0, committedOffset: 42 }];
    await cluster.until("the offset is committed", async () => {
      if (coordinator() === undefined) return false;
      using client = await cluster.connect(coordinator()!);
      const request = { groupId: "g", topics: [{ name: "t", partitions }] };
      return (await client.request(OffsetCommit, 8, request)).topics[0].partitions[0].errorCode ===
        0;
    });
    const old = coordinator()!;
    for (const id of [1, 2, 3].filter((each) => each !== old)) {
      await cluster.stop(id);
      await cluster.start(id);
      await cluster.inSync("__consumer_offsets");
      scenario.evict(id, "__consumer_offsets");
    }
    await cluster.stop(old);
    await cluster.until("the new coordinator has the offset", async () => {
      if (coordinator() === undefined) return false;
      using client = await cluster.connect(coordinator()!);
      const { topics } = await client.request(OffsetFetch, 7, { groupId: "g", topics: null });
      return topics[0]?.partitions[0].committedOffset === 42;
    });
  }));

Deno.test("a diverged follower truncates an uncached log without blocking", () =>
  Scenario.run(true, async (scenario) => {
    const { cluster } = scenario;
    await scenario.fill("t", [1, 2, 3]);
    cluster.isolateFromPeers(1);
    using client = await cluster.connect(1);
    await produceBatch(client, "t", batchOf([VALUES[0]]), { acks: 1 });
    scenario.evict(1, "/t-0/");
    await cluster.until("another node leads", () => cluster.replicaOn(2, "t")!.leaderId > 1);
    cluster.network.heal();
    await cluster.until("node 1 has truncated", () => {
      return cluster.replicaOn(1, "t")!.log.logEndOffset === VALUES.length;
    });
    await cluster.inSync("t");
  }));

Deno.test("retention and the cleaner inspect uncached segments without blocking", () =>
  Scenario.run(true, async (scenario) => {
    const { cluster } = scenario;
    await scenario.fill("t", [1], { "retention.ms": "15000" });
    await cluster.createTopic("keyed", [1], {
      "cleanup.policy": "compact",
      "segment.ms": "1",
      "min.compaction.lag.ms": "15000",
    });
    for (let i = 0; i < 3; i++) {
      using client = await cluster.connect(1);
      const key = new Uint8Array(1);
      const timestamp = cluster.sim.clock.now();
      await produceBatch(client, "keyed", buildBatch([{ timestamp, key, value: key }]));
      await cluster.sim.sleep(5);
    }
    const { size } = cluster.replicaOn(1, "keyed")!.log;
    await cluster.stop(1);
    scenario.evict(1, "/t-0/");
    scenario.evict(1, "/keyed-0/");
    await cluster.start(1);
    const log = (topic: string) => cluster.replicaOn(1, topic)?.log;
    await cluster.until("retention has run", () => log("t")?.logStartOffset === VALUES.length);
    await cluster.until("the log is compacted", () => log("keyed")!.size < size);
  }));
