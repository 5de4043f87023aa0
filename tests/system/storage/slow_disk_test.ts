/** A disk that cannot keep up delays only its own bulk writers (ADR 25). */
import { assert, assertEquals, assertLess } from "../../../lib/testing/assert.ts";
import { FileSystemError } from "../../../lib/testing/memory_files.ts";
import { errorName } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { AlterReplicaLogDirs } from "../../../protocol/messages/34_alter_replica_log_dirs.ts";
import { OVERSHOOT_BYTES_MIN } from "../../../storage/writeback/directory_writeback.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { internalsOf } from "../../sim/core/internals.ts";
import { batchOf, NAMED_VERSION, produceBatch } from "../../support/wire_records.ts";

const CONFIG = {
  ...DEFAULT_TIMEOUTS,
  "metadata.log.dir": "/metadata",
  "log.dirs": "/a,/b",
  "min.insync.replicas": "1",
  // A single waiting request would use up the budget for its size.
  "queued.max.request.bytes": `${4 << 20}`,
  "socket.request.max.bytes": `${4 << 20}`,
};

const RECORD_BYTES = 500_000;
/** The smallest memory limit is 4 MiB, so the next record after these has to wait. */
const RECORDS_WITHIN_LIMIT = 9;
const RECORDS = 14;

const numbers = (length: number) => Array.from({ length }, (_, i) => i);
const record = (number: number) => batchOf([`${number}`.padEnd(RECORD_BYTES)]);

function request(name: string, number: number, acks: number, timeoutMs = 30_000) {
  const partitionData = [{ index: 0, records: record(number) }];
  return { acks, timeoutMs, topicData: [{ name, partitionData }] };
}

/** Creates the topics `slow` and `fast` in different directories, and stalls the disk of `slow`. */
async function stallDisk(cluster: ScriptedCluster, id: number, replicas = [id]) {
  await cluster.createTopic("slow", replicas);
  await cluster.createTopic("fast", replicas);
  const logOf = (topic: string) => cluster.replicaOn(id, topic)!.log;
  await cluster.until("the logs are open", () => cluster.replicaOn(id, "fast") !== undefined);
  const directory = logOf("slow").directory.slice(0, 2);
  assert(!logOf("fast").directory.startsWith(directory));
  const { disk } = cluster.node(id);
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  disk.dirtyBytesMax = 0;
  disk.writebackDelay = (path) => path.startsWith(directory) ? promise : null;
  return { directory, logOf, resume: resolve, fail: reject };
}

/** Produces one record at a time, with a response to each. */
async function produce(cluster: ScriptedCluster, topic: string, count: number, acks = 1) {
  using client = await cluster.connect(1);
  for (const number of numbers(count)) {
    const response = await produceBatch(client, topic, record(number), { acks, timeoutMs: 30_000 });
    assertEquals(errorName(response.errorCode), "NONE");
  }
}

const stored = (cluster: ScriptedCluster, id: number, topic: string) =>
  cluster.valuesOn(id, topic).map(Number);

for (const acks of [0, 1]) {
  Deno.test(`slow disk: only its producer waits, and pipelined acks=${acks} records keep their order`, () =>
    ScriptedCluster.run(CONFIG, async (cluster) => {
      const { logOf, resume } = await stallDisk(cluster, 1);
      using client = await cluster.connect(1);
      const sent = (async () => {
        for (const number of numbers(RECORDS)) {
          await client.send(Produce, NAMED_VERSION, request("slow", number, acks));
        }
      })();
      await cluster.sim.sleep(2000);
      await produce(cluster, "fast", RECORDS);
      assertEquals(logOf("slow").logEndOffset, RECORDS_WITHIN_LIMIT + 1);
      resume();
      await sent;
      for (const number of numbers(acks * RECORDS)) {
        const { body } = await client.receive(Produce, NAMED_VERSION);
        assertEquals(body.responses[0].partitionResponses[0].baseOffset, number);
      }
      await cluster.until("all is appended", () => logOf("slow").logEndOffset === RECORDS);
      assertEquals(stored(cluster, 1, "slow"), numbers(RECORDS));
    }));
}

Deno.test("slow disk: a response comes before the request's timeout", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await stallDisk(cluster, 1);
    await produce(cluster, "slow", RECORDS_WITHIN_LIMIT);
    using client = await cluster.connect(1);
    const startMs = cluster.sim.nowMs;
    const response = await produceBatch(client, "slow", record(0), { acks: 1, timeoutMs: 2000 });
    assertEquals(errorName(response.errorCode), "NONE");
    assertEquals(Math.floor((cluster.sim.nowMs - startMs) / 1000), 1);
  }));

