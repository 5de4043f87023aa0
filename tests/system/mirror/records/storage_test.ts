/** The copy with the local storage features and limits. */
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { DiskCapacity } from "../../../../lib/testing/disk_capacity.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { textRecord } from "../../../../storage/testing/batches.ts";
import { readCommitted } from "../../../support/committed_records.ts";
import { batchOf, produceBatch, readValues } from "../../../support/wire_records.ts";
import { contentOf, copyTest, TOPIC } from "./fixture.ts";

const MIB = 1024 * 1024;
const KEYS = { "takhin.encryption.keys": `a=${new Uint8Array(32).fill(1).toBase64()}` };
const ENCRYPTED = { "takhin.encryption": "true" };
const CLEANUP = {
  "log.initial.task.delay.ms": "0",
  "log.retention.check.interval.ms": "200",
  "log.cleaner.backoff.ms": "200",
  "log.cleaner.dedupe.buffer.size": "2097152",
};
const TIERING = {
  ...CLEANUP,
  "remote.log.storage.system.enable": "true",
  "remote.log.manager.task.interval.ms": "200",
};

const old = (value: string): Uint8Array => buildBatch([textRecord(value, 1000, "key")]);
const large = (count: number): Uint8Array[] =>
  Array.from({ length: count }, () => batchOf(["x".repeat(MIB / 4)]));

copyTest("produce limits do not apply, and retention starts with the promotion", {
  mirror: CLEANUP,
  topic: {
    "max.message.bytes": "100",
    "message.timestamp.before.max.ms": "1",
    "retention.bytes": "1",
  },
}, async (pair) => {
  await pair.mirrorBatches(old("x".repeat(5 * MIB)));
  await pair.sim.sleep(2000);
  pair.assertIdentical();
  await pair.forcePromotion();
  await pair.until(() => pair.log.logStartOffset === 1);
});

