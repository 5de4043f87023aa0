/** Adds and runs jobs with `takhin/queue` or BullMQ, and prints its CPU time and the jobs' latencies. */
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

const [library, port, name, ...numbers] = process.argv.slice(2);
const [jobs, concurrency, intervalMs] = numbers.map(Number);

const BULK_JOBS = 1_000;

/** The packages resolve only where the benchmark installs them, so static imports would fail the type check. */
const { Queue, Worker } = await import(library === "bullmq" ? library : `${library}/queue`);

async function openTakhin() {
  const queue = new Queue(name, { bootstrapServers: `127.0.0.1:${port}` });
  await queue.setup();
  return {
    add: (all) => Promise.all(all.map((data) => queue.add(data))),
    work: (handler) => queue.work(handler, { concurrency }),
    close: () => queue.close(),
  };
}

function openBullMq() {
  const connection = { host: "127.0.0.1", port: Number(port) };
  const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } });
  let worker;
  return {
    add: (all) =>
      all.length === 1
        ? queue.add("job", all[0])
        : queue.addBulk(all.map((data) => ({ name: "job", data }))),
    work: (handler) => worker = new Worker(name, handler, { connection, concurrency }),
    close: () => Promise.all([worker.close(), queue.close()]),
  };
}

const start = process.cpuUsage();
const queue = library === "bullmq" ? openBullMq() : await openTakhin();
const latencies = new Map();
const jobOf = (id) => ({ id, addedMs: performance.now(), text: "x".repeat(60) });
const work = () =>
  queue.work(({ data }) => {
    if (latencies.has(data.id)) process.exitCode = 1;
    latencies.set(data.id, performance.now() - data.addedMs);
  });

if (intervalMs > 0) work();
for (let id = 0; id < jobs;) {
  const length = intervalMs > 0 ? 1 : Math.min(BULK_JOBS, jobs - id);
  await queue.add(Array.from({ length }, () => jobOf(id++)));
  // The first job also waits for the worker's start.
  while (intervalMs > 0 && latencies.size === 0) await sleep(10);
  if (intervalMs > 0) await sleep(intervalMs);
}
if (intervalMs === 0) work();
while (latencies.size < jobs) await sleep(10);
await queue.close();
const { user, system } = process.cpuUsage(start);
const sorted = Float64Array.from(latencies.values()).sort();
console.log(JSON.stringify({ cpuSeconds: (user + system) / 1e6, medianMs: sorted[jobs >> 1] }));
