import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { BatchCipher } from "../../../storage/encryption/batch_cipher.ts";
import { DEFAULT_LOG_CONFIG, type LogConfig } from "../../../storage/log/log_config.ts";
import { BatchPool, CLIENT_OUTPUT_BYTES_MAX } from "./batch_pool.ts";
import { InProcessExecutor } from "./in_process_executor.ts";

const MIB = 1024 * 1024;

const keysNamed = (id: string) => ({ byId: new Map([[id, new Uint8Array(32)]]), currentId: id });

function setUp(config: Partial<LogConfig> = {}, valueBytes = 1) {
  const jobs: (() => void)[] = [];
  const cipher = new BatchCipher(new SeededRandom(1)).use(keysNamed("old"));
  const executor = new InProcessExecutor((complete) => jobs.push(complete));
  const pool = new BatchPool(executor, cipher, new ManualClock());
  const log = { config: { ...DEFAULT_LOG_CONFIG, ...config }, logEndOffset: 0 };
  const destination = { log, leaderEpoch: 0 };
  const value = new Uint8Array(valueBytes);
  const records = buildBatch([{ value, timestamp: -1 }], { compression: Compression.LZ4 });
  const submit = (client: object, count = 1) =>
    Array.from({ length: count }, () => pool.submit(client, { records }, destination));
  const completeAll = () => {
    while (jobs.length > 0) jobs.shift()!();
  };
  return { pool, cipher, jobs, submit, completeAll };
}

Deno.test("batch pool: a client does not wait for another client's backlog", () => {
  const { pool, jobs, submit } = setUp();
  submit({}, 100);
  const [task] = submit({});
  while (task.result() === undefined) jobs.shift()!();
  assertEquals(pool.counts.batches, 6);
});

Deno.test("batch pool: results that expand are bounded, and an awaited task still starts", () => {
  const { pool, submit, completeAll } = setUp({ compressionType: "uncompressed" }, MIB - 100);
  const tasks = submit({}, 20);
  completeAll();
  assert(pool.counts.queued > 0);
  assert(pool.heldBytes <= CLIENT_OUTPUT_BYTES_MAX + 4 * MIB, `${pool.heldBytes}`);
  tasks.at(-1)!.wait();
  completeAll();
  assertEquals(tasks.at(-1)!.wait(), null);
  for (const task of tasks) {
    assertEquals(task.wait(), null);
    task.release();
    completeAll();
  }
  assertEquals([pool.heldBytes, pool.counts.queued], [0, 0]);
});

Deno.test("batch pool: a released task is not started, and its result is discarded", () => {
  const { pool, submit, completeAll } = setUp({ compressionType: "gzip" });
  for (const task of submit({}, 10)) task.release();
  completeAll();
  assertEquals([pool.counts.batches, pool.heldBytes], [4, 0]);
});

Deno.test("batch pool: a batch that was encrypted before a key change is not used", () => {
  const { cipher, submit, completeAll } = setUp({ encrypted: true });
  const tasks = submit({}, 2);
  completeAll();
  assertEquals(tasks.map((task) => task.result()!.sealed!.baseOffset), [0, 1]);
  cipher.use(keysNamed("new"));
  assertEquals(tasks[0].result()!.sealed, null);
});

Deno.test("batch pool: large batches run one at a time, and keep their predicted offsets", () => {
  const { pool, jobs, submit, completeAll } = setUp({ encrypted: true }, 17 * MIB);
  const tasks = [...submit({}, 2), ...submit({}), ...submit({})];
  for (const firstRun of jobs.splice(0)) firstRun();
  assertEquals([jobs.length, pool.counts.queued], [1, 3]);
  // One is running, and the other is queued.
  tasks.shift()!.release();
  tasks.pop()!.release();
  completeAll();
  assertEquals(tasks.map((task) => task.result()!.sealed!.baseOffset), [1, 2]);
  assertEquals(pool.counts.queued, 0);
});
