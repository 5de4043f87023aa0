/** A graceful shutdown with many logs must fsync everything before it marks the directory clean. */
import {
  assertEquals,
  assertGreater,
  assertLess,
  assertRejects,
} from "../../lib/testing/assert.ts";
import {
  type DiskOperation,
  FileSystemError,
  type MemoryFiles,
} from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { settle } from "../testing/settle.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { textBatch } from "../testing/batches.ts";
import { TEST_TOPIC_ID } from "../testing/test_log.ts";
import { TestManager } from "../testing/test_manager.ts";

const LOGS = 300;

/** Creates a node with many logs, each with one record. */
function filledNode(): TestManager {
  const test = new TestManager();
  const logs = Array.from({ length: LOGS }, (_, i) => test.open("t", i));
  test.manager.start();
  for (const log of logs) test.append(log, "a");
  return test;
}

/**
 * Records the paths of all `watched` operations. `fail` returns the error code to inject, or null.
 */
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

/** Restarts on `files`, and returns the total record count and whether the shutdown was clean. */
function stateAfterRestart(files: MemoryFiles): { records: number; clean: boolean } {
  const restarted = new TestManager(files);
  const ends = Array.from({ length: LOGS }, (_, i) => restarted.open("t", i).logEndOffset);
  return {
    records: ends.reduce((sum, end) => sum + end, 0),
    clean: restarted.manager.directories[0].state.clean,
  };
}

Deno.test("LogClosing: many logs are synced together and survive a power failure", async () => {
  const { manager, files } = filledNode();
  const synced = watch(files, "sync", (path) => path.includes(".log") ? "EIO" : null);
  await manager.close(7);
  assertEquals(synced.filter((path) => path.endsWith(".log")), []);
  assertLess(synced.filter((path) => path === "/data").length, 10);
  files.failure = () => null;
  assertEquals(stateAfterRestart(files.withSyncedNames()), { records: LOGS, clean: true });
});

Deno.test("LogClosing: each log is fsynced individually if the file system cannot be synced", async () => {
  const { manager, files } = filledNode();
  files.canSyncDisk = false;
  await manager.close(7);
  assertEquals(stateAfterRestart(files.withSyncedNames()), { records: LOGS, clean: true });
});

Deno.test("LogClosing: each log is fsynced individually if the file system sync fails", async () => {
  const { manager, files } = filledNode();
  let failures = 1;
  watch(files, "sync", (path) => path === "/data" && failures-- > 0 ? "EIO" : null);
  await manager.close(7);
  assertEquals(stateAfterRestart(files.withSyncedNames()), { records: LOGS, clean: true });
});

Deno.test("LogClosing: a directory whose entries cannot be fsynced is not marked clean", async () => {
  const { manager, files } = filledNode();
  let syncs = 0;
  watch(files, "sync", (path) => path === "/data" && ++syncs > 1 ? "EIO" : null);
  await manager.close(7);
  files.failure = () => null;
  assertEquals(stateAfterRestart(files), { records: LOGS, clean: false });
});

Deno.test("LogClosing: leader epochs survive a power failure at any point", async () => {
  const { manager, files } = await filledNode().restarted();
  const logs = Array.from({ length: LOGS }, (_, i) =>
    manager.open(
      { topic: "t", partition: i },
      TEST_TOPIC_ID,
      DEFAULT_LOG_CONFIG,
    ));
  manager.start();
  for (const log of logs) log.appendAsLeader(textBatch(["b"]), 3, "client");
  const disks: MemoryFiles[] = [];
  files.failure = (operation, path) => {
    if (operation === "rename" || (operation === "sync" && path === "/data")) {
      if (disks.length < 20) disks.push(files.afterPowerLoss(new SeededRandom(disks.length)));
    }
    return null;
  };
  await manager.close(7);
  assertGreater(disks.length, 10);
  for (const disk of disks) {
    const { all } = new TestManager(disk).open("t", 0).leaderEpochs;
    assertEquals(all[0], { epoch: 0, startOffset: 0 });
  }
});

Deno.test("LogClosing: a directory is not marked clean if a log could not be written", async () => {
  const { manager, files } = filledNode();
  watch(files, "open", (path) => path.startsWith("/data/t-5/") ? "EMFILE" : null);
  await manager.close(7);
  files.failure = () => null;
  assertEquals(stateAfterRestart(files), { records: LOGS, clean: false });
});

for (const others of ["modified", "untouched"]) {
  Deno.test(`LogClosing: a truncation that waits for the disk is finished among ${others} logs`, async () => {
    const test = await filledNode().restarted();
    const logs = Array.from({ length: LOGS }, (_, i) => test.open("t", i));
    test.manager.start();
    if (others === "modified") logs.forEach((log) => test.append(log, "b"));
    test.files.evict();
    const diskReady = Promise.withResolvers<void>();
    test.files.readDelay = () => diskReady.promise;
    const offset = logs[0].logEndOffset - 1;
    const interrupted = assertRejects(() => logs[0].truncateTo(offset), Error, "The log is closed");
    const closed = Promise.all([test.restarted(), interrupted]);
    await settle();
    diskReady.resolve();
    const [restarted] = await closed;
    assertEquals(test.lines.filter(({ level }) => level === "error"), []);
    assertEquals(restarted.open("t", 0).logEndOffset, offset);
    assertEquals(restarted.manager.directories[0].state.clean, true);
  });
}
