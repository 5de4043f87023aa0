import { assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import type { LogConfig } from "../log/log_config.ts";
import { batchOfSize } from "../testing/batches.ts";
import { entry } from "../testing/manifest_entries.ts";
import { TestLog } from "../testing/test_log.ts";
import { EMPTY_MANIFEST, type Entry, summarize, withEntries, withPage } from "./manifest.ts";
import { locallyExpiredEnd, retainedStart } from "./remote_retention.ts";

const BYTES = 100;
const WRITTEN_MS = 50;
const REMOTE = { copies: true, localRetentionMs: -1, localRetentionBytes: -1, lagMs: 0 };

/** Returns a log with a segment per timestamp, which has evicted those below `localStart`. */
function logOf(timestamps: number[], localStart: number, config: Partial<LogConfig> = {}) {
  const files = new MemoryFiles(() => WRITTEN_MS);
  const test = new TestLog({ remote: REMOTE, retentionMs: -1, ...config }, {}, files);
  for (const timestamp of timestamps) {
    test.appendBatch(batchOfSize(BYTES, timestamp));
    test.log.roll();
  }
  test.log.raiseHighWatermark(timestamps.length);
  test.log.evictBefore(localStart);
  return test.log;
}

/** Returns a manifest whose objects end at these offsets. The first `paged` of them are in a page. */
function manifestOf(ends: number[], paged = 0, fields: Partial<Entry> = {}) {
  const entries = ends.map((end, i) => {
    const base = ends[i - 1] ?? 0;
    return { ...entry(base, end), logBytes: BYTES * (end - base), ...fields };
  });
  const manifest = withEntries(EMPTY_MANIFEST, entries, 0);
  return paged === 0 ? manifest : withPage(manifest, summarize("page", entries.slice(0, paged)));
}

Deno.test("retainedStart: counts each byte once, however the objects overlap the segments", () => {
  const layouts = [
    [3, manifestOf([1, 2, 3]), [0, 1, 1, 2, 2, 3, 4]],
    [2, manifestOf([1, 2, 3, 4]), [0, 1, 1, 2, 2, 3, 4]],
    [2, manifestOf([1, 3, 4], 1), [0, 1, 1, 2, 2, 3, 4]],
    [2, manifestOf([1, 2, 3], 3), [0, 1, 1, 2, 2, 3, 4]],
    [2, manifestOf([3]), [0, 0, 0, 2, 2, 3, 4]],
  ] as const;
  for (const [localStart, manifest, expected] of layouts) {
    const log = logOf([1, 2, 3, 4], localStart);
    const starts = [301, 300, 201, 200, 101, 100, 0].map((retentionBytes) => {
      log.config = { ...log.config, retentionBytes };
      return retainedStart(log, manifest, 0);
    });
    assertEquals(starts, [...expected]);
  }
});

Deno.test("retainedStart: an object expires by its newest timestamp, or without one by its upload time", () => {
  const log = logOf([1, 2, 90], 2, { retentionMs: 0 });
  const cases = [
    [manifestOf([1, 2]), 1, [0, 1]],
    [manifestOf([1, 2], 2), 2, [1, 2]],
    [manifestOf([2], 0, { maxTimestamp: 0, uploadedMs: 70 }), 0, [0, 2]],
    [manifestOf([2], 0, { maxTimestamp: -1, uploadedMs: 70 }), 70, [0, 2]],
  ] as const;
  for (const [manifest, ms, starts] of cases) {
    assertEquals([ms, ms + 1].map((now) => retainedStart(log, manifest, now)), [...starts]);
  }
  log.config = { ...log.config, delete: false };
  assertEquals(retainedStart(log, manifestOf([2]), 1000), 0);
});

Deno.test("retainedStart: a local segment expires by its own age, not by that of its copy", () => {
  const log = logOf([1, 2, 3], 1, { retentionMs: 0 });
  assertEquals(retainedStart(log, manifestOf([1, 3]), 3), 2);
});

Deno.test("retainedStart: without the manifest, evicted records expire only once none can be recent", () => {
  const cases: [timestamps: number[], localStart: number, lastMs: number, start: number][] = [
    [[1], 0, 1, 1],
    [[1, 2], 1, WRITTEN_MS + 10, 2],
    [[1, 90], 1, 90, 2],
    [[1], 1, 1000, 0],
  ];
  for (const [timestamps, localStart, lastMs, start] of cases) {
    const log = logOf(timestamps, localStart, { retentionMs: 0, messageTimestampAfterMaxMs: 10 });
    assertEquals([lastMs, lastMs + 1].map((now) => retainedStart(log, null, now)), [0, start]);
  }
});

Deno.test("locallyExpiredEnd: applies to a log that is copied and not compacted, even with future timestamps", () => {
  const log = logOf([1, 100], 0);
  const remote = { ...REMOTE, localRetentionMs: 10 };
  const { config } = log;
  const cases: [Partial<LogConfig>, nowMs: number, end: number][] = [
    [{}, 11, 0],
    [{}, 12, 1],
    [{}, WRITTEN_MS + 11, 2],
    [{}, 100, 1],
    [{ delete: false }, 111, 2],
    [{ remote: { ...REMOTE, localRetentionBytes: BYTES } }, 111, 1],
    [{ remote: { ...remote, copies: false } }, 111, 0],
    [{ compact: true }, 111, 0],
    [{ remote: null }, 111, 0],
  ];
  for (const [changes, nowMs, end] of cases) {
    log.config = { ...config, remote, ...changes };
    assertEquals(locallyExpiredEnd(log, nowMs), end, `${JSON.stringify(changes)} at ${nowMs}`);
  }
});
