/** Tests when an open log writes its inventory, and what it records about repairs (ADR 6). */
import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { readInventories, removeInventory, replaceInventory } from "../integrity/inventory.ts";
import { savedRangeName } from "../recovery/corruption.ts";
import { failWith, traceOf } from "../testing/disk_hooks.ts";
import { appendLayout, layoutOf } from "../testing/log_layout.ts";
import { MonitoredLog } from "../testing/monitored_log.ts";
import { segmented, segmentFile } from "../testing/segmented_log.ts";
import { TEST_DIRECTORY, type TestLog } from "../testing/test_log.ts";
import { rangeOf } from "../testing/test_segments.ts";
import { idle } from "../testing/two_directories.ts";
import type { LogIntegrity } from "./log_integrity.ts";

const stored = ({ files }: TestLog) => readInventories(files, TEST_DIRECTORY).at(0);

/** Returns how many inventories are written during `action` and soon after it. */
async function savesOf(test: TestLog, action: (integrity: LogIntegrity) => unknown) {
  const opened = traceOf(test.files, "open");
  await action(test.log.integrity!);
  await idle();
  return opened.filter((name) => name.startsWith("segments-")).length;
}

Deno.test("inventory: after a clean restart, only a missing or outdated one is written", async () => {
  const cases = [
    { why: "it is current", compact: false, isMissing: false, saves: 0 },
    { why: "it lacks the purge offset", compact: true, isMissing: false, saves: 1 },
    { why: "it is missing", compact: false, isMissing: true, saves: 1 },
  ];
  for (const { why, compact, isMissing, saves } of cases) {
    const test = await MonitoredLog.of("0:P7|1");
    await test.log.close();
    const { generation } = stored(test)!;
    if (isMissing) removeInventory(test.files, TEST_DIRECTORY);
    test.crash({ clean: true, config: { ...test.config, compact } });
    assertEquals(await savesOf(test, (integrity) => integrity.onOpened()), saves, why);
    assertEquals(stored(test)!.generation, (isMissing ? 0 : generation) + saves, why);
    assertEquals(await savesOf(test, () => appendLayout(test, "2")), 0, why);
  }
});

Deno.test("inventory: one that a full disk has prevented is written with the first append", async () => {
  const test = await MonitoredLog.of("0");
  failWith(test.files, "ENOSPC", "write", ".deleted");
  await test.reopen();
  assertEquals(await savesOf(test, () => test.append("a")), 1);
});

Deno.test("inventory: it is written only for a change, and weakened once for a series of changes", async () => {
  const test = await MonitoredLog.of("0|1|2|3", { compact: true });
  assertEquals(await savesOf(test, (integrity) => integrity.onScrubbed()), 0);
  assertEquals(await savesOf(test, () => test.log.raiseLogStart(3)), 2);
  for (const saves of [2, 0]) {
    assertEquals(await savesOf(test, () => test.log.purges.record(4)), saves);
  }
  await savesOf(test, (integrity) => {
    integrity.invalidate();
    assert(stored(test)?.isPartial);
    return test.log.truncateFullyAndStartAt(0);
  });
  assertEquals(stored(test)?.isPartial, undefined);
  assertEquals(stored(test)?.segments, [{ baseOffset: 0 }]);
});

Deno.test("inventory: neither a deleted log nor a new, empty one writes it", async () => {
  const test = await MonitoredLog.of("0", { compact: true });
  test.log.integrity!.invalidate();
  test.log.retire();
  assertEquals(await savesOf(test, () => test.log.purges.record(1)), 0);
  assertEquals(await savesOf(new MonitoredLog(), (integrity) => integrity.invalidate()), 0);
});

Deno.test("inventory: beyond 100 segments, a save is delayed by a millisecond for each", async () => {
  for (const { count, delayMs } of [{ count: 100, delayMs: 0 }, { count: 101, delayMs: 101 }]) {
    const test = new MonitoredLog();
    for (let offset = 0; offset < count; offset++) {
      for (const extension of ["log", "index", "timeindex"]) {
        test.files.writeFile(segmentFile(offset, extension), new Uint8Array());
      }
    }
    const integrity = test.crash({ clean: true }).integrity!;
    assertEquals(await savesOf(test, () => integrity.saveEarly()), 0);
    assertEquals(await savesOf(test, () => integrity.saveSoon()), delayMs === 0 ? 1 : 0);
    test.segment(0).suspect("a read failed");
    integrity.saveSoon();
    integrity.saveEarly();
    assertEquals(stored(test)?.segments[0].isDamaged, delayMs === 0 || undefined);
    assertEquals(await savesOf(test, () => test.clock.advance(delayMs)), delayMs === 0 ? 0 : 1);
  }
});

Deno.test("inventory: a disk error while it is written takes the log offline", async () => {
  for (const isPurge of [false, true]) {
    const { log, files } = await MonitoredLog.of("0", { compact: true });
    failWith(files, "EIO", "write", ".deleted");
    if (isPurge) assertThrows(() => log.purges.record(1), FileSystemError);
    else {
      log.roll();
      log.integrity!.saveEarly();
    }
    assert(log.isOffline);
  }
});

