/** Cases in which a leader's log and its manifest disagree, or are about to. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { encodeDocument } from "../../../storage/remote/document.ts";
import { DATA_SUFFIX, MANIFEST_NAME } from "../../../storage/remote/layout.ts";
import { TieredCluster } from "./tiered_cluster.ts";
import { EARLIEST, LATEST } from "./tiered_topic.ts";

TieredCluster.test(
  "records that are written after a power failure survive an earlier DeleteRecords",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t", { "local.retention.bytes": "-2" });
    await topic.write(9);
    await topic.untilUploaded(5);
    await topic.deleteRecords(9);
    await cluster.until("the start is stored", () => topic.manifest.startOffset === 9);
    cluster.node(1).crash("power lost");
    cluster.store.isDown = true;
    await cluster.start(1);
    assertEquals(await topic.offsetAt(LATEST), 9);
    await topic.write(7);
    cluster.store.isDown = false;
    await topic.untilUploaded(10);
    await topic.assertReadable(9);
  },
);

TieredCluster.test(
  "a leader that has accepted writes keeps them if the store turns out to have other records",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t", { "local.retention.bytes": "-2" });
    await topic.write(6);
    await topic.untilUploaded(5);
    await cluster.stop(1);
    // The manifest of a history that continued elsewhere, written in the log's next leader epoch.
    const { manifest } = topic;
    const writer = { ...manifest.writer, leaderEpoch: manifest.writer.leaderEpoch + 2 };
    const entries = [{ ...manifest.entries[0], nextOffset: 50 }];
    const longer = encodeDocument({ ...manifest, writer, endOffset: 50, entries });
    await cluster.store.connect().put(topic.prefix + MANIFEST_NAME, longer);
    cluster.store.isDown = true;
    await cluster.start(1);
    await topic.write(3);
    cluster.store.isDown = false;
    await cluster.untilProblem(/different records at the same offsets/);
    await topic.assertReadable();
    await topic.alter({ "remote.storage.enable": "false", "remote.log.delete.on.disable": "true" });
    await cluster.until("the manifest is empty", () => topic.manifest.endOffset === 0);
    await topic.alter({ "remote.storage.enable": "true", "local.retention.bytes": "1" });
    await topic.writeAndEvict(6);
    await topic.assertReadable();
    await topic.assertStoreIsClean();
  },
);

TieredCluster.test(
  "records are not lost if the write that disables tiering arrives after it is enabled again",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t", { "local.retention.bytes": "-2" });
    await topic.write(11);
    await topic.untilUploaded(10);
    await cluster.runTasks();
    const applied = Promise.withResolvers<void>();
    cluster.store.once(topic.requests("PUT", MANIFEST_NAME), { applyLater: applied.promise });
    await topic.alter({ "remote.storage.enable": "false", "remote.log.delete.on.disable": "true" });
    await cluster.untilProblem(/tiering t-0/);
    await topic.alter({ "remote.storage.enable": "true", "local.retention.bytes": "1" });
    await topic.untilEvicted();
    applied.resolve();
    await cluster.runTasks();
    await topic.writeAndEvict(5);
    await topic.assertReadable();
  },
);

TieredCluster.test(
  "a backfill of expired timestamps rolls at most one segment per task interval",
  { config: { "remote.log.manager.task.interval.ms": "5000" } },
  async (cluster) => {
    const configs = { "internal.segment.bytes": "1000000", "local.retention.ms": "1" };
    const topic = await cluster.topic("t", { ...configs, "local.retention.bytes": "-2" });
    const timestamp = cluster.sim.clock.now() - 60_000;
    const isUpload = topic.requests("PUT", DATA_SUFFIX);
    cluster.store.intercept = (request) => isUpload(request) ? { delayMs: 100 } : undefined;
    for (let i = 0; i < 120; i++) {
      await topic.write(1, { timestamp });
      await cluster.sim.sleep(50);
    }
    const uploads = cluster.store.requests.filter(isUpload).length;
    assert(uploads >= 1 && uploads <= 3, `${uploads} uploads`);
  },
);

TieredCluster.test(
  "after a crash, the earliest offset is that of a slow manifest and not of the old checkpoint",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(21);
    topic.log().raiseLogStart(7); // Like retention, this does not write the checkpoint.
    await cluster.until("the start is stored", () => topic.manifest.startOffset === 7);
    cluster.node(1).crash("killed");
    const isRead = topic.requests("GET", MANIFEST_NAME);
    cluster.store.intercept = (request) => isRead(request) ? { delayMs: 700 } : undefined;
    await cluster.start(1);
    await topic.leader();
    assertEquals(topic.log().logStartOffset, 0);
    assertEquals(await topic.offsetAt(EARLIEST), 7);
  },
);

TieredCluster.test(
  "an older copy of the bucket fails closed, and the current one restores all records",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(6);
    const older = cluster.newStore();
    for (const [key, object] of cluster.store.objects) older.objects.set(key, object);
    const keys = older.keys(topic.prefix);
    await topic.writeAndEvict(10);
    await cluster.stop(1);
    cluster.node(1).store = older;
    await cluster.start(1);
    await cluster.untilProblem(/incomplete manifest for t-0, whose offsets \d+ to 14/);
    await cluster.runTasks();
    assertEquals([topic.log().logStartOffset, older.keys(topic.prefix)], [0, keys]);

    await cluster.stop(1);
    cluster.node(1).store = cluster.store;
    await cluster.start(1);
    await topic.assertReadable();
  },
);

TieredCluster.test(
  "records that expire during an outage stay deleted if a crash restores the log start offset",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(6);
    cluster.store.isDown = true;
    await topic.write(15);
    await topic.alter({ "retention.ms": "1" });
    await cluster.until("the records expire", () => topic.log().localStartOffset === 21);
    await topic.alter({ "retention.ms": "-1" });
    cluster.node(1).crash("killed");
    cluster.store.isDown = false;
    await cluster.start(1);
    await topic.writeAndEvict(6);
    await topic.assertReadable(21);
    await cluster.untilNoProblems();
  },
);
