/** Tests how a log that keeps an inventory loads, reads and appends (ADR 6). */
import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import {
  ANY_GAPS,
  inventoriesAmong,
  type Inventory,
  readInventories,
  removeInventory,
  replaceInventory,
} from "../integrity/inventory.ts";
import { producerBatch, textBatch } from "../testing/batches.ts";
import { failWith } from "../testing/disk_hooks.ts";
import {
  BATCH,
  closedLog,
  flip,
  jobOf,
  offsets,
  rewrite,
  scannedBy,
  segmented,
  segmentFile,
  tryLoad,
} from "../testing/segmented_log.ts";
import { logIn, TEST_DIRECTORY, TestLog, WITH_REPAIRS } from "../testing/test_log.ts";
import { settle } from "../testing/settle.ts";
import type { PartitionLog } from "./log.ts";
import { savedRangeName } from "../recovery/corruption.ts";
import type { DamagedRange, SegmentIntegrity } from "../segment/segment_integrity.ts";

const CLEAN = { clean: true };

const inventoryOf = ({ files }: TestLog) => readInventories(files, TEST_DIRECTORY)[0];

/** Stores a changed inventory next to the current one. */
function addInventory(test: TestLog, changes: Partial<Inventory>): void {
  replaceInventory(test.files, TEST_DIRECTORY, { ...inventoryOf(test), ...changes }, []);
}

Deno.test("inventory: loading removes one that is torn, of another topic, or would not be updated", async () => {
  const test = await closedLog(WITH_REPAIRS);
  const inventory = inventoryOf(test);
  assertEquals(inventoriesAmong(new TestLog({}, {}, test.files.copy()).names), []);
  test.files.putText(test.path(test.log.integrity!.fileName!), "{");
  test.crash(CLEAN);
  assertEquals(inventoriesAmong(test.names), []);
  replaceInventory(test.files, TEST_DIRECTORY, { ...inventory, topicId: "A".repeat(22) });
  test.crash(CLEAN);
  assertEquals(inventoriesAmong(test.names), []);
  assertEquals(test.reports, []);
});

Deno.test("inventory: of two, loading keeps the one that matches, and reports if it is the earlier", async () => {
  const cases = [
    { why: "the matching inventory is the later one", generation: 0, reportCount: 0 },
    { why: "the matching inventory is the earlier one", generation: 100, reportCount: 1 },
  ];
  for (const { why, generation, reportCount } of cases) {
    const test = await closedLog(WITH_REPAIRS);
    const { fileName } = test.log.integrity!;
    addInventory(test, { generation, segments: [{ baseOffset: 50 }] });
    assertEquals(test.crash(CLEAN).integrity!.fileName, fileName, why);
    assertEquals(inventoriesAmong(test.names), [fileName], why);
    const reports = test.reports.filter((each) => each.includes("from a backup"));
    assertEquals(reports.length, reportCount, why);
  }
});

Deno.test("inventory: two with a purge offset are replaced by one, or by none on a full disk", async () => {
  for (const isFull of [false, true]) {
    const test = await closedLog(WITH_REPAIRS);
    addInventory(test, { generation: 100, purgedOffset: 2 });
    if (isFull) failWith(test.files, "ENOSPC", "write");
    const { integrity } = tryLoad(test, CLEAN) as PartitionLog;
    assertEquals(inventoriesAmong(test.names), isFull ? [] : [integrity!.fileName]);
  }
});

Deno.test("inventory: a replica repairs a listed segment that is missing, and ignores stray indexes", async () => {
  const test = await closedLog(WITH_REPAIRS);
  const options = { clean: true, isReplicated: true };
  test.files.putText(segmentFile(4, "index"), "");
  assertEquals(test.crash(options).isUnderRepair, false);
  test.files.remove(segmentFile(3, "log"));
  const log = test.crash(options);
  assertEquals(log.isUnderRepair, true);
  assertEquals(log.segments.count, 3);
  assertEquals(log.logEndOffset, 8);
});

Deno.test("inventory: it reveals a corrupt offset in the last batch, which no CRC covers", async () => {
  const test = await closedLog(WITH_REPAIRS);
  assertEquals(scannedBy(test, CLEAN), null);
  rewrite(test, 6, (bytes) => {
    new BatchView(bytes.subarray(BATCH)).baseOffset = 9;
  });
  assertEquals(scannedBy(test, CLEAN), [6]);
});

