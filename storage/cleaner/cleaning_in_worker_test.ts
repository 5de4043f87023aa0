import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { JobAbortedError, JobFailedError } from "../../lib/async/jobs.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { keyIdOf } from "../encryption/encrypted_batch.ts";
import { TEST_CIPHER } from "../testing/test_cipher.ts";
import { CompactedLog, textsIn } from "../testing/cleaning.ts";
import { TestLog } from "../testing/test_log.ts";
import type { CleaningJob } from "./cleaning.ts";
import { CleaningInWorker } from "./cleaning_in_worker.ts";

/** A log in a temporary directory, and a worker. Both are cleaned up when the test ends. */
class WorkerFixture implements AsyncDisposable {
  readonly runner = new CleaningInWorker();
  private constructor(readonly directory: string, readonly log: CompactedLog) {}

  static async create(...segments: readonly string[]): Promise<WorkerFixture> {
    const directory = await Deno.makeTempDir();
    const log = new CompactedLog();
    for (const texts of segments) log.segment(texts);
    for (const { name } of log.test.files.list(log.log.directory)) {
      await Deno.writeFile(`${directory}/${name}`, log.test.files.readFile(log.test.path(name)));
    }
    return new WorkerFixture(directory, log);
  }

  job(overrides: Partial<CleaningJob["settings"]> = {}): CleaningJob {
    const job = this.log.job({ directory: this.directory });
    return { ...job, settings: { ...job.settings, ...overrides } };
  }

  get names(): string[] {
    return systemFiles.list(this.directory).map(({ name }) => name).sort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.runner.close();
    await Deno.remove(this.directory, { recursive: true });
  }
}

Deno.test("CleaningInWorker: runs consecutive jobs and writes a valid segment", async () => {
  await using disk = await WorkerFixture.create("a=1 b=1", "a=2", "b=2", "-=1");
  const { log } = disk;
  for (let i = 0; i < 2; i++) {
    const replaced: (readonly number[])[] = [];
    const result = await disk.runner.run(disk.job(), (each) => void replaced.push(each.replaced))
      .done;
    assertEquals(replaced, [[0, 2, 3]]);
    assertEquals([result.endOffset, result.recordsRead, result.recordsWritten], [4, 4, 2]);
  }
  const { files } = log.test;
  for (const name of disk.names.filter((name) => name.endsWith(".cleaned"))) {
    files.put(log.test.path(name), await Deno.readFile(`${disk.directory}/${name}`));
  }
  assert(log.log.replaceSegments(log.log.segments.closed));
  assertEquals(log.texts, ["2 a=2", "3 b=2", "4 -=1"]);
  const reloaded = new TestLog(log.test.config, {}, files.copy());
  assertEquals(reloaded.records().length, 3);
});

Deno.test("CleaningInWorker: reads and writes encrypted logs with the job's keys", async () => {
  await using disk = await WorkerFixture.create("a=1 b=1", "a=2", "-=1");
  const job = { ...disk.job(), encrypted: true, keys: TEST_CIPHER.keysInUse };
  await disk.runner.run(job, () => {}).done;
  const [path] = disk.names.filter((name) => name.endsWith(".log.cleaned"));
  const [batch] = batchesOf(await Deno.readFile(`${disk.directory}/${path}`));
  assertEquals(keyIdOf(batch), "a");
  assertEquals(textsIn(TEST_CIPHER.decrypted(batch).bytes), ["1 b=1"]);
});

Deno.test("CleaningInWorker: a job can be aborted", async () => {
  await using disk = await WorkerFixture.create("a=1", "b=1", "-=1");
  const slow = disk.runner.run(disk.job({ ioMaxBytesPerSecond: 1e-6 }), () => {});
  slow.abort();
  await assertRejects(() => slow.done, JobAbortedError);
  assertEquals(disk.names.filter((name) => name.endsWith(".cleaned")), []);
  assertEquals((await disk.runner.run(disk.job(), () => {}).done).endOffset, 2);
});

Deno.test("CleaningInWorker: reports which segment is corrupt or missing", async () => {
  await using disk = await WorkerFixture.create("a=1", "b=1", "-=1");
  const path = `${disk.directory}/00000000000000000001.log`;
  const bytes = await Deno.readFile(path);
  await Deno.writeFile(path, bytes.map((byte, i) => i === 66 ? byte ^ 1 : byte));
  const run = () => disk.runner.run(disk.job(), () => {}).done;
  const corruption = await assertRejects(run, JobFailedError, "CRC mismatch");
  assertEquals((corruption as JobFailedError).code, "ESEGMENT1");
  await Deno.remove(path);
  const missing = await assertRejects(run, JobFailedError);
  assertEquals((missing as JobFailedError).code, "ESEGMENT1");
});

Deno.test("CleaningInWorker: starts its worker lazily, reuses it, and restarts it after close", async () => {
  await using disk = await WorkerFixture.create("a=1", "b=1", "-=1");
  let started = 0;
  const { Worker } = globalThis;
  globalThis.Worker = class extends Worker {
    constructor(...args: ConstructorParameters<typeof Worker>) {
      super(...args);
      started++;
    }
  };
  try {
    const { runner } = disk;
    runner.close();
    assertEquals(started, 0);
    for (const expected of [1, 1]) {
      await runner.run(disk.job(), () => {}).done;
      assertEquals(started, expected);
    }
    runner.close();
    await runner.run(disk.job(), () => {}).done;
    assertEquals(started, 2);
  } finally {
    globalThis.Worker = Worker;
  }
});

Deno.test("CleaningInWorker: a worker crash fails the job, and the next job starts a new worker", async () => {
  await using disk = await WorkerFixture.create("a=1", "b=1", "-=1");
  const { Worker } = globalThis;
  globalThis.Worker = class extends Worker {
    constructor(_module: string | URL, options?: WorkerOptions) {
      const module = "data:text/javascript,onmessage = () => { throw new Error('out of order') }";
      super(module, options);
    }
  };
  const run = () => disk.runner.run(disk.job(), () => {}).done;
  try {
    await assertRejects(run, JobFailedError, "out of order");
  } finally {
    globalThis.Worker = Worker;
  }
  assertEquals((await run()).endOffset, 2);
});
