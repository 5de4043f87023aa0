import { BrokerConfig } from "../../config/broker_config.ts";
import {
  assertEquals,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "../../lib/testing/assert.ts";
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import {
  readCleanShutdown,
  RECOVERY_POINT_CHECKPOINT,
  removeCleanShutdown,
} from "../../storage/text_formats.ts";
import { readMetaProperties } from "../../storage/manager/meta_properties.ts";
import { writeProducerSnapshot } from "../../storage/producer/producer_snapshot.ts";
import { createSnapshot, SnapshotError } from "../../storage/backup/create.ts";
import { readManifest } from "../../storage/backup/manifest.ts";
import { verifySnapshot } from "../../storage/backup/verify.ts";
import { CompactedLog } from "../../storage/testing/cleaning.ts";
import { LogSource, SNAPSHOT_DIRECTORY, takeSnapshot } from "../../storage/testing/snapshots.ts";
import { TEST_TOPIC_ID } from "../../storage/testing/test_log.ts";
import { LogInspection } from "../../raft/log/log_start.ts";
import { committedBatch } from "../../raft/raft_listener.ts";
import { epochOfRestore } from "../../raft/transport/restore_check.ts";
import { findLogRestoreTime } from "../image/log_restore_time.ts";
import { ConfigResourceType, configsOf } from "../image/metadata_image.ts";
import { registerBroker } from "../controller/brokers.ts";
import { FEATURES, idOf } from "../testing/test_controller.ts";
import { readStoredImage } from "../metadata/stored_image.ts";
import { restoreSnapshot } from "./restore.ts";
import { StoppedNode } from "./stopped_node.ts";

const DATA = "/restored";
const NODE = 4;

/** Takes a snapshot of one topic and returns a function that restores it. */
async function snapshot(prepare = (_: LogSource) => {}) {
  const compacted = new CompactedLog().segment("a=1", "b=1").segment("c=1");
  const { files, clock } = compacted.test;
  const source = new LogSource(() => compacted.log);
  source.configs = { "cleanup.policy": "compact", "retention.ms": "77" };
  source.leaderEpoch = 3;
  prepare(source);
  await takeSnapshot(files, source);
  const { topics, nextProducerId } = readManifest(files, SNAPSHOT_DIRECTORY);
  const restore = () =>
    restoreSnapshot({
      files,
      clock,
      random: new SeededRandom(1),
      snapshotDirectory: SNAPSHOT_DIRECTORY,
      topics,
      groups: [],
      settings: [],
      nextProducerId,
      dataDirectory: DATA,
      nodeId: NODE,
      clusterId: "the-cluster",
      onStep() {},
    });
  return { files, clock, topics, restore };
}

const imageOf = (files: MemoryFiles) => readStoredImage(files, `${DATA}/__cluster_metadata-0`);

Deno.test("restore: the metadata log contains the original topic, with the new node as its only replica", async () => {
  const { files, restore } = await snapshot();
  await restore();
  const properties = readMetaProperties(files, DATA)!;
  assertEquals([properties.nodeId, properties.clusterId], [NODE, "the-cluster"]);
  const image = imageOf(files);
  const topic = image.topicsByName.get("topic")!;
  assertEquals([topic.id, image.topicsByName.size], [TEST_TOPIC_ID, 1]);
  const [{ replicas, isr, directories, leaderEpoch }] = topic.partitions;
  assertEquals([replicas, isr, directories], [[NODE], [NODE], [properties.directoryId!]]);
  assertEquals(leaderEpoch, 3);
  assertEquals(
    [...configsOf(image, ConfigResourceType.TOPIC, "topic")].sort(),
    [["cleanup.policy", "compact"], ["retention.ms", "77"]],
  );
});

Deno.test("restore: the first metadata has the time of the restore, and an epoch above any source's", async () => {
  const { files, clock, restore } = await snapshot();
  await restore();
  const directory = `${DATA}/__cluster_metadata-0`;
  const { directoryId } = readMetaProperties(files, DATA)!;
  const first = new LogInspection({ files, directory, directoryId: directoryId! }).batches()
    .filter(({ isControl }) => !isControl).map(committedBatch).next().value!;
  assertEquals(findLogRestoreTime(first.values), clock.now());
  assertEquals(first.epoch, epochOfRestore(clock.now()) + 1);
});

Deno.test("restore: producer IDs in the restored logs are not reused", async () => {
  const { files, restore } = await snapshot();
  await restore();
  assertEquals(imageOf(files).nextProducerId, 7);
});

Deno.test("restore: the node starts as if after a clean shutdown", async () => {
  const { files, restore } = await snapshot();
  await restore();
  const { clean, brokerEpoch } = readCleanShutdown(files, DATA);
  assertEquals(clean, true);
  const image = imageOf(files);
  const { records } = runToCompletion(registerBroker(
    {
      brokerId: NODE,
      clusterId: "the-cluster",
      incarnationId: idOf(1),
      listeners: [],
      features: FEATURES,
      rack: null,
      isMigratingZkBroker: false,
      logDirs: [readMetaProperties(files, DATA)!.directoryId!],
      previousBrokerEpoch: brokerEpoch,
    },
    "the-cluster",
    100,
    false,
    { image, config: new BrokerConfig(new Map()), nodeId: NODE, random: new SeededRandom(1) },
  ));
  const changes = records.flatMap(({ type, data }) =>
    type === "PartitionChangeRecord" ? [data.eligibleLeaderReplicas] : []
  );
  // After an unclean shutdown the node would not be in the ELR.
  assertEquals(changes, [[NODE]]);
});

Deno.test("restore: a non-empty directory is rejected and left untouched", async () => {
  const { files, restore } = await snapshot();
  files.putText(`${DATA}/mine`, "");
  const error = await assertRejects(restore, SnapshotError);
  assertStringIncludes(error.message, "is not empty");
  assertEquals(files.list(DATA).length, 1);
});

Deno.test("restore: a failed restore leaves the directory empty", async () => {
  for (const last of ["00000000000000000002.log", "quorum-state", "meta.properties"]) {
    const { files, restore } = await snapshot();
    files.failure = (operation, path) =>
      operation === "write" && path.startsWith(DATA) && path.endsWith(last)
        ? new FileSystemError("ENOSPC", path)
        : null;
    const error = await assertRejects(restore);
    assertEquals((error as FileSystemError).code, "ENOSPC");
    assertEquals(files.list(DATA), []);
  }
});

/** Returns a snapshot source for the restored directory. */
function stopped(files: MemoryFiles, topicNames: readonly string[] | null, nodeId = NODE) {
  return new StoppedNode({
    files,
    nodeId,
    logDirs: [DATA],
    metadataLogDir: DATA,
    topicNames,
    configWith: () => new BrokerConfig(new Map()),
  });
}

Deno.test("restore: a snapshot of a restored directory equals the original snapshot", async () => {
  const { files, topics, restore } = await snapshot();
  await restore();
  const directory = "/again";
  await createSnapshot({
    files,
    random: new SeededRandom(1),
    source: stopped(files, null),
    logDirs: [DATA],
    directory,
    about: { createdAt: "now", clusterId: "the-cluster", nodeId: NODE, programVersion: "test" },
    backoff: () => Promise.resolve(),
    onStep() {},
  });
  assertEquals(verifySnapshot(files, directory).problems, []);
  const again = readManifest(files, directory);
  assertEquals(again.topics, topics);
  assertEquals(again.nextProducerId, 7);
});

Deno.test("StoppedNode: a snapshot ends at the first open transaction", async () => {
  const { files, restore } = await snapshot();
  await restore();
  const entry = {
    producerId: 1,
    epoch: 0,
    lastSequence: 0,
    lastOffset: 2,
    offsetDelta: 0,
    timestamp: 0,
    coordinatorEpoch: 0,
  };
  writeProducerSnapshot(files, `${DATA}/topic-0/00000000000000000003.snapshot`, [
    { ...entry, currentTxnFirstOffset: -1 },
    { ...entry, producerId: 2, currentTxnFirstOffset: 2 },
  ]);
  const node = stopped(files, null);
  assertEquals(await node.endOffsets(await node.topics()), new Map([["topic-0", 2]]));
});

Deno.test("StoppedNode: rejects an unknown topic and an unclean shutdown", async () => {
  const { files, restore } = await snapshot();
  await restore();
  const unknown = stopped(files, ["other"]);
  const error = await assertRejects(async () => await unknown.topics(), SnapshotError);
  assertEquals(error.message, "topic other does not exist");
  removeCleanShutdown(files, DATA);
  const uncleanError = assertThrows(() => stopped(files, null), SnapshotError);
  assertStringIncludes(uncleanError.message, "start it and stop it again");
});

Deno.test("StoppedNode: rejects a partition that has no local replica, no checkpoint or no log", async () => {
  const { files, restore } = await snapshot();
  await restore();
  const otherNode = stopped(files, null, NODE + 1);
  await assertRejects(
    async () => await otherNode.topics(),
    SnapshotError,
    "has no replica on node",
  );
  const node = stopped(files, null);
  const topics = await node.topics();
  files.remove(`${DATA}/${RECOVERY_POINT_CHECKPOINT}`);
  await assertRejects(() => node.endOffsets(topics), SnapshotError, "has no entry for topic-0");
  files.remove(`${DATA}/topic-0`);
  await assertRejects(
    async () => await node.startOffsets(topics),
    SnapshotError,
    "topic-0 not found",
  );
});
