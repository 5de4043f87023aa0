import { assertEquals } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import type { LogConfig } from "../log/log_config.ts";
import { batchOfSize } from "../testing/batches.ts";
import { failWith, stallDisk } from "../testing/disk_hooks.ts";
import { TestLog } from "../testing/test_log.ts";
import { idle } from "../testing/two_directories.ts";
import { LogFlusher } from "./log_flusher.ts";
import { LogSyncer } from "./log_syncer.ts";

/** Creates a flusher, and a log with one record whose page is not cached if `isCold` is set. */
function createFlusher({ isCold, ...config }: Partial<LogConfig> & { isCold?: true } = {}) {
  const test = new TestLog(config);
  const { log, clock, files } = test;
  test.append("a");
  if (isCold) files.evict();
  const deferred: (() => void)[] = [];
  const acked: number[] = [];
  const logger = new LogRecorder();
  const syncer = new LogSyncer({
    logger,
    sharedSyncOf: () => undefined,
    onSynced: (log, end) => flusher.onSynced(log, end),
  });
  const flusher: LogFlusher = new LogFlusher(
    (run) => deferred.push(run),
    clock,
    logger,
    syncer,
    (_, end) => acked.push(end),
  );
  const append = (bytes = batchOfSize(100)) => {
    log.appendAsLeader(bytes, 0, "client");
    flusher.markDirty(log);
  };
  /** Runs until only timers or a stalled disk remain. Returns the newly acknowledged offsets. */
  const acks = async () => {
    do {
      deferred.shift()?.();
      await idle();
    } while (deferred.length > 0);
    return acked.splice(0);
  };
  return { log, clock, files, flusher, deferred, logger, append, acks };
}

Deno.test("flusher: the appends of one iteration share a flush, which precedes the callbacks", async () => {
  const { log, flusher, deferred, append, acks } = createFlusher();
  const unwritten: number[] = [];
  flusher.whenFlushed(() => unwritten.push(log.unwrittenBytes));
  assertEquals(deferred.length, 1);
  for (const end of [3, 5]) {
    append();
    append();
    assertEquals(deferred.length, 1);
    assertEquals(await acks(), [end]);
    assertEquals(unwritten, [0]);
  }
});

Deno.test("flusher: after a second without writes, a write waits for an uncached last page", async () => {
  const { clock, files, append, acks } = createFlusher();
  files.retainsLoadedPages = false;
  const resume = stallDisk(files);
  const steps = [
    { why: "the page is cached", idleMs: 0, acked: [2] },
    { why: "the last write was less than a second ago", idleMs: 999, acked: [3] },
    { why: "the write waits for the page", idleMs: 1000, acked: [] },
    { why: "the next write waits as well", idleMs: 0, acked: [] },
  ];
  for (const { why, idleMs, acked } of steps) {
    clock.advance(idleMs);
    append();
    assertEquals(await acks(), acked, why);
    files.evict();
  }
  clock.advance(5000);
  resume();
  stallDisk(files);
  assertEquals(await acks(), [5], "a slow load is not repeated");
});

Deno.test("flusher: a log stops waiting for its last page beyond 1 MiB, or once it is written anyway", async () => {
  const large = batchOfSize(128 * 1024);
  for (const isWritten of [false, true]) {
    const { log, files, flusher, append, acks } = createFlusher({ isCold: true });
    const resume = stallDisk(files);
    for (let i = 0; i < 8; i++) append(large.slice());
    // The same bytes count only once toward the limit of all logs.
    for (let i = 0; i < 40; i++) {
      flusher.markDirty(log);
      flusher.writeDirty();
    }
    assertEquals(await acks(), []);
    append();
    if (isWritten) log.flush();
    assertEquals(await acks(), [10]);
    resume();
    assertEquals(await acks(), []);
  }
});

Deno.test("flusher: a queued, loading or postponed write is completed unless its log is dropped", async () => {
  for (const stage of ["queued", "loading", "postponed"]) {
    for (const drop of [null, "remove", "abandon"] as const) {
      const { log, clock, files, flusher, append, acks } = createFlusher();
      const resume = stallDisk(files);
      if (stage === "loading") files.evict();
      failWith(files, "ENOSPC", "write");
      append();
      if (stage !== "queued") assertEquals(await acks(), []);
      if (drop !== null) flusher[drop](log);
      files.failure = () => null;
      resume();
      clock.advance(100);
      assertEquals(await acks(), drop === null ? [2] : [], `${stage}, ${drop}`);
    }
  }
});

Deno.test("flusher: a log that starts closing while its last page loads is not flushed again", async () => {
  const { log, flusher, append, acks } = createFlusher({ isCold: true });
  append();
  flusher.flush();
  log.beginClosing();
  assertEquals(await acks(), []);
});

Deno.test("flusher: a disk failure acknowledges nothing, and only the log reports it", async () => {
  for (const operation of ["write", "sync"] as const) {
    const { log, files, logger, append, acks } = createFlusher({ flushMessages: 1 });
    failWith(files, "EIO", operation);
    append();
    assertEquals(await acks(), []);
    assertEquals(log.isOffline, true);
    assertEquals(logger.lines, []);
  }
});

Deno.test("flusher: each shortage of space is retried, with a rate-limited warning", async () => {
  const { clock, files, logger, append, acks } = createFlusher();
  for (const end of [2, 3]) {
    failWith(files, "ENOSPC", "write");
    append();
    assertEquals(await acks(), []);
    files.failure = () => null;
    clock.advance(100);
    assertEquals(await acks(), [end]);
    assertEquals(logger.lines.length, 1);
  }
});
