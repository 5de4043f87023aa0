import { concatenate } from "../../lib/bytes.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { BatchView, writeBatchHeader } from "../../protocol/records/batch.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { UNVERIFIED_MARKER } from "../../storage/log/remote_markers.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { TestLog } from "../../storage/testing/test_log.ts";
import { errorOf } from "../testing/test_moves.ts";
import { batchAt, batchesAt, fillLog, type LogContents } from "../testing/test_partition.ts";
import {
  appendFetched,
  earlierStartOffset,
  type FetchedData,
  hasUnverifiableRecords,
  truncationOffset,
} from "./follower_log.ts";

const LEADER_EPOCH = 5;
const EMPTY: FetchedData = { records: null, highWatermark: 0, logStartOffset: 0 };
const MAGIC_POSITION = 16;

const logWith = (contents: LogContents) => fillLog(new TestLog().log, contents);
const append = (log: PartitionLog, data: Partial<FetchedData>) =>
  appendFetched(log, { ...EMPTY, ...data }, LEADER_EPOCH);

/** Returns a batch with a valid CRC that ends before its base offset. */
function backwardBatch(baseOffset: number): Uint8Array {
  const { bytes, baseTimestamp, maxTimestamp } = new BatchView(batchAt(baseOffset));
  const attributes = { compression: 0, logAppendTime: false, transactional: false, control: false };
  const producer = { producerId: -1, producerEpoch: -1, baseSequence: -1 };
  const offsets = { baseOffset, lastOffsetDelta: -1, recordCount: 1, leaderEpoch: 0 };
  writeBatchHeader(bytes, { ...attributes, ...producer, ...offsets, baseTimestamp, maxTimestamp });
  return bytes;
}

Deno.test("appendFetched: applies nothing of a response with an invalid batch", () => {
  const cases = {
    "offset below the log end": batchAt(0),
    "repeated offset": batchesAt(1, 1),
    "negative offset delta": backwardBatch(1),
    "decreasing epoch": concatenate([batchAt(1, 2), batchAt(2, 1)]),
    "epoch after the leader's": batchAt(1, LEADER_EPOCH + 1),
    "old format": batchAt(1).with(MAGIC_POSITION, 1),
    "unknown format": batchAt(1).with(MAGIC_POSITION, 3),
    "CRC mismatch": batchesAt(1, 2).with(-1, 1),
  };
  const log = logWith({ epochs: [0] });
  for (const [name, records] of Object.entries(cases)) {
    assertEquals(
      errorOf(() => append(log, { records, highWatermark: 1 })),
      "CORRUPT_MESSAGE",
      name,
    );
    assertEquals([log.logEndOffset, log.highWatermark], [1, 0], name);
  }
});

Deno.test("appendFetched: omits a last batch that is incomplete, or follows an unconfirmed gap", () => {
  const cases: [Uint8Array, compact: boolean, appended: number[]][] = [
    [concatenate([batchAt(0), batchAt(1, LEADER_EPOCH)]), false, [0, 1]],
    [batchesAt(0, 1).subarray(0, -1), false, [0]],
    [batchesAt(0).subarray(0, -1), false, []],
    [batchesAt(2), false, [2]],
    [batchesAt(0, 2), false, [0]],
    [batchesAt(0, 2, 3), false, [0, 2, 3]],
    [batchesAt(0, 2), true, [0, 2]],
  ];
  for (const [records, compact, appended] of cases) {
    const test = new TestLog({ compact });
    assertEquals(append(test.log, { records }), batchesAt(...appended).length);
    assertEquals(test.records().map(({ offset }) => offset), appended);
    assertEquals(test.dirtied > 0, appended.length > 0);
  }
});

Deno.test("appendFetched: adopts the leader's high watermark and log start offset within its own log", () => {
  const log = logWith({ epochs: [0, 0, 0] });
  const adopt = (logStartOffset: number, highWatermark: number) => {
    append(log, { logStartOffset, highWatermark });
    return [log.logStartOffset, log.highWatermark];
  };
  assertEquals([adopt(1, 2), adopt(0, 1), adopt(8, 9)], [[1, 2], [1, 2], [3, 3]]);
});

Deno.test("appendFetched: a new copy is complete once it has reached the leader's high watermark", () => {
  const log = logWith({});
  log.isCopying = true;
  log.setMarker(UNVERIFIED_MARKER, true);
  for (const [highWatermark, isIncomplete] of [[2, true], [2, false], [9, false]] as const) {
    append(log, { records: batchAt(log.logEndOffset), highWatermark });
    assertEquals([log.isCopying, log.hasMarker(UNVERIFIED_MARKER)], [isIncomplete, isIncomplete]);
  }
});

Deno.test("earlierStartOffset: only an empty log that starts inside the first batch moves back", () => {
  const pairAt = (baseOffset: number) => textBatch(["a", "b"], { baseOffset });
  const empty = logWith({ epochs: [0, 0], start: 2 });
  assertEquals([0, 1, 2].map((base) => earlierStartOffset(empty, pairAt(base))), [null, 1, null]);
  assertEquals(earlierStartOffset(empty, null), null);
  assertEquals(earlierStartOffset(empty, pairAt(1).subarray(0, -1)), null);
  assertEquals(earlierStartOffset(logWith({ epochs: [0, 0], start: 1 }), pairAt(1)), null);
});

Deno.test("hasUnverifiableRecords: they are uncommitted, of an earlier epoch, and deleted on the leader", () => {
  const cases: [highWatermark: number, epoch: number, leaderStart: number, boolean][] = [
    [1, 0, 2, true],
    [2, 0, 2, false],
    [1, LEADER_EPOCH, 2, false],
    [1, 0, 1, false],
  ];
  for (const [highWatermark, epoch, logStartOffset, expected] of cases) {
    const log = logWith({ epochs: [0, epoch], highWatermark });
    assertEquals(hasUnverifiableRecords(log, { ...EMPTY, logStartOffset }, LEADER_EPOCH), expected);
  }
});

Deno.test("truncationOffset: a log keeps only the records that it may share with the leader (KIP-279)", () => {
  const log = logWith({ epochs: [1, 1, 3, 3] });
  const cases: [epoch: number, leaderEnd: number, offset: number][] = [
    [0, 3, 0],
    [1, 1, 1],
    [1, 3, 2],
    [2, 1, 2], // The next fetch compares the ends of epoch 1.
    [3, 9, 4],
    [4, 3, 3],
    [4, 9, 4],
  ];
  for (const [epoch, endOffset, offset] of cases) {
    assertEquals(truncationOffset(log, { epoch, endOffset }), offset, `${epoch}, ${endOffset}`);
  }
});
