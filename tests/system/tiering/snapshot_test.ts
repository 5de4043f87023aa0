/** Snapshots of a tiered topic while its objects change, on virtual time. */
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { seeds } from "../../../lib/testing/runs.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { createSnapshot } from "../../../storage/backup/create.ts";
import { RemoteRecordsError } from "../../../storage/backup/remote_topics.ts";
import { verifySnapshot } from "../../../storage/backup/verify.ts";
import { DirectIo } from "../../../storage/remote/direct_io.ts";
import {
  LogSource,
  SNAPSHOT_DIRECTORY,
  snapshotRecords,
} from "../../../storage/testing/snapshots.ts";
import { restoreNode } from "./restore_node.ts";
import { TieredCluster } from "./tiered_cluster.ts";
import type { TieredTopic } from "./tiered_topic.ts";

const CONFIG = { "takhin.remote.lag.ms": "0" };

/** Returns the values in a verified snapshot of the topic, which must be named `topic`. */
async function snapshotValues(cluster: TieredCluster, topic: TieredTopic): Promise<string[]> {
  const system = {
    files: cluster.node(1).disk,
    clock: cluster.sim.clock,
    random: new SeededRandom(1),
  };
  const source = new LogSource(() => topic.log());
  source.topicId = topic.log().topicId;
  source.configs = { "remote.storage.enable": "true" };
  const io = new DirectIo({ ...system, store: cluster.store.connect(undefined, "snapshot") });
  system.files.remove(SNAPSHOT_DIRECTORY);
  await createSnapshot({
    ...system,
    source,
    store: { url: "memory", open: () => Promise.resolve(io) },
    logDirs: ["/data"],
    directory: SNAPSHOT_DIRECTORY,
    about: { createdAt: "", clusterId: "cluster", nodeId: 1, programVersion: "test" },
    backoff: () => cluster.sim.sleep(1),
    onStep() {},
  });
  const { problems, manifest } = verifySnapshot(system.files, SNAPSHOT_DIRECTORY);
  const [partition] = manifest.topics[0].partitions;
  assertEquals([problems, partition.remoteStartOffset], [[], undefined]);
  assertEquals(
    system.files.list(`${SNAPSHOT_DIRECTORY}/topic-0`).map(({ name }) => name),
    partition.files.map(({ name }) => name),
  );
  return snapshotRecords(system.files, partition).map(({ value }) =>
    new TextDecoder().decode(value!)
  );
}

for (const seed of seeds(3)) {
  TieredCluster.test(`a snapshot has every retained record (seed ${seed})`, {
    config: CONFIG,
    seed,
  }, async (cluster) => {
    const { sim } = cluster;
    const topic = await cluster.topic("topic");
    // The manifest gets a page.
    await topic.writeAndEvict(170, { valueLength: 300 });
    let start = 0;
    for (let round = 0; round < 5; round++) {
      assertEquals(await snapshotValues(cluster, topic), topic.values.slice(start));
      await topic.write(sim.between(1, 12));
      await topic.deleteRecords(start += sim.between(0, 34));
      await cluster.runTasks(sim.between(0, 5));
    }
  });
}

TieredCluster.test("a snapshot continues if retention deletes objects during its download", {
  config: CONFIG,
}, async (cluster) => {
  const topic = await cluster.topic("topic");
  await topic.writeAndEvict(100);
  const { name, nextOffset } = topic.entries[12];
  const deleted = Promise.withResolvers<void>();
  let isWaiting = false;
  cluster.store.intercept = ({ client, key }) => {
    if (client !== "snapshot" || !key.endsWith(name)) return undefined;
    isWaiting = true;
    return { holdBefore: deleted.promise };
  };
  const values = snapshotValues(cluster, topic);
  await cluster.until("the download reaches the object", () => isWaiting);
  await topic.deleteRecords(nextOffset);
  await topic.assertStoreIsClean();
  await cluster.until("the object is deleted", () => !topic.objects.includes(name));
  deleted.resolve();
  assertEquals(await values, topic.values.slice(nextOffset));
});

TieredCluster.test(
  "a snapshot fails if the store lacks records, until a restore has accepted that",
  {
    config: CONFIG,
  },
  async (cluster) => {
    const { objects } = cluster.store;
    const topic = await cluster.topic("topic");
    await topic.writeAndEvict(30);
    await topic.untilUploaded(30);
    const { entries: [first, , third], prefix } = topic;
    for (const name of [third.name, "manifest.json"]) {
      const intact = objects.get(prefix + name)!;
      const damages = [
        () => objects.delete(prefix + name),
        () =>
          objects.set(prefix + name, {
            ...intact,
            bytes: intact.bytes.with(30, ~intact.bytes[30]),
          }),
      ];
      for (const damage of damages) {
        damage();
        await assertRejects(
          () => snapshotValues(cluster, topic),
          RemoteRecordsError,
          "--exclude-topic",
        );
        assertEquals(cluster.node(1).disk.list(SNAPSHOT_DIRECTORY), []);
      }
      objects.set(prefix + name, intact);
    }
    await cluster.runTasks(10);
    cluster.kill();
    for (const { name } of [first, third]) assert(objects.delete(prefix + name));
    await restoreNode(cluster, [1], { acceptsLoss: true });
    await cluster.start(1);
    await topic.leader();
    const isKept = (offset: number) =>
      [first, third].every((lost) => offset < lost.baseOffset || offset >= lost.nextOffset);
    assertEquals(await snapshotValues(cluster, topic), topic.values.filter((_, at) => isKept(at)));
  },
);

TieredCluster.test("a snapshot fails before a download that would fill the disk", {
  config: CONFIG,
}, async (cluster) => {
  const topic = await cluster.topic("topic");
  await topic.writeAndEvict(30);
  const { disk } = cluster.node(1);
  const space = disk.space.bind(disk);
  disk.space = (path) =>
    path === SNAPSHOT_DIRECTORY ? { totalBytes: 1e6, usableBytes: 1000 } : space(path);
  await assertRejects(() => snapshotValues(cluster, topic), RemoteRecordsError, "a larger disk");
});
