import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { TestManager } from "../testing/test_manager.ts";
import { LOG_START_CHECKPOINT } from "../text_formats.ts";

Deno.test("checkpointLogStart: every start survives a power failure, with two writes per directory", async () => {
  const test = new TestManager(new MemoryFiles(), ["/a", "/b"]);
  const logs = Array.from({ length: 20 }, (_, index) => test.open("t", index));
  // These fall inside segments, on their boundaries and on the log end.
  const starts = logs.map((_, index) => index % 5);
  for (const log of logs) {
    test.append(log, "a", "b");
    log.roll();
    test.append(log, "c", "d");
    log.raiseHighWatermark(await log.sync());
  }
  let writes = 0;
  const replace = test.files.replaceInBackground.bind(test.files);
  test.files.replaceInBackground = (path, content) => {
    if (path.endsWith(LOG_START_CHECKPOINT)) writes++;
    return replace(path, content);
  };
  await Promise.all(logs.map((log, index) => {
    log.raiseLogStart(starts[index]);
    assertEquals(test.manager.durableLogStart(log), 0);
    return test.manager.checkpointLogStart(log);
  }));
  assert(writes > 0 && writes <= 4, `${writes} writes`);
  assert(logs.every((log) => test.manager.checkpointLogStart(log) === null));
  const next = new TestManager(test.files.withSyncedNames(), test.paths);
  assertEquals(logs.map((_, index) => next.open("t", index).logStartOffset), starts);
});