Deno.test("slow disk: no pipelined request overtakes one that an overloaded directory refused", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    const { logOf, resume } = await stallDisk(cluster, 1);
    const { logs } = internalsOf(cluster.node(1).broker!);
    const { promise: written, resolve } = Promise.withResolvers<boolean>();
    const otherFile = { writeBack: () => written };
    logs.writebackOf(logOf("slow"))!.recordWrite(otherFile, 0, 2 * OVERSHOOT_BYTES_MIN);
    using client = await cluster.connect(1);
    for (const number of numbers(3)) {
      const partitionData = [{ index: 0, records: batchOf([`${number}`]) }];
      const topicData = [{ name: "slow", partitionData }];
      await client.send(Produce, NAMED_VERSION, { acks: 1, timeoutMs: 30_000, topicData });
    }
    await cluster.sim.sleep(1000);
    resume();
    resolve(true);
    await cluster.sim.sleep(1000);
    assertEquals(stored(cluster, 1, "slow"), []);
    assert(await client.isClosed());
    await produce(cluster, "slow", 3);
    assertEquals(stored(cluster, 1, "slow"), numbers(3));
  }));

Deno.test("slow disk: a graceful shutdown responds to a waiting producer", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    const { logOf } = await stallDisk(cluster, 1);
    const produced = produce(cluster, "slow", RECORDS_WITHIN_LIMIT + 1);
    await cluster.until("it waits", () => logOf("slow").logEndOffset > RECORDS_WITHIN_LIMIT);
    await Promise.all([cluster.stop(1), produced]);
  }));

Deno.test("slow disk: a follower pauses only that disk's partitions, and then catches up", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    const { logOf, resume } = await stallDisk(cluster, 2, [1, 2]);
    await produce(cluster, "slow", RECORDS);
    await produce(cluster, "fast", RECORDS, -1);
    assertEquals(logOf("fast").logEndOffset, RECORDS);
    assertLess(logOf("slow").logEndOffset, RECORDS);
    resume();
    await cluster.until("it has caught up", () => logOf("slow").highWatermark === RECORDS);
    assertEquals(stored(cluster, 2, "slow"), numbers(RECORDS));
  }));

Deno.test("slow disk: a replica move waits for its target directory", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    const { directory, logOf, resume } = await stallDisk(cluster, 1);
    await produce(cluster, "fast", 2 * RECORDS);
    const dirs = [{ path: directory, topics: [{ name: "fast", partitions: [0] }] }];
    await cluster.request(AlterReplicaLogDirs, 2, { dirs });
    await cluster.sim.sleep(2000);
    const { logs } = internalsOf(cluster.node(1).broker!);
    assertLess(logs.futures.of(logOf("fast").partition)!.log.logEndOffset, 2 * RECORDS);
    resume();
    await cluster.until("it has moved", () => logOf("fast").directory.startsWith(directory));
    assertEquals(stored(cluster, 1, "fast"), numbers(2 * RECORDS));
  }));

Deno.test("slow disk: an I/O error in writeback takes only that directory offline", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    const { directory, logOf, fail } = await stallDisk(cluster, 1);
    cluster.node(1).isExpectedError = (line) => line.includes("log directory is offline");
    await produce(cluster, "slow", RECORDS_WITHIN_LIMIT);
    const log = logOf("slow");
    fail(new FileSystemError("EIO", directory));
    await cluster.until("the log is offline", () => log.isOffline);
    await produce(cluster, "fast", 1);
  }));

Deno.test("slow disk: the active controller keeps its role while its disk is saturated", () =>
  // With an fsync for each record, the writeback that saturates the disk would have nothing to do.
  ScriptedCluster.run({ ...CONFIG, "takhin.acks.fsync.enable": "false" }, async (cluster) => {
    const { sim } = cluster;
    const id = await cluster.activeController();
    const { disk } = cluster.node(id);
    let busyUntilMs = 0;
    // At 4 MB/s, and every fsync waits for the writes that were submitted before it.
    disk.dirtyBytesMax = 0;
    disk.writebackDelay = (_path, bytes) => {
      busyUntilMs = Math.max(busyUntilMs, sim.nowMs) + bytes / 4000;
      return disk.diskDelay = sim.sleep(busyUntilMs - sim.nowMs);
    };
    await cluster.createTopic("slow", [id]);
    const { leaderEpoch } = cluster.replicaOn(id, "slow")!;
    using client = await cluster.connect(id);
    for (const number of numbers(3 * RECORDS)) {
      const { errorCode } = await produceBatch(client, "slow", record(number));
      assertEquals(errorName(errorCode), "NONE");
      if (number === 2 * RECORDS) await cluster.createTopic("other");
    }
    assert(busyUntilMs > 0);
    assertEquals(await cluster.activeController(), id);
    assertEquals(cluster.replicaOn(id, "slow")!.leaderEpoch, leaderEpoch);
  }));