copyTest("compaction runs while mirroring, but not after a rollback", {
  mirror: CLEANUP,
  topic: { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0" },
}, async (pair) => {
  await pair.mirrorBatches(
    old("a"),
    buildBatch(["b", "c"].map((value) => textRecord(value, 1000, "key"))),
  );
  pair.log.roll();
  await pair.until(() => contentOf(pair.log).length === 1);
  await pair.whileDown();
  await pair.caughtUp();
  assertEquals(pair.topic.unverified, null);
  await pair.forcePromotion();
  await produceBatch(await pair.wire(), TOPIC, old("d"));
  await pair.change({ kind: "roll-back" });
  pair.log.roll();
  await pair.sim.sleep(2000);
  assertEquals(contentOf(pair.log).length, 2);
});

copyTest("an encrypted topic is encrypted on disk, and compared after a restart", {
  mirror: KEYS,
  source: KEYS,
  topic: ENCRYPTED,
}, async (pair) => {
  await pair.mirrorBatches(batchOf(["secret-1"]), 3, batchOf(["secret-2"]));
  await pair.whileDown();
  await pair.mirrorBatches(batchOf(["secret-3"]));
  assertEquals(await readValues(await pair.wire(), TOPIC), ["secret-1", "secret-2", "secret-3"]);
  const { disk } = pair.leader;
  assertEquals(disk.paths.filter((path) => disk.readText(path).includes("secret-")), []);
});

copyTest("a tiered topic is evicted, compared from the store, and restarted after a skip", {
  mirror: { ...TIERING, ...KEYS },
  source: KEYS,
  topic: ENCRYPTED,
}, async (pair) => {
  const evictedOffsets = async (): Promise<number[]> => {
    await pair.until(() => pair.log.localStartOffset === pair.log.logEndOffset);
    const { records } = await readCommitted(pair.client(), TOPIC, 0, pair.log.logStartOffset);
    return records.map(({ offset }) => offset);
  };
  const far = 2 ** 32;
  await pair.mirrorBatches(old("a"), 4, old("b"), far - 6, old("c"));
  await pair.configure(pair.leader, {
    "remote.storage.enable": "true",
    "local.retention.ms": "1",
    "takhin.remote.lag.ms": "0",
  });
  assertEquals(await evictedOffsets(), [0, 5, far]);
  await pair.whileDown();
  await pair.mirrorBatches(2, old("d"));
  assertEquals(await evictedOffsets(), [0, 5, far, far + 3]);
  await pair.whileDown(async () => {
    await pair.write(old("e"), old("f"));
    pair.trimSource(far + 5);
  });
  await pair.caughtUp();
  assertEquals(await evictedOffsets(), [far + 5]);
  assertEquals([pair.topic.state, pair.topic.unverified], ["mirroring", null]);
});

copyTest(
  "a full disk pauses the copy, which still follows the source's offsets",
  {},
  async (pair) => {
    await pair.mirrorBatches(...large(1));
    const capacity = new DiskCapacity("/data", 16 * MIB);
    capacity.foreignBytes = 11 * MIB;
    pair.leader.isExpectedError = (line) => /full|space/.test(line);
    pair.leader.disk.mount(capacity);
    await pair.sim.sleep(3000);
    await pair.write(...large(24));
    await pair.until(() => /disk/.test(pair.report!.problem ?? ""));
    pair.trimSource(1);
    await pair.write(...large(1));
    await pair.until(() => pair.log.logStartOffset === 1 && pair.report!.sourceEndOffset === 26);
    assert(pair.log.logEndOffset < 25);
    capacity.foreignBytes = 0;
    await pair.caughtUp();
    pair.assertIdentical();
    assertEquals(pair.report!.problem, null);
  },
);

copyTest("a congested disk pauses the copy", {}, async (pair) => {
  await pair.mirrorBatches(old("a"));
  const stall = pair.leader.slowDisk(pair.sim.sleep(2000));
  for (let i = 0; i < 5; i++) await Promise.all([pair.write(old("b")), pair.sim.sleep(200)]);
  assert(pair.log.logEndOffset <= 2);
  await stall;
  await pair.caughtUp();
  pair.assertIdentical();
});

copyTest("the copy pauses below min.insync.replicas", {
  nodes: 3,
  mirror: { "min.insync.replicas": "3" },
}, async (pair) => {
  await pair.mirrorBatches(old("a"));
  const follower = pair.nodes.find((node) => node !== pair.leader)!;
  await follower.stop();
  await pair.write(old("b"));
  await pair.until(() => pair.report!.problem?.includes("min.insync.replicas"));
  assertEquals(pair.log.logEndOffset, 1);
  await follower.start();
  await pair.caughtUp();
  pair.assertIdentical();
});

copyTest("the throttle limits the bytes, and can be changed", {}, async (pair) => {
  await pair.write(...large(12));
  await pair.startMirror(MIB / 2);
  await pair.sim.sleep(3000);
  assert(pair.log.logEndOffset >= 5 && pair.log.logEndOffset <= 8, `${pair.log.logEndOffset}`);
  await pair.startMirror(1);
  await pair.write(old("a"));
  await pair.until(() => pair.report!.sourceEndOffset === 13);
  assertEquals(pair.report!.problem, null);
  await pair.startMirror();
  await pair.caughtUp();
  pair.assertIdentical();
});

copyTest("compaction retains the value that a forced promotion restores by an abort", {
  mirror: CLEANUP,
  topic: { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0" },
}, async (pair) => {
  const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: true };
  await pair.mirrorBatches(old("a"), old("b"));
  pair.log.roll();
  await pair.mirrorBatches(buildBatch([textRecord("open", 1000, "key")], producer));
  pair.log.roll();
  await pair.until(() => contentOf(pair.log).length === 2);
  await pair.sim.sleep(1000);
  await pair.forcePromotion();
  const { records } = await readCommitted(pair.client(), TOPIC, 0, 0);
  assertEquals(records.map(({ offset }) => offset), [1]);
});