Deno.test("inventory: a log that has grown or rolled since it was written needs no recovery", async () => {
  for (const rolls of [false, true]) {
    const test = await closedLog(WITH_REPAIRS);
    const earlier = inventoryOf(test);
    test.crash(CLEAN);
    test.append("a");
    if (rolls) test.log.roll();
    await test.log.close();
    replaceInventory(test.files, TEST_DIRECTORY, earlier);
    assertEquals(scannedBy(test, CLEAN), null);
  }
});

Deno.test("inventory: recovery trusts only the transaction indexes that match it", async () => {
  const test = logIn(WITH_REPAIRS);
  test.appendBatch(producerBatch(1, 0, 0, { transactional: true }).bytes);
  test.endTransaction(1, 0, false);
  assertEquals(jobOf(test, {}).repair?.intactTransactions, []);
  await test.log.close();
  assertEquals(jobOf(test, {}).repair?.intactTransactions, [0]);
  test.files.remove(segmentFile(0, "txnindex"));
  assertEquals(test.crash(CLEAN).segments.abortedBetween(0, 2).length, 1);
});

Deno.test("integrity: recovery limits leader epochs only if another replica is complete", async () => {
  // The partition's leader epoch in the metadata is 5.
  const cases = [
    { why: "no replica is complete", logEpoch: 2, hasCompleteReplica: false, limit: undefined },
    { why: "the metadata has the later epoch", logEpoch: 2, hasCompleteReplica: true, limit: 5 },
    { why: "the log has the later epoch", logEpoch: 7, hasCompleteReplica: true, limit: 7 },
  ];
  for (const { why, logEpoch, hasCompleteReplica, limit } of cases) {
    const test = logIn(WITH_REPAIRS);
    test.appendBatch(textBatch(["a"]), logEpoch);
    await test.log.close();
    assertEquals(jobOf(test, { hasCompleteReplica }).repair?.leaderEpochMax, limit, why);
  }
  assertEquals(jobOf(segmented(1), { hasCompleteReplica: true }).repair, undefined);
});

Deno.test("integrity: corruption that recovery finds in fsynced records is left for a repair", async () => {
  const test = await closedLog(WITH_REPAIRS);
  rewrite(test, 3, flip(2 * BATCH - 5));
  test.files.remove(segmentFile(3, "index"));
  for (const offset of [6, 8]) test.files.remove(segmentFile(offset, "snapshot"));
  const log = test.crash({ clean: true, isReplicated: true });
  assertEquals(log.isUnderRepair, true);
  assertEquals(log.logEndOffset, 8);
  assertEquals(log.segments.closed[1].integrity.damage.map((each) => each.firstOffset), [4]);
  assertEquals(log.integrity!.staleProducersFrom, 3);
});

Deno.test("integrity: verify() checks a copy if it gets one, and otherwise the file", async () => {
  for (const corrupt of ["copy", "file"]) {
    const test = await closedLog(WITH_REPAIRS);
    const log = test.crash(CLEAN);
    const slice = test.read(0)!;
    log.verify(slice);
    const bytes = log.copyVerified(slice).with(BATCH - 5, 0);
    if (corrupt === "file") test.files.writeFile(segmentFile(0, "log"), bytes);
    const verify = () => log.verify(slice, corrupt === "copy" ? bytes : undefined);
    assertThrows(verify, KafkaError, "is being repaired");
    assertEquals(log.isUnderRepair, true);
    assertEquals(log.isOffline, false);
    if (corrupt === "file") assertThrows(() => log.copyVerified(slice), KafkaError);
  }
});

Deno.test("integrity: gaps are allowed only up to the last one that the log has written", async () => {
  const test = segmented(2, {}, WITH_REPAIRS);
  assertEquals(test.log.segments.contiguousFrom, 0);
  test.log.appendAssigned(textBatch(["a"], { baseOffset: 5, leaderEpoch: 0 }));
  assertEquals(test.log.segments.contiguousFrom, 5);
  test.log.skipTo(9);
  test.append("b");
  assertEquals((await test.reopen()).segments.contiguousFrom, 9);
  assertEquals(offsets(test), [0, 1, 5, 9]);
});

