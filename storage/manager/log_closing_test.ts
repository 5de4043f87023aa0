/** Closing many logs in order: everything on the device, in a folder that is said to be clean. */
import { assertEquals, assertGreater, assertLess } from "../../lib/testing/assert.ts";
import {
  type DiskOperation,
  FileSystemError,
  type MemoryFiles,
} from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { textBatch } from "../testing/batches.ts";
import { TEST_TOPIC_ID } from "../testing/test_log.ts";
import { TestManager } from "../testing/test_manager.ts";

const LOGS = 300;

/** A node with a record in each of many logs. */
function filledNode(): TestManager {
  const test = new TestManager();
  const logs = Array.from({ length: LOGS }, (_, i) => test.open("t", i));
  test.manager.start();
  for (const log of logs) test.append(log, "a");
  return test;
}

/** The operations of a kind from now on, by path; `fail` says which of them fail, and with what. */
function watch(
  files: MemoryFiles,
  watched: DiskOperation,
  fail: (path: string) => string | null = () => null,
): string[] {
  const seen: string[] = [];
  files.failure = (operation, path) => {
    if (operation !== watched) return null;
    seen.push(path);
    const code = fail(path);
    return code === null ? null : new FileSystemError(code, path);
  };
  return seen;
}

/** How many logs another start finds, their records included, and whether it finds them closed in order. */
function foundIn(files: MemoryFiles): { records: number; clean: boolean } {
  const again = new TestManager(files);
  const ends = Array.from({ length: LOGS }, (_, i) => again.open("t", i).logEndOffset);
  return {
    records: ends.reduce((sum, end) => sum + end, 0),
    clean: again.manager.directories[0].state.clean,
  };
}

Deno.test("closing: many logs go to the device together, and a power loss takes nothing of them", async () => {
  const { manager, files } = filledNode();
  const synced = watch(files, "sync", (path) => path.includes(".log") ? "EIO" : null);
  await manager.close(7);
  assertEquals(synced.filter((path) => path.endsWith(".log")), []);
  assertLess(synced.filter((path) => path === "/data").length, 10);
  files.failure = () => null;
  assertEquals(foundIn(files.withSyncedNames()), { records: LOGS, clean: true });
});

Deno.test("closing: where the disk cannot be synced as a whole, each log is by itself", async () => {
  const { manager, files } = filledNode();
  files.canSyncDisk = false;
  await manager.close(7);
  assertEquals(foundIn(files.withSyncedNames()), { records: LOGS, clean: true });
});

Deno.test("closing: where the disk as a whole has an error, the logs say whether it is theirs", async () => {
  const { manager, files } = filledNode();
  let failures = 1;
  watch(files, "sync", (path) => path === "/data" && failures-- > 0 ? "EIO" : null);
  await manager.close(7);
  assertEquals(foundIn(files.withSyncedNames()), { records: LOGS, clean: true });
});

Deno.test("closing: a folder whose names cannot be brought to the device is not clean", async () => {
  const { manager, files } = filledNode();
  let syncs = 0;
  watch(files, "sync", (path) => path === "/data" && ++syncs > 1 ? "EIO" : null);
  await manager.close(7);
  files.failure = () => null;
  assertEquals(foundIn(files), { records: LOGS, clean: false });
});

Deno.test("closing: a power loss at any time leaves what a log knew of its leaders' epochs", async () => {
  const { manager, files } = await filledNode().restarted();
  const logs = Array.from({ length: LOGS }, (_, i) =>
    manager.open(
      { topic: "t", partition: i },
      TEST_TOPIC_ID,
      DEFAULT_LOG_CONFIG,
    ));
  manager.start();
  for (const log of logs) log.appendAsLeader(textBatch(["b"]), 3, "client");
  const left: MemoryFiles[] = [];
  files.failure = (operation, path) => {
    if (operation === "rename" || (operation === "sync" && path === "/data")) {
      if (left.length < 20) left.push(files.afterPowerLoss(new SeededRandom(left.length)));
    }
    return null;
  };
  await manager.close(7);
  assertGreater(left.length, 10);
  for (const disk of left) {
    const { all } = new TestManager(disk).open("t", 0).leaderEpochs;
    assertEquals(all[0], { epoch: 0, startOffset: 0 });
  }
});

Deno.test("closing: a folder with a log that could not be written is not clean", async () => {
  const { manager, files } = filledNode();
  watch(files, "open", (path) => path.startsWith("/data/t-5/") ? "EMFILE" : null);
  await manager.close(7);
  files.failure = () => null;
  assertEquals(foundIn(files), { records: LOGS, clean: false });
});
