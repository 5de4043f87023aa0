import { assertEquals, assertRejects } from "../testing/assert.ts";
import { JobAbortedError, JobFailedError } from "./jobs.ts";
import { WorkerJobRunner } from "./worker_jobs.ts";

const CODE = `import { serveJobs } from "${import.meta.resolve("./worker_jobs.ts")}";
serveJobs((job, { emit }) => {
  if (job instanceof Uint8Array) return emit(job[0]), job.length;
  if (job === "throw") throw new Error("thrown");
  if (job === "crash") setTimeout(() => { throw new Error("uncaught"); });
  return new Promise(() => {});
});`;

Deno.test("WorkerJobRunner runs the next job after every kind of failure", async () => {
  const module = new URL(`data:text/javascript,${encodeURIComponent(CODE)}`);
  const buffers = (job: unknown) => job instanceof Uint8Array ? [job.buffer as ArrayBuffer] : [];
  const runner = new WorkerJobRunner<unknown, number, number>(module, "test", buffers);
  const events: number[] = [];
  const run = (job: unknown) => runner.run(job, (event) => events.push(event)).done;
  const failures = [
    () => assertRejects(() => run("throw"), JobFailedError, "thrown"),
    () => assertRejects(() => run("crash"), JobFailedError, "Worker test failed"),
    () => assertRejects(() => run(() => {}), Error, "cloned"),
    () => assertRejects(() => Promise.all([run("hang"), runner.close()]), JobAbortedError),
  ];
  try {
    for (const fail of failures) {
      await fail();
      const bytes = Uint8Array.of(7, 8);
      assertEquals([await run(bytes), events.splice(0), bytes.length], [2, [7], 0]);
    }
  } finally {
    runner.close();
  }
});
