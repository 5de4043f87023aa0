import { assertEquals } from "../../lib/testing/assert.ts";
import { BatchView, emptyBatch } from "../../protocol/records/batch.ts";
import { EVICTED_MARKER } from "../../storage/log/remote_markers.ts";
import { producerBatch } from "../../storage/testing/batches.ts";
import { LEADER_EPOCH, type ReplicaSetup, TestFollower } from "../testing/test_follower.ts";
import { batchAt, batchesAt, TIERED } from "../testing/test_partition.ts";
import { FollowedPartition } from "./followed_partition.ts";
import { admitGaps, undoesCompaction } from "./missed_purges.ts";

const HIGH_WATERMARK = 9;
const NO_NOTICE = -1;

function setUp(setup: ReplicaSetup = {}) {
  const partition = new TestFollower().open({ config: { compact: true }, ...setup });
  const followed = new FollowedPartition(partition, LEADER_EPOCH);
  const offsets = { highWatermark: HIGH_WATERMARK, logStartOffset: 0 };
  const admits = (records: Uint8Array | null, endOffset: number, epoch = 0) =>
    admitGaps(followed, { ...offsets, records, snapshotId: { endOffset, epoch } });
  return { log: partition.log, admits };
}

Deno.test("admitGaps: a log with earlier records rejects a gap below the leader's purged offset", () => {
  const { log, admits } = setUp({ epochs: [0] });
  log.roll();
  const cases: [Uint8Array | null, purgedOffset: number, boolean][] = [
    [null, 5, true],
    [batchesAt(1, 2), 5, true],
    [batchesAt(2), 1, true],
    [batchesAt(2), 2, false],
    [batchesAt(1, 3), 2, true],
    [batchesAt(1, 3), 3, false],
    [batchesAt(1, 3).subarray(0, -1), 3, true],
    [emptyBatch(new BatchView(batchAt(1))), 2, false],
  ];
  for (const [i, [records, purgedOffset, expected]] of cases.entries()) {
    assertEquals(admits(records, purgedOffset), expected, `case ${i}`);
  }
  assertEquals([log.purges.endOffset, log.isCopying], [0, false]);
});

Deno.test("admitGaps: a copy from an empty log inherits gaps until the leader purges again", () => {
  const { log, admits } = setUp();
  assertEquals(admits(batchAt(1), 5, 7), true);
  assertEquals([log.purges.endOffset, log.isCopying], [5, true]);
  log.appendAssigned(batchAt(1));
  assertEquals([admits(batchAt(3), 5, 7), admits(batchAt(3), 5, 8)], [true, false]);
});

Deno.test("admitGaps: an empty log with an open transaction may have missed its marker, unless it is tiered", () => {
  for (const config of [{}, TIERED]) {
    const { log, admits } = setUp({ config });
    log.appendAssigned(producerBatch(7, 0, 0, { transactional: true, leaderEpoch: 0 }).bytes);
    log.roll();
    log.raiseHighWatermark(1);
    log.raiseLogStart(1);
    assertEquals([log.size, admits(batchAt(2), 5)], [0, config === TIERED]);
  }
});

Deno.test("admitGaps: without a notice, the gaps of a compacted log count as purges", () => {
  const cases: [compact: boolean, offset: number, notice: number, purgedOffset: number][] = [
    [true, 2, NO_NOTICE, HIGH_WATERMARK],
    [true, 1, NO_NOTICE, 0],
    [true, 2, 0, 0],
    [false, 2, NO_NOTICE, 0],
  ];
  for (const [compact, offset, notice, purgedOffset] of cases) {
    const { log, admits } = setUp({ epochs: [0], config: { compact } });
    assertEquals([admits(batchAt(offset), notice), log.purges.endOffset], [true, purgedOffset]);
  }
});

Deno.test("undoesCompaction: a local compacted log with gaps cannot truncate records that the cleaner may have seen", () => {
  // Offset 1 was removed, and the active segment starts at 4.
  const cases: [ReplicaSetup["config"], start: number, highWatermark: number, firstSafe: number][] =
    [
      [{}, 0, 3, 3],
      [{}, 0, 0, 2],
      [{}, 2, 3, 0],
      [{ compact: false }, 0, 3, 0],
      [TIERED, 0, 3, 0],
    ];
  for (const [config, start, highWatermark, firstSafe] of cases) {
    const { log } = setUp({ config: { compact: true, ...config } });
    log.appendAssigned(batchesAt(0, 2, 3));
    log.roll();
    log.raiseHighWatermark(highWatermark);
    log.raiseLogStart(start);
    log.setMarker(EVICTED_MARKER, config === TIERED);
    assertEquals([0, 1, 2, 3, 4].find((offset) => !undoesCompaction(log, offset)), firstSafe);
  }
});
