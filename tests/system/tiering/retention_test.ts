/** Local and total retention of tiered topics. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { DATA_SUFFIX, MANIFEST_NAME } from "../../../storage/remote/layout.ts";
import { PAGE_ENTRIES, TAIL_ENTRIES } from "../../../storage/remote/manifest.ts";
import { TieredCluster } from "./tiered_cluster.ts";
import {
  BATCH_BYTES,
  EARLIEST,
  EARLIEST_LOCAL,
  LATEST_TIERED,
  MAX_TIMESTAMP,
  SEGMENT_BYTES,
} from "./tiered_topic.ts";

const YEAR_MS = 365 * 24 * 3600_000;

// KAFKA-20732: a new leader counted the bytes that are in both tiers twice.
TieredCluster.test(
  "a new leader whose manifest loads slowly deletes nothing within retention.bytes",
  { nodes: 3 },
  async (cluster) => {
    const topic = await cluster.topic("t", {
      "retention.bytes": `${6 * SEGMENT_BYTES}`,
      "local.retention.bytes": `${4 * SEGMENT_BYTES}`,
    });
    await topic.write(29);
    await topic.untilUploaded(25);
    await cluster.until("node 2 has evicted", () => topic.log(2).localStartOffset === 5);
    const manifest = Promise.withResolvers<void>();
    cluster.store.intercept = ({ key }) =>
      key.endsWith(MANIFEST_NAME) ? { holdBefore: manifest.promise } : null;
    await cluster.stop(1);
    await cluster.runTasks();
    assertEquals(await topic.offsetAt(EARLIEST), 0);
    manifest.resolve();
    await cluster.runTasks();
    await topic.assertReadable();

    await topic.write(6);
    await cluster.until("the limit applies", () => topic.log().logStartOffset > 0);
    await topic.assertReadable(5);
  },
);

// KAFKA-17062: failed uploads counted as stored bytes.
TieredCluster.test("failed uploads do not count toward retention.bytes", {}, async (cluster) => {
  const topic = await cluster.topic("t", { "retention.bytes": `${6 * SEGMENT_BYTES}` });
  await topic.writeAndEvict(11);
  const isUpload = topic.requests("PUT", DATA_SUFFIX);
  cluster.store.intercept = (request) => isUpload(request) ? { failAfter: true } : null;
  await topic.write(18);
  await cluster.until("10 uploads fail", () => cluster.tiering().stats.of("t").copyErrors >= 10);
  await topic.assertReadable();
  cluster.store.intercept = null;
  await topic.untilEvicted();
  await topic.assertStoreIsClean();
  await topic.assertReadable();
});

// KAFKA-19952: segments that were not uploaded outlived even the total retention.
for (const isRestarted of [false, true]) {
  const condition = isRestarted ? "an outage that includes a restart" : "an outage";
  TieredCluster.test(`retention.ms frees the disk during ${condition}`, {}, async (cluster) => {
    const topic = await cluster.topic("t", {
      "retention.ms": "1500",
      "message.timestamp.after.max.ms": "500",
    });
    await topic.writeAndEvict(11);
    cluster.store.isDown = true;
    await topic.write(20);
    if (isRestarted) {
      await cluster.stop(1);
      await cluster.start(1);
    }
    await topic.leader();
    await cluster.until("the log is empty", () => topic.log().size === 0);
    assertEquals(await topic.offsetAt(EARLIEST), 31);

    await topic.alter({ "retention.ms": "-1" });
    cluster.store.isDown = false;
    await topic.writeAndEvict(6);
    await topic.assertStoreIsClean();
    assertEquals(topic.entries.map(({ baseOffset }) => baseOffset), [31]);
    await topic.assertReadable(31);
  });
}

// Redpanda 8968: uploads were stuck once all records had expired.
TieredCluster.test("uploads resume after all records have expired", {}, async (cluster) => {
  const topic = await cluster.topic("t");
  await topic.writeAndEvict(13);
  await topic.alter({ "retention.ms": "1" });
  await cluster.until("all objects are deleted", () => topic.objects.length === 0);
  await topic.alter({ "retention.ms": "-1" });
  await topic.writeAndEvict(11);
  assertEquals(await topic.offsetAt(LATEST_TIERED), 22);
  await topic.assertReadable(13);
  await topic.assertStoreIsClean();
});

// Redpanda 26052: uploads were stuck after the log start had moved into a segment.
TieredCluster.test(
  "uploads resume after DeleteRecords past the tiered end",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(14);
    await topic.deleteRecords(3);
    await topic.assertReadable(3);
    assertEquals((await topic.fetch(2)).error, "OFFSET_OUT_OF_RANGE");
    await topic.deleteRecords(12);
    await topic.writeAndEvict(7);
    assertEquals(await topic.offsetAt(LATEST_TIERED), 19);
    await topic.assertReadable(12);
    await topic.assertStoreIsClean();
    assertEquals(topic.entries.map(({ nextOffset }) => nextOffset), [15, 20]);
  },
);

// KAFKA-20609: a future timestamp kept its segment, and all later ones, on the disk.
TieredCluster.test(
  "local.retention.ms evicts a segment that has a future timestamp",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t", {
      "local.retention.bytes": "-1",
      "local.retention.ms": "500",
      "message.timestamp.after.max.ms": `${2 * YEAR_MS}`,
    });
    await topic.write(1, { timestamp: cluster.sim.clock.now() + YEAR_MS });
    await topic.write(7);
    await cluster.until("the disk is empty", () => topic.log().size === 0);
    assertEquals(await topic.offsetAt(EARLIEST_LOCAL), 8);
    assertEquals(await topic.offsetAt(MAX_TIMESTAMP), 0);
    await topic.assertReadable();
  },
);

TieredCluster.test(
  "reads, time lookups and retention work through manifest pages",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t", { "internal.segment.bytes": `${BATCH_BYTES}` });
    const count = 2 * PAGE_ENTRIES + TAIL_ENTRIES + 2;
    const timeOf = (offset: number) => startMs + 10 * offset;
    const startMs = cluster.sim.clock.now() - 10 * count;
    for (let i = 0; i < count; i++) await topic.write(1, { timestamp: timeOf(i) });
    await topic.untilEvicted();
    await cluster.until("two pages exist", () => topic.manifest.pages.length === 2);
    await cluster.stop(1);
    await cluster.start(1);
    for (const offset of [0, 30, PAGE_ENTRIES, 2 * PAGE_ENTRIES - 1, count - 2, count - 1]) {
      assertEquals(await topic.offsetAt(timeOf(offset) - 5), offset);
    }
    await topic.assertReadable();

    for (const start of [10, PAGE_ENTRIES + 3]) {
      await topic.alter({ "retention.bytes": `${(count - start) * BATCH_BYTES}` });
      await cluster.until(`the manifest starts at ${start}`, () => {
        return topic.manifest.startOffset >= start;
      });
      await topic.assertStoreIsClean();
      assertEquals(topic.entries[0].baseOffset, start);
      assertEquals(await topic.offsetAt(0), start);
    }
    await topic.assertReadable(PAGE_ENTRIES + 3);

    assert(topic.manifest.pages.length === 1);
    await topic.alter({ "retention.ms": "1" });
    await cluster.until("all objects are deleted", () => topic.objects.length === 0);
  },
);

TieredCluster.test(
  "with remote.log.copy.disable, remote records stay readable until retention deletes them",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(11);
    await topic.alter({ "remote.log.copy.disable": "true", "local.retention.bytes": "-2" });
    await topic.write(15);
    await cluster.runTasks();
    assertEquals([await topic.offsetAt(LATEST_TIERED), topic.log().localStartOffset], [9, 10]);
    await topic.assertReadable();
    await topic.alter({ "retention.bytes": `${2 * SEGMENT_BYTES}` });
    await cluster.until("all objects are deleted", () => topic.objects.length === 0);
    await cluster.until("a local segment expires", () => topic.log().localStartOffset === 15);
    await topic.assertReadable(15);
  },
);

TieredCluster.test("failing deletions do not stop uploads", {}, async (cluster) => {
  const topic = await cluster.topic("t", { "retention.bytes": `${2 * SEGMENT_BYTES}` });
  cluster.store.intercept = ({ method, key }) =>
    method === "DELETE" && key.startsWith(topic.prefix) ? { failBefore: "misconfigured" } : null;
  await topic.writeAndEvict(11);
  await topic.writeAndEvict(10);
  await cluster.untilProblem(/^tiering t-0: DELETE/);
  await topic.writeAndEvict(10);
  cluster.store.intercept = null;
  await cluster.untilNoProblems();
  await topic.assertStoreIsClean();
  await topic.assertReadable(20);
});

TieredCluster.test(
  "a wrong file time does not expire the remote records while the manifest is unknown",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t", { "retention.ms": "3600000" });
    await topic.writeAndEvict(12);
    await cluster.stop(1);
    cluster.store.isDown = true;
    // A simulated power failure resets the modification times to 1970.
    cluster.node(1).dropUnsyncedWrites();
    await cluster.start(1);
    assertEquals(topic.log().segments.first.modifiedMs, 0);
    await cluster.runTasks();
    cluster.store.isDown = false;
    await cluster.untilNoProblems();
    await topic.assertReadable();
  },
);
