import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { ANY_GAPS, type Inventory, readInventories } from "../integrity/inventory.ts";
import { inventoryOf } from "../testing/inventories.ts";
import { jobOf, segmented } from "../testing/segmented_log.ts";
import { rangeOf, TestSegments } from "../testing/test_segments.ts";
import type { RecoveryJob } from "./recovery.ts";
import { RecoveryDamage } from "./recovery_damage.ts";

const JOB = jobOf(segmented(1), {});
const EPOCHS = [{ epoch: 1, startOffset: 0 }, { epoch: 2, startOffset: 10 }];
const KNOWN: Partial<Inventory> = {
  segments: [{ baseOffset: 0 }, { baseOffset: 10, isDamaged: true }, {
    baseOffset: 20,
    isDamaged: true,
  }],
};

type Case<T> = [known: Partial<Inventory> | null, job: Partial<RecoveryJob>, expected: T];

/** Starts the recovery of a log with segments at offsets 0, 10 and 20. */
function recoveryOf(known: Partial<Inventory> | null = {}, job: Partial<RecoveryJob> = {}) {
  const { files, segments, segment } = new TestSegments({ 0: [], 10: [], 20: [] });
  const inventory = known && inventoryOf({ 0: 1, 10: 1, 20: 1 }, known);
  const repair = { inventory, highWatermark: 0, intactTransactions: [0, 10], leaderEpochMax: 5 };
  const damage = new RecoveryDamage(files, { ...JOB, repair, ...job }, [...segments]);
  return { damage, segment, written: () => readInventories(files, JOB.directory).at(0) };
}

function assertCases<T>(cases: Case<T>[], observe: (recovery: ReturnType<typeof recoveryOf>) => T) {
  for (const [known, job, expected] of cases) {
    assertEquals(observe(recoveryOf(known, job)), expected, JSON.stringify([known, job]));
  }
}

const fail = (error: Error) => () => {
  throw error;
};

Deno.test("RecoveryDamage: a replay may skip a corrupt batch only if it is known or can be repaired", () => {
  const corrupt = fail(new CorruptBatchError("corrupt"));
  for (const job of [{}, { isReplicated: true, repair: undefined }]) {
    assertThrows(() => recoveryOf({}, job).damage.rebuildProducers(0, corrupt), CorruptBatchError);
  }
  assertCases([
    [{}, { isReplicated: true }, 10],
    [{ staleProducersFrom: 15 }, { isMirror: true }, 10],
    [{ ...KNOWN, staleProducersFrom: 5 }, {}, 5],
  ], ({ damage }) => {
    assertThrows(() => damage.rebuildProducers(0, fail(new RangeError())), RangeError);
    damage.rebuildProducers(10, corrupt);
    return damage.output.staleProducersFrom;
  });
});

Deno.test("RecoveryDamage: rebuilt state is stale if its replay starts before a corrupt range ends", () => {
  for (const [offset, ...expected] of [[1, 1, [10]], [2, null, []]] as const) {
    const { damage, segment } = recoveryOf();
    damage.startScan(0);
    segment.integrity.addDamage(rangeOf(1));
    assertEquals(damage.covers(offset), offset === 1);
    damage.rebuildProducers(offset, () => {});
    damage.rebuildTransactions(offset, [10], () => {});
    assertEquals([damage.output.staleProducersFrom, damage.output.staleTransactions], expected);
    assertEquals([damage.isEmpty, [...damage.output.damage]], [false, [[0, [rangeOf(1)]]]]);
  }
});

Deno.test("RecoveryDamage: known corruption and stale state are each reported", () => {
  for (const known of [KNOWN, { staleProducersFrom: 0 }]) assert(!recoveryOf(known).damage.isEmpty);
  const { damage } = recoveryOf({}, { isReplicated: true });
  assert(damage.isEmpty);
  damage.rebuildTransactions(0, [0], fail(new CorruptBatchError("corrupt")));
  assert(!damage.isEmpty);
});

Deno.test("RecoveryDamage: only a closed segment's corruption is known, since a crash can tear the last", () => {
  const { damage } = recoveryOf(KNOWN);
  assertEquals([0, 1, 2].map((at) => damage.startScan(at).isKnown), [false, true, false]);
});

Deno.test("RecoveryDamage: after a crash, a scan checks the epochs that the inventory does not cover", () => {
  assertCases([
    [{ epochs: EPOCHS, fsyncedOffset: 10 }, {}, undefined],
    [{ epochs: EPOCHS, fsyncedOffset: 9 }, {}, 5],
    [{ fsyncedOffset: 10 }, {}, 5],
    [{}, { recoveryPoint: Infinity }, undefined],
    [null, {}, undefined],
  ], ({ damage }) => damage.startScan(0).leaderEpochMax);
});

Deno.test("RecoveryDamage: the inventory allows for a new gap only if it was not fsynced", () => {
  assertCases([
    [{ fsyncedOffset: 8 }, {}, 10],
    [{ fsyncedOffset: 9 }, {}, undefined],
    [{}, { recoveryPoint: 9 }, undefined],
    [{ contiguousFrom: 10 }, {}, undefined],
    [null, {}, undefined],
  ], ({ damage, written }) => {
    [8, 20, 25].forEach((nextOffset, at) => damage.onScanned(at, nextOffset));
    assertEquals(damage.hasReplacedInventory, written() !== undefined);
    return written()?.contiguousFrom;
  });
});

Deno.test("RecoveryDamage: before batches are dropped, the inventory is limited to earlier segments", () => {
  const cases = [[false, 25, { purgedOffset: 3, fsyncedOffset: 10 }], [true, 5, {
    contiguousFrom: ANY_GAPS,
    fsyncedOffset: 5,
  }]] as const;
  for (const [leavesGaps, fsyncedOffset, expected] of cases) {
    const { damage, written } = recoveryOf({
      fsyncedOffset,
      epochs: EPOCHS,
      purgedOffset: 3,
      snapshotChecksum: 1,
    });
    damage.beforeDropping(1, leavesGaps);
    const segments = [{ baseOffset: 0, size: 1 }, { baseOffset: 10 }];
    assertEquals(
      written(),
      inventoryOf({}, { generation: 2, epochs: [EPOCHS[0]], segments, ...expected }),
    );
    assertEquals([0, 10].map((base) => damage.hasIntactTransactions(base)), [true, false]);
  }
});

Deno.test("RecoveryDamage: a replay starts at offset 0 if compaction may have reached the segment", () => {
  const job = { isCompacted: true, recoveryPoint: 11 };
  assertCases([
    [null, job, 0],
    [{ contiguousFrom: 11 }, job, 0],
    [{ contiguousFrom: 10 }, job, 10],
    [null, { ...job, recoveryPoint: 10 }, 10],
    [null, { ...job, isCompacted: false }, 10],
    [null, { ...job, isTiered: true }, 10],
    [null, { ...job, repair: undefined }, 10],
  ], ({ damage }) => damage.replayStartFor(10));
});