Deno.test("integrity: stale producer state blocks idempotent appends and committed reads, but no markers", async () => {
  const test = await closedLog(WITH_REPAIRS);
  addInventory(test, { generation: 100, staleProducersFrom: 3 });
  const log = test.crash(CLEAN);
  assert(log.isUnderRepair && log.integrity!.rejectsReads);
  assertThrows(() => test.appendBatch(producerBatch(1, 0, 0).bytes), KafkaError, "being repaired");
  assertThrows(() => log.abortedTransactions(test.read(0)!, 0), KafkaError, "being repaired");
  assertEquals(test.append("a").firstOffset, 8);
  assertEquals(test.endTransaction(1, 0, true).firstOffset, 9);
});

Deno.test("integrity: a truncation that cannot replay a bad sector leaves the producers to a repair", async () => {
  const test = await closedLog(WITH_REPAIRS);
  const log = test.crash(CLEAN);
  test.files.remove(segmentFile(6, "snapshot"));
  test.files.addBadSector(segmentFile(3, "log"));
  await log.truncateTo(7);
  assertEquals(log.logEndOffset, 7);
  assertEquals(log.isOffline, false);
  assertEquals(log.integrity!.staleProducersFrom, 3);
});

const DAMAGE: DamagedRange = { position: BATCH, end: 2 * BATCH, firstOffset: 4, nextOffset: 5 };

Deno.test("inventory: it has checksums and epochs only for records below the recovery point", async () => {
  const test = segmented(3, {}, WITH_REPAIRS);
  const saved = async () => {
    await settle();
    const { segments, epochs, snapshotChecksum } = inventoryOf(test);
    const checked = segments.filter((each) =>
      (each.size ?? each.digest ?? each.indexes) !== undefined
    );
    return {
      checkedSegments: checked.map((each) => each.baseOffset),
      epochCount: epochs.length,
      hasSnapshot: snapshotChecksum !== undefined,
    };
  };
  assertEquals(await saved(), { checkedSegments: [], epochCount: 0, hasSnapshot: false });
  test.appendBatch(producerBatch(1, 0, 0).bytes, 1);
  await test.log.sync();
  assertEquals(await saved(), { checkedSegments: [0], epochCount: 1, hasSnapshot: false });
  test.log.roll();
  await test.log.sync();
  assertEquals(await saved(), { checkedSegments: [0, 3], epochCount: 2, hasSnapshot: false });
  await test.log.close();
  assertEquals(await saved(), { checkedSegments: [0, 3, 4], epochCount: 2, hasSnapshot: true });
});

Deno.test("inventory: an empty log gets one only when it is closed, and updates it with its first record", async () => {
  const test = logIn(WITH_REPAIRS);
  await test.log.integrity!.saveDurably();
  assertEquals(inventoriesAmong(test.names), []);
  await test.reopen();
  assertEquals(inventoryOf(test).segments[0].size, 0);
  test.append("a");
  await settle();
  assertEquals(inventoryOf(test).segments, [{ baseOffset: 0 }]);
});

Deno.test("inventory: a re-created log gets none before it has its topic ID", async () => {
  const checkpointed = Promise.withResolvers<void>();
  const test = segmented(1, {}, { ...WITH_REPAIRS, onCreate: () => checkpointed.promise });
  for (const count of [0, 1]) {
    test.log.integrity!.onScrubbed();
    await settle();
    assertEquals(inventoriesAmong(test.names).length, count);
    checkpointed.resolve();
    await settle(() => !test.log.mustSync);
  }
});

Deno.test("inventory: opening completes one that is missing or partial", async () => {
  const changes = [null, { isPartial: true, segments: [] }, { contiguousFrom: ANY_GAPS }] as const;
  for (const change of changes) {
    const test = await closedLog(WITH_REPAIRS);
    if (change === null) removeInventory(test.files, TEST_DIRECTORY);
    else addInventory(test, { generation: 100, ...change });
    test.crash(CLEAN).integrity!.onOpened();
    await settle();
    const { segments, contiguousFrom } = inventoryOf(test);
    assertEquals(segments.map(({ size }) => size), [300, 300, 200]);
    assertEquals(contiguousFrom <= 8, true);
  }
});

