import { assertEquals, assertRejects } from "../testing/assert.ts";
import { JobAbortedError, JobFailedError, JobsInProcess } from "./jobs.ts";
import { FileSystemError } from "../testing/memory_files.ts";

Deno.test("jobs: a runner hands over a job, its events in order, and its result", async () => {
  const runner = new JobsInProcess<number, number, string>((job, { tell }) => {
    for (let i = 0; i < job; i++) tell(i);
    return "done";
  }, () => {});
  const events: number[] = [];
  const running = runner.run(3, (event) => void events.push(event));
  assertEquals(events, [], "whoever asked goes first");
  assertEquals(await running.done, "done");
  assertEquals(events, [0, 1, 2]);
});

Deno.test("jobs: one that was asked to end says so", async () => {
  const runner = new JobsInProcess<null, never, string>((_job, { isAborted }) => {
    if (isAborted()) throw new JobAbortedError("nobody wants it any more");
    return "done";
  }, () => {});
  const running = runner.run(null, () => {});
  running.abort();
  await assertRejects(() => running.done, JobAbortedError);
  assertEquals(await runner.run(null, () => {}).done, "done");
});

Deno.test("jobs: one that fails tells why, on the disk with the system's code", async () => {
  const runner = new JobsInProcess<Error, never, string>((job) => {
    throw job;
  }, () => {});
  const codeOf = async (error: Error) => {
    const failure = await assertRejects(() => runner.run(error, () => {}).done, JobFailedError);
    return (failure as JobFailedError).code;
  };
  assertEquals(await codeOf(new FileSystemError("ENOSPC", "/data")), "ENOSPC");
  assertEquals(await codeOf(new RangeError("odd")), "");
});
