/** Eviction never changes the contents of a log, whatever its cleanup policy is or was. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { encodeDocument } from "../../../storage/remote/document.ts";
import { MANIFEST_NAME } from "../../../storage/remote/layout.ts";
import { TieredCluster } from "./tiered_cluster.ts";
import { EARLIEST, type TieredTopic } from "./tiered_topic.ts";

const config = { "log.cleaner.enable": "true", "log.cleaner.backoff.ms": "100" };
const UNCLEANED = { "takhin.remote.lag.ms": "0", "min.cleanable.dirty.ratio": "1" };

const contentsOf = (topic: TieredTopic, node?: number): Promise<string[]> =>
  topic.read(0, topic.values.length, { node });

/** The first compaction is uploaded immediately, and the second only after a long interval. */
async function compactAfterUpload(cluster: TieredCluster, topic: TieredTopic): Promise<void> {
  for (const round of [1, 2]) {
    await topic.write(1, { key: `live ${round}` });
    await topic.write(14, { key: "updated" });
    await topic.untilUploaded(topic.values.length);
    await topic.alter({ "min.cleanable.dirty.ratio": "0" });
    await cluster.runTasks();
    await topic.alter(UNCLEANED);
  }
}

type Interruption = (cluster: TieredCluster, topic: TieredTopic) => Promise<void>;

const INTERRUPTIONS: Readonly<Record<string, Interruption>> = {
  "an outage": (cluster) => cluster.runTasks(),
  "a failover": async (cluster, topic) => {
    const leader = await topic.leader();
    await cluster.stop(leader);
    await cluster.start(leader);
  },
  "an upgrade": async (cluster, { manifest, prefix }) => {
    for (const id of [1, 2]) await cluster.stop(id);
    const rewrite = { timeMs: 0, cleanedOffset: 0 };
    const bytes = encodeDocument({ ...manifest, rewrite });
    cluster.store.objects.set(prefix + MANIFEST_NAME, { bytes, version: "earlier" });
    await cluster.start(1, 2);
  },
};

for (const [before, after] of [["compact", "delete"], ["compact,delete", ""]]) {
  for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
    TieredCluster.test(
      `changing the policy from "${before}" to "${after}" during ${name} keeps the contents`,
      { nodes: 3, config },
      async (cluster) => {
        const topic = await cluster.topic("t", { ...UNCLEANED, "cleanup.policy": before }, [1, 2]);
        await compactAfterUpload(cluster, topic);
        const compacted = await contentsOf(topic);
        assert(compacted.length < 10, "the log is not compacted");
        const isUpload = topic.requests("PUT");
        cluster.store.intercept = (request) =>
          isUpload(request) ? { failBefore: "unavailable" } : null;
        await topic.alter({ "cleanup.policy": after, "retention.bytes": "2500" });
        await interrupt(cluster, topic);
        await cluster.runTasks();
        for (const id of [1, 2]) assertEquals(await contentsOf(topic, id), compacted);
        cluster.store.intercept = null;
        await topic.untilEvicted();
        await topic.assertStoreIsClean();
        for (const id of [1, 2]) assertEquals(await contentsOf(topic, id), compacted);
        await topic.reassign([3]);
        assertEquals(await contentsOf(topic), compacted);
      },
    );
  }
}

TieredCluster.test("a second period of compaction that the store has missed keeps the contents", {
  config,
}, async (cluster) => {
  const topic = await cluster.topic("t", { ...UNCLEANED, "cleanup.policy": "compact" });
  await compactAfterUpload(cluster, topic);
  await topic.alter({ "cleanup.policy": "delete", "local.retention.bytes": "-2" });
  await topic.write(10, { key: "updated" });
  await topic.untilUploaded(topic.values.length);
  cluster.store.isDown = true;
  topic.log().config = { ...topic.log().config, compact: true, minCleanableDirtyRatio: 0 };
  await cluster.runTasks();
  const compacted = await contentsOf(topic);
  await topic.alter({ "local.retention.bytes": "1" });
  cluster.store.isDown = false;
  await topic.untilEvicted();
  assertEquals(await contentsOf(topic), compacted);
});

TieredCluster.test("a log with evicted records is not compacted if its default policy changes", {
  config,
}, async (cluster) => {
  const topic = await cluster.topic("t");
  await topic.writeAndEvict(6, { key: "k" });
  topic.log().config = { ...topic.log().config, compact: true, minCleanableDirtyRatio: 0 };
  await topic.write(12, { key: "k" });
  await cluster.runTasks();
  await topic.assertReadable();
  await cluster.untilProblem(/set cleanup.policy=delete/);
});

TieredCluster.test("an empty policy applies only local retention", {}, async (cluster) => {
  const topic = await cluster.topic("t", { "cleanup.policy": "", "retention.bytes": "1" });
  await topic.writeAndEvict(12);
  await cluster.runTasks();
  assertEquals(await topic.offsetAt(EARLIEST), 0);
  await topic.assertReadable();
});
