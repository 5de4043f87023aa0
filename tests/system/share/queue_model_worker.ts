/** A worker process of `queue_model.ts`. It appends the ID of each job that succeeds to a file. */
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, RejectError } from "../../../sdk/queue/mod.ts";
import type { ModelJob } from "./queue_model.ts";

const [bootstrapServers, topic, path, jobTimeoutMs] = Deno.args;

new Queue<ModelJob>(topic, { bootstrapServers }).work(async ({ data, deliveryCount }) => {
  const { id, kind, ms } = data;
  if (kind === "block") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  else if (ms > 0) await sleep(ms);
  if (kind === "crash") Deno.kill(Deno.pid, "SIGKILL");
  if (kind === "hang") await new Promise(() => {});
  if (kind === "reject") throw new RejectError(`job ${id} failed`);
  if (kind === "throw" || (kind === "flaky" && deliveryCount === 1)) {
    throw new Error(`job ${id} failed`);
  }
  Deno.writeTextFileSync(path, `${id}\n`, { append: true });
}, { concurrency: 10, jobTimeoutMs: Number(jobTimeoutMs), onError() {} });
