/** The stored purge offset is exact or conservative, but never too low (ADR 62). */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { readInventories, removeInventory, replaceInventory } from "../integrity/inventory.ts";
import { copyChunk } from "../manager/future_log.ts";
import { textBatch } from "../testing/batches.ts";
import { TestManager } from "../testing/test_manager.ts";

const DIRECTORY = "/a/t-0";
const END_OFFSET = 4;

function open(files: MemoryFiles) {
  const test = new TestManager(files, ["/a", "/b"]);
  test.manager.enableRepairs({ check() {}, leaderEpochOf: () => 0 });
  return { test, files, log: test.open("t", 0, { compact: true }) };
}

async function filled() {
  const opened = open(new MemoryFiles());
  opened.log.appendAssigned(textBatch(["a", "b", "c", "d"]));
  opened.test.endIteration();
  await opened.log.sync();
  await opened.log.integrity!.saveDurably();
  return opened;
}

const purgedAfterRestart = (files: MemoryFiles) => open(files).log.purges.endOffset;

Deno.test("purges: the offset is stored as soon as it is recorded", async () => {
  const { files, log } = await filled();
  assertEquals(purgedAfterRestart(files.copy()), 0);
  for (const offset of [1, 2]) {
    log.purges.record(offset);
    assertEquals(purgedAfterRestart(files.copy()), offset);
  }
  const afterPowerFailure = files.copy();
  afterPowerFailure.crash();
  assertEquals(purgedAfterRestart(afterPowerFailure), END_OFFSET);
});

Deno.test("purges: an offset that does not fit on the disk leaves no earlier one", async () => {
  const { files, log } = await filled();
  files.failure = (operation, path) =>
    operation === "write" ? new FileSystemError("ENOSPC", path) : null;
  log.purges.record(2);
  assertEquals(purgedAfterRestart(files.copy()), END_OFFSET);
});

Deno.test("purges: a rollback to a release that reads only version 0 discards the offset", async () => {
  const { files, log } = await filled();
  const bytes = files.readFile(`${DIRECTORY}/${log.integrity!.fileName}`);
  assertEquals(JSON.parse(new TextDecoder().decode(bytes)).version, 1);
  const [inventory] = readInventories(files, DIRECTORY);
  removeInventory(files, DIRECTORY);
  assertEquals(purgedAfterRestart(files.copy()), END_OFFSET);
  replaceInventory(files, DIRECTORY, { ...inventory, purgedOffset: undefined });
  assertEquals(purgedAfterRestart(files.copy()), END_OFFSET);
});

Deno.test("purges: a backup that was copied over the log discards the offset permanently", async () => {
  const { files, log } = await filled();
  const [backup] = readInventories(files, DIRECTORY);
  log.purges.record(2);
  const restored = files.copy();
  replaceInventory(restored, DIRECTORY, { ...backup, generation: 100 }, []);
  assertEquals(purgedAfterRestart(restored), END_OFFSET);
  assertEquals(purgedAfterRestart(restored.copy()), END_OFFSET);
});

Deno.test("purges: a future log stores the offset before and after it replaces the log", async () => {
  const { test: { manager }, files, log } = await filled();
  log.purges.record(2);
  const copy = manager.futures.create(log, manager.directories[1], 0);
  const stored = () => readInventories(files, copy.directory).map((each) => each.purgedOffset);
  copyChunk(log, copy);
  await manager.futures.syncCopy(log, () => {});
  assertEquals(stored(), [2]);
  assert(manager.futures.isReplaceable(log));
  manager.futures.replace(log).purges.record(3);
  assertEquals(stored(), [3]);
});

Deno.test("purges: an inherited offset is as durable as the records that follow it", async () => {
  const { test, files, log } = await filled();
  await files.syncDirectoryInBackground(DIRECTORY);
  log.purges.record(END_OFFSET + 1);
  log.appendAssigned(textBatch(["e", "f"], { baseOffset: END_OFFSET }));
  test.endIteration();
  await log.sync();
  const restarted = open(files.withSyncedNames()).log;
  assertEquals(restarted.logEndOffset, END_OFFSET + 2);
  assert(restarted.purges.endOffset > END_OFFSET, `the offset is ${restarted.purges.endOffset}`);
});