Deno.test("inventory: opening after a crash fsyncs the closed segments, and then lists them", async () => {
  const test = segmented(4, {}, WITH_REPAIRS);
  test.crash().integrity!.onOpened();
  await settle(() => test.log.recoveryPoint === 3);
  await settle();
  assertEquals(inventoryOf(test).segments.map(({ size }) => size), [300, undefined]);
});

Deno.test("inventory: it is weakened before each change that would contradict it", async () => {
  const test = await closedLog(WITH_REPAIRS);
  const log = test.crash({ clean: true, highWatermark: 8 });
  const stored = () => {
    const { segments, contiguousFrom } = inventoryOf(test);
    return { segments: segments.map(({ baseOffset }) => baseOffset), contiguousFrom };
  };
  log.segments.closed[1].suspect("a read failed");
  log.raiseLogStart(3);
  assertEquals(stored(), { segments: [3], contiguousFrom: 0 });
  log.raiseLogStart(6);
  assertEquals(stored(), { segments: [], contiguousFrom: 0 });
  log.appendAssigned(textBatch(["a"], { baseOffset: 20, leaderEpoch: 0 }));
  assertEquals(stored(), { segments: [], contiguousFrom: ANY_GAPS });
  await settle();
  assertEquals(stored(), { segments: [6], contiguousFrom: 20 });
});

Deno.test("inventory: a segment's need for a repair survives a power failure", async () => {
  const cases: { why: string; mark: (state: SegmentIntegrity) => void; expected: object }[] = [
    { why: "an intact segment", mark: () => {}, expected: { rejectsReads: false, isMixed: false } },
    {
      why: "a corrupt range",
      mark: (state) => state.addDamage(DAMAGE),
      expected: { rejectsReads: true, isMixed: false },
    },
    {
      why: "a stale transaction index",
      mark: (state) => state.setNeedsTransactions(true),
      expected: { rejectsReads: true, isMixed: false },
    },
    {
      why: "a segment that awaits a replacement",
      mark: (state) => state.setNeedsCopy(true),
      expected: { rejectsReads: true, isMixed: true },
    },
  ];
  for (const { why, mark, expected } of cases) {
    const test = await closedLog(WITH_REPAIRS);
    mark(test.crash(CLEAN).segments.closed[1].integrity);
    await test.log.integrity!.saveDurably();
    test.files.crash();
    const { rejectsReads, isMixed } = test.crash(CLEAN).integrity!;
    assertEquals<object>({ rejectsReads, isMixed }, expected, why);
  }
});

Deno.test("integrity: the producer state is stale from the earliest replay that skips corrupt records", async () => {
  const log = (await closedLog(WITH_REPAIRS)).crash(CLEAN);
  log.segments.closed[1].integrity.addDamage(DAMAGE);
  const staleAfter = (offset: number) => {
    log.integrity!.onReplay(offset);
    return log.integrity!.staleProducersFrom;
  };
  assertEquals(staleAfter(5), null, "a replay after the corrupt range");
  assertEquals(staleAfter(4), 4, "a replay within the range");
  assertEquals(staleAfter(0), 0, "an earlier replay lowers the offset");
  assertEquals(staleAfter(3), 0, "a later replay does not raise it");
});

Deno.test("integrity: a saved corrupt range is deleted with its segment, and no earlier", async () => {
  const test = await closedLog(WITH_REPAIRS);
  const saved = [0, 3].map((baseOffset) => savedRangeName(baseOffset, DAMAGE));
  for (const name of saved) test.files.putText(test.path(name), "");
  const log = test.crash({ clean: true, highWatermark: 8 });
  const steps = [
    { logStartOffset: 2, remaining: saved },
    { logStartOffset: 3, remaining: [saved[1]] },
    { logStartOffset: 6, remaining: [] },
  ];
  for (const { logStartOffset, remaining } of steps) {
    log.raiseLogStart(logStartOffset);
    const found = test.names.filter((name) => saved.includes(name));
    assertEquals(found, remaining, `the log starts at offset ${logStartOffset}`);
  }
});

Deno.test("inventory: a log that is reset to its start offset keeps neither it nor its segments", async () => {
  const test = await closedLog(WITH_REPAIRS);
  const log = test.crash({ clean: true, logStartOffset: 50 });
  assertEquals(inventoriesAmong(test.names), []);
  assertEquals(log.segments.count, 1);
});
