/** Runs a worker, adds delayed and immediate jobs, and prints how late they started. */
import { readFileSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

/** The package resolves only where the benchmark installs it, so a static import would fail the type check. */
const PACKAGE = "takhin/queue";
const { Queue } = await import(PACKAGE);

const JOBS = 1_000;
const INTERVAL_MS = 10;

const queue = new Queue("jobs", { bootstrapServers: process.argv[2] });
const lateness = { first: [], delayed: [], immediate: [] };
const add = (kind, delayMs) => queue.add({ kind, dueMs: Date.now() + delayMs }, { delayMs });

queue.work(({ data }) => lateness[data.kind].push(Date.now() - data.dueMs), { concurrency: 100 });
await add("first", 1);
while (lateness.first.length === 0) await sleep(INTERVAL_MS);
for (let i = 0; i < JOBS; i++) {
  const delayMs = 1_000 + (i * 7919) % 19_000;
  await Promise.all([add("delayed", delayMs), add("immediate", 0), sleep(INTERVAL_MS)]);
}
while (lateness.delayed.length < JOBS || lateness.immediate.length < JOBS) await sleep(INTERVAL_MS);
await queue.close();
// `maxRSS` would include the peak of the parent process.
const peakBytes = 1024 * /VmHWM:\s+(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))[1];
console.log(JSON.stringify({ ...lateness, peakBytes }));
