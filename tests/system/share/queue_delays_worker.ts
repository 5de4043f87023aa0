/** A worker process of `queue_delays_test.ts`, whose clock is a day fast. It logs each job, and crashes in the tenth. */
import { Queue } from "../../../sdk/queue/mod.ts";

const [bootstrapServers, path] = Deno.args;
const { now } = Date;
Date.now = () => now() + 86_400_000;

let count = 0;
new Queue("jobs", { bootstrapServers }).work(({ id }) => {
  if (++count === 10) Deno.kill(Deno.pid, "SIGKILL");
  Deno.writeTextFileSync(path, `${id}\n`, { append: true });
});
