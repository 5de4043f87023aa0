import { REGISTRY_PRODUCER_ID } from "../../config/internal_topics.ts";
import { MIRROR_STATES, type MirrorState, type MirrorTopic } from "../../config/mirror/model.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import { DEFAULT_LOG_CONFIG } from "../../storage/log/log_config.ts";
import { producerBatch, TEST_TIME_MS } from "../../storage/testing/batches.ts";
import { MIRROR_PRODUCER_ID_MIN } from "../image/mirror_topics.ts";
import { errorOf } from "../testing/test_moves.ts";
import { ACKS_ONE, imageOf, mirrorIn, TestPartition } from "../testing/test_partition.ts";
import { mirrorLogConfig } from "./mirror_guards.ts";

const SOURCE_ID = MIRROR_PRODUCER_ID_MIN - 1;
const LOCAL_ID = MIRROR_PRODUCER_ID_MIN;

Deno.test("mirror topic: clients write only after promotion, and never with a producer ID of the source", () => {
  for (const state of MIRROR_STATES) {
    const leader = new TestPartition();
    const { partition } = leader;
    partition.mirror = mirrorIn(state);
    const error = state === "promoted" ? undefined : "POLICY_VIOLATION";
    assertEquals(errorOf(() => leader.append("a")), error, state);
    assertEquals(errorOf(() => partition.deleteRecords(0)), error, state);
    for (const id of [0, SOURCE_ID, LOCAL_ID, REGISTRY_PRODUCER_ID]) {
      const batch = producerBatch(id, 0, 0);
      const expected = [0, SOURCE_ID].includes(id) ? "POLICY_VIOLATION" : error;
      assertEquals(errorOf(() => partition.append(batch.bytes, "client", ACKS_ONE)), expected);
      assertEquals(errorOf(() => partition.beginVerification(batch, true)), expected);
    }
  }
});

Deno.test("mirror topic: a marker is skipped if it would take an offset or end a transaction of the source", () => {
  const cases: [MirrorState, producerId: number, isOpen: boolean, isAppended: boolean][] = [
    ["mirroring", SOURCE_ID, true, false],
    ["failed", LOCAL_ID, false, false],
    ["sealed", LOCAL_ID, true, false],
    ["promoted", SOURCE_ID, true, false],
    ["promoted", LOCAL_ID, false, true],
    ["rolled-back", LOCAL_ID, true, true],
    ["rolled-back", LOCAL_ID, false, false],
  ];
  const abort = { committed: false, coordinatorEpoch: 0, timestamp: TEST_TIME_MS };
  for (const [state, id, transactional, isAppended] of cases) {
    const { partition, test, log } = new TestPartition();
    test.appendBatch(producerBatch(id, 0, 0, { transactional }).bytes);
    partition.mirror = mirrorIn(state);
    const info = partition.append(endTxnMarkerBatch(abort, id, 0), "coordinator", ACKS_ONE);
    assertEquals([info.lastOffset, log.logEndOffset], isAppended ? [1, 2] : [0, 1], state);
  }
});

/** Returns a leader with three records in epoch 10, which is the first local epoch. */
function leaderPromotedAt(promotionOffsets: number[] | null): TestPartition {
  const leader = new TestPartition(imageOf({ leaderEpoch: 10 }));
  leader.appendAndFlush("a", "b", "c");
  const state = promotionOffsets === null ? "mirroring" : "promoted";
  leader.partition.mirror = mirrorIn(state, { baseEpoch: 10, promotionOffsets });
  return leader;
}

Deno.test("mirror topic: the source's epochs end at the promotion, and local epochs where the log says", () => {
  const open = Number.MAX_SAFE_INTEGER;
  const epochs = [-1, 0, 9, 10];
  const cases: [promotionOffsets: number[] | null, ends: number[]][] = [
    [null, [-1, open, open, 3]],
    [[2, 7], [-1, 2, 2, 3]],
    [[], [-1, 0, 0, 3]], // The partition was added after the promotion.
  ];
  for (const [promotionOffsets, ends] of cases) {
    const { partition } = leaderPromotedAt(promotionOffsets);
    assertEquals(
      epochs.map((epoch) => partition.consumerEpochEnd(epoch)),
      epochs.map((epoch, i) => ({ epoch, endOffset: ends[i] })),
    );
  }
});

Deno.test("mirror topic: a consumer of the source diverges after the promotion offset, unlike a follower", () => {
  const leader = leaderPromotedAt([2]);
  const divergence = (offset: number, isolation: "highWatermark" | "logEnd") =>
    leader.read({ offset, isolation, lastFetchedEpoch: 9 }).divergingEpoch?.endOffset;
  assertEquals([divergence(2, "highWatermark"), divergence(3, "highWatermark")], [undefined, 2]);
  assertEquals(divergence(2, "logEnd"), 0);
});

Deno.test("mirror topic: retention applies only while it is promoted, and a rollback also suspends compaction", () => {
  const config = { ...DEFAULT_LOG_CONFIG, retentionMs: 5, retentionBytes: 5 };
  for (const mirror of [null, mirrorIn("promoted")]) {
    assertEquals(mirrorLogConfig(config, mirror), config);
  }
  const cases: [MirrorTopic, isMirroring: boolean, suspendsCompaction: boolean][] = [
    [mirrorIn("mirroring"), true, false],
    [mirrorIn("failed"), false, false],
    [mirrorIn("sealed"), true, false],
    [mirrorIn("sealed", { isForced: true }), false, false],
    [mirrorIn("rolled-back"), false, true],
  ];
  const retained = { ...config, retentionMs: -1, retentionBytes: -1 };
  for (const [mirror, isMirroring, suspendsCompaction] of cases) {
    assertEquals(mirrorLogConfig(config, mirror), { ...retained, isMirroring, suspendsCompaction });
  }
});