Deno.test("inventory: it has the purge offset even without compaction, except during a repair", async () => {
  const test = await MonitoredLog.of("0|1");
  test.log.purges.record(1);
  for (const needsCopy of [true, false]) {
    test.segment(0).integrity.setNeedsCopy(needsCopy);
    await savesOf(test, (integrity) => integrity.onRepairAttempted());
    assertEquals(test.log.isUnderRepair, needsCopy);
    assertEquals(stored(test)?.purgedOffset, needsCopy ? undefined : 1);
  }
});

Deno.test("inventory: it lists lost ranges, for which the log no longer awaits a copy", async () => {
  const test = await MonitoredLog.of("0|1");
  const { integrity } = test.segment(0);
  integrity.addDamage(rangeOf(0));
  integrity.setNeedsCopy(true);
  for (const isLost of [false, true]) {
    integrity.onUnavailable(isLost);
    await savesOf(test, (log) => log.onRepairAttempted());
    assertEquals(stored(test)?.segments[0].lost, isLost ? [rangeOf(0)] : undefined);
    assertEquals(test.log.integrity!.isMixed, !isLost);
  }
});

Deno.test("inventory: it has the size of an empty closed segment, and no checksum of an empty snapshot", async () => {
  const test = await MonitoredLog.of("|5");
  assertEquals(stored(test)?.segments.map(({ size }) => size), [0, undefined]);
  await test.log.close();
  assertEquals(stored(test)?.snapshotChecksum, undefined);
});

Deno.test("integrity: a lost start requests a check at startup, and its first offset is returned once", async () => {
  const cases = [
    { why: "the start is lost after startup", lostFrom: undefined, checkCount: 0, firstLost: 2 },
    { why: "the earlier loss is returned", lostFrom: 0, checkCount: 1, firstLost: 0 },
  ];
  for (const { why, lostFrom, checkCount, firstLost } of cases) {
    let checks = 0;
    const test = segmented(1, {}, { repairs: { check: () => checks++, leaderEpochOf: () => 0 } });
    await test.log.close();
    replaceInventory(test.files, TEST_DIRECTORY, { ...stored(test)!, lostFrom });
    const integrity = test.crash({ clean: true }).integrity!;
    integrity.onOpened();
    integrity.onStartLost(2);
    assertEquals(checks, checkCount, why);
    assertEquals(integrity.takeLostStart(), firstLost, why);
    assertEquals(integrity.takeLostStart(), null, why);
  }
});

Deno.test("integrity: for a repair, an active segment is rolled, or gets new files if it is empty", async () => {
  const test = await MonitoredLog.of("0");
  test.log.integrity!.closeActiveSegment();
  await test.log.sync();
  test.files.remove(segmentFile(1, "log"));
  test.segment(1).integrity.setNeedsCopy(true);
  test.log.integrity!.closeActiveSegment();
  test.append("a");
  assertEquals(layoutOf(test), "0|1");
  assertEquals(test.log.integrity!.needsRepair, false);
});

Deno.test("integrity: a lost end becomes a corrupt range, so that its offsets are not reused", async () => {
  const test = await MonitoredLog.of("0");
  (await test.reopen()).integrity!.markEndLost(5);
  assertEquals(test.log.isUnderRepair, true);
  assertEquals(test.log.isUntouched, false);
  test.append("a");
  assertEquals(layoutOf(test), "0 ?|5");
});

Deno.test("inventory: the first purge after a restart is stored before it returns", async () => {
  const test = await MonitoredLog.of("0|1", { compact: true });
  (await test.reopen()).purges.record(1);
  assertEquals(stored(test)?.purgedOffset, 1);
});

Deno.test("inventory: a log that was closed just after a roll gets a missing one when it opens", async () => {
  const test = await MonitoredLog.of("0|");
  await test.log.close();
  removeInventory(test.files, TEST_DIRECTORY);
  test.crash({ clean: true });
  assertEquals(await savesOf(test, (integrity) => integrity.onOpened()), 1);
});

Deno.test("inventory: on a full disk, later appends do not retry the save, but a scrub does", async () => {
  const test = new MonitoredLog();
  failWith(test.files, "ENOSPC", "write", ".deleted");
  test.append("a");
  await test.log.integrity!.saveDurably();
  assertEquals(await savesOf(test, () => test.append("b")), 0);
  assertEquals(await savesOf(test, (integrity) => integrity.onScrubbed()), 1);
});

Deno.test("integrity: compaction, a failed read and an incomplete replay each request a check", () => {
  let checks = 0;
  const { log } = segmented(4, {}, { repairs: { check: () => checks++, leaderEpochOf: () => 0 } });
  const integrity = log.integrity!;
  const segment = log.segments.first;
  integrity.onCompacted(segment);
  assertEquals(checks, 1);
  assertEquals(segment.integrity.isNew, true);
  assertEquals(log.isUnderRepair, false);
  segment.suspect("a read failed");
  integrity.onReplay(0);
  assertEquals(checks, 3);
  assertEquals(integrity.staleProducersFrom, 0);
  integrity.onProducersRebuilt();
  integrity.requireProducers();
});

Deno.test("integrity: a range that a repair has just saved is removed once, with its segment", async () => {
  const { log, files } = await MonitoredLog.of("0|1|2");
  const name = savedRangeName(0, rangeOf(0));
  log.integrity!.onSaved(name);
  const removed = traceOf(files, "remove");
  for (const offset of [1, 2]) log.raiseLogStart(offset);
  assertEquals(removed.filter((each) => each === name), [name]);
});
