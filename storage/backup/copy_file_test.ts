import { systemFiles as files } from "../../lib/fs/files.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { loadLog } from "../log/log_loader.ts";
import { createStandaloneLogEnvironment } from "../log/standalone_log.ts";
import { batchesInFile } from "../segment/batches_in_file.ts";
import { textBatch } from "../testing/batches.ts";
import { TEST_TOPIC_ID, TestLog } from "../testing/test_log.ts";
import { ONLY_REPLICA } from "../recovery/recovery_table.ts";

Deno.test("truncating a log does not modify a segment that a snapshot has hard-linked", async () => {
  const root = Deno.makeTempDirSync({ prefix: "takhin_" });
  using _root = { [Symbol.dispose]: () => files.remove(root) };
  const { clock, random } = new TestLog().environment;
  const failures: unknown[] = [];
  const log = loadLog(createStandaloneLogEnvironment({ files, clock, random }, failures), {
    ...ONLY_REPLICA,
    partition: { topic: "topic", partition: 0 },
    directory: `${root}/topic-0`,
    topicId: TEST_TOPIC_ID,
    config: DEFAULT_LOG_CONFIG,
    clean: true,
    logStartOffset: 0,
    recoveryPoint: 0,
    highWatermark: 0,
    report() {},
  });
  for (const value of ["a", "b", "c"]) log.appendAsLeader(textBatch([value]), 0, "client");
  log.flush(false);
  const { logPath } = log.segments.active;
  files.link(logPath, `${root}/linked`);
  const before = files.readFile(logPath);
  const syncing = log.segments.active.syncData();
  log.truncateTo(1);
  log.appendAsLeader(textBatch(["d"]), 1, "client");
  await syncing;
  await log.close();
  assertEquals(files.readFile(`${root}/linked`), before);
  assertEquals(Array.from(batchesInFile(files, logPath), ({ batch }) => batch.leaderEpoch), [0, 1]);
  assertEquals(failures, []);
});
