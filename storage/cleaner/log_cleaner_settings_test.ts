import { assertEquals } from "../../lib/testing/assert.ts";
import { TestManager } from "../testing/test_manager.ts";
import { COMPACTED, fill, pass, started, texts } from "../testing/cleaned_node.ts";

Deno.test("LogCleaner: new broker settings apply immediately", async () => {
  const node = new TestManager();
  node.cleanerSettings = { ...node.cleanerSettings, backoffMs: 10 ** 9 };
  started(node);
  const log = node.open("t", 0, COMPACTED);
  fill(node, log, "a=1", "a=2", "-=1");
  node.manager.reconfigureCleaner();
  await pass(node, 1000);
  assertEquals(texts(log).length, 3);
  node.cleanerSettings = { ...node.cleanerSettings, backoffMs: 1000 };
  node.manager.reconfigureCleaner();
  await pass(node, 1000);
  assertEquals(texts(log).length, 2);
});

Deno.test("LogCleaner: new topic settings apply from the next pass", async () => {
  const node = started();
  const log = node.open("t", 0, { ...COMPACTED, minCleanableDirtyRatio: 1 });
  fill(node, log, "a=1", "a!", "-=1"); // The second record is a tombstone.
  await pass(node);
  assertEquals(texts(log).length, 3);
  log.config = { ...log.config, minCleanableDirtyRatio: 0.1, deleteRetentionMs: 5000 };
  await pass(node);
  assertEquals(texts(log), ["1 a!", "2 -=1"]);
  node.clock.advance(5000);
  fill(node, log, "-=2");
  await pass(node);
  assertEquals(texts(log), ["2 -=1", "3 -=2"]);
});

Deno.test("LogCleaner: new settings restart the compaction in progress", async () => {
  const node = started();
  const log = node.open("t", 0, COMPACTED);
  fill(node, log, "a=1", "a=2", "-=1");
  let writes = 0;
  node.files.failure = (operation, path) => {
    if (operation === "write" && path.includes(".cleaned") && writes++ === 0) {
      node.cleanerSettings = { ...node.cleanerSettings, ioBufferSize: 5000 };
      node.manager.reconfigureCleaner();
    }
    return null;
  };
  await pass(node);
  assertEquals(texts(log), ["1 a=2", "2 -=1"]);
  assertEquals(node.lines.filter(({ message }) => message === "log compacted").length, 1);
});

Deno.test("LogCleaner: max.compaction.lag.ms forces segments to be rolled and compacted", async () => {
  const node = started();
  const config = { maxCompactionLagMs: 5000, minCleanableDirtyRatio: 1, segmentMs: 10 ** 9 };
  const log = node.open("t", 0, { ...COMPACTED, ...config });
  fill(node, log, "a=1", "a=2", "a=3", "a=4", "-=1");
  assertEquals(log.segments.count, 2);
  await pass(node);
  assertEquals(texts(log), ["2 a=3", "3 a=4", "4 -=1"]);
});
