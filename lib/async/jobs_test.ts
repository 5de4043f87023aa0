import { assertEquals, assertRejects } from "../testing/assert.ts";
import { InProcessJobRunner, JobAbortedError, JobFailedError } from "./jobs.ts";
import { FileSystemError } from "../testing/memory_files.ts";

Deno.test("InProcessJobRunner: delivers a job's events in order, then its result", async () => {
  const runner = new InProcessJobRunner<number, number, string>((job, { emit }) => {
    for (let i = 0; i < job; i++) emit(i);
    return "done";
  }, () => {});
  const events: number[] = [];
  const running = runner.run(3, (event) => void events.push(event));
  assertEquals(events, [], "run() returns before the job starts");
  assertEquals(await running.done, "done");
  assertEquals(events, [0, 1, 2]);
});

Deno.test("InProcessJobRunner: an aborted job rejects with JobAbortedError", async () => {
  const runner = new InProcessJobRunner<null, never, string>((_job, { isAborted }) => {
    if (isAborted()) throw new JobAbortedError("the job was aborted");
    return "done";
  }, () => {});
  const running = runner.run(null, () => {});
  running.abort();
  await assertRejects(() => running.done, JobAbortedError);
  assertEquals(await runner.run(null, () => {}).done, "done");
});

Deno.test("InProcessJobRunner: a failed job has an error code only for a disk error", async () => {
  const runner = new InProcessJobRunner<Error, never, string>((job) => {
    throw job;
  }, () => {});
  const codeOf = async (error: Error) => {
    const failure = await assertRejects(() => runner.run(error, () => {}).done, JobFailedError);
    return (failure as JobFailedError).code;
  };
  assertEquals(await codeOf(new FileSystemError("ENOSPC", "/data")), "ENOSPC");
  assertEquals(await codeOf(new RangeError("odd")), "");
});
