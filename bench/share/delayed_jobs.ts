/** Measures how pending delayed jobs affect the punctuality and the memory of a `takhin/queue` worker. */
import { joinPath } from "../../lib/fs/files.ts";
import { Queue } from "../../sdk/queue/mod.ts";
import { mustRun } from "../../tests/support/processes/run.ts";
import { ProgramError, PROJECT } from "../../tests/support/processes/spawn.ts";
import { Broker } from "../brokers/broker.ts";
import { takhin } from "../brokers/takhin.ts";
import { installPackage } from "../npm_package.ts";
import { MIB } from "../parts/part.ts";
import { atMost, Results, TAKHIN } from "../results.ts";

const PENDING = [100_000, 1_000_000];
const CONCURRENT_ADDS = 5_000;
const HOUR_MS = 3_600_000;
const HOURS_PER_YEAR = 8_760;

const DESCRIPTION =
  "Jobs of 100 B are pending, with delays from an hour to a year. A new Node.js process runs a worker, and adds " +
  "1,000 jobs with delays from 1 to 20 s and 1,000 immediate ones. Lateness counts from the call of `add()` " +
  "plus the delay to the start of the handler.";

async function fill(queue: Queue, count: number): Promise<void> {
  const add = () =>
    queue.add("x".repeat(98), { delayMs: HOUR_MS * HOURS_PER_YEAR ** Math.random() });
  for (let left = count - (await queue.counts()).delayed!; left > 0; left -= CONCURRENT_ADDS) {
    await Promise.all(Array.from({ length: Math.min(left, CONCURRENT_ADDS) }, add));
  }
}

/** Returns the worker's peak memory. */
async function measure(results: Results, command: string[], pending: number): Promise<number> {
  const output = JSON.parse(new TextDecoder().decode(await mustRun(command)));
  const load = `${pending.toLocaleString("en-US")} pending`;
  for (const [kind, limitMs] of [["delayed", 2_000], ["immediate", 500]] as const) {
    const sorted = Float64Array.from(output[kind]).sort();
    if (sorted[0] < 0) throw new ProgramError(`A job started ${-sorted[0]} ms early`);
    const name = `${load}: lateness of ${kind} jobs, p99`;
    const p99 = sorted[Math.floor(sorted.length * 0.99)];
    results.record({ name, unit: "ms", digits: 0, target: atMost(limitMs) }, TAKHIN, p99);
  }
  const memory = { name: `${load}: peak memory`, unit: "MiB", digits: 0 };
  results.record(memory, TAKHIN, output.peakBytes / MIB);
  return output.peakBytes;
}

export async function delayedJobResults(
  rounds: number,
  directory: string,
  { scale }: { readonly scale: number },
): Promise<Results> {
  await installPackage(joinPath(directory, "package"));
  const program = joinPath(directory, "package/worker.mjs");
  await Deno.copyFile(joinPath(PROJECT, "bench/share/delayed_worker.js"), program);
  await using stack = new AsyncDisposableStack();
  const broker = await Broker.start(takhin(TAKHIN, PROJECT, () => ({})), directory);
  stack.defer(() => broker.stop());
  const queue = new Queue("jobs", { bootstrapServers: broker.address, timeoutMs: 60_000 });
  stack.defer(() => queue.close());
  await queue.setup();
  const results = new Results("Delayed jobs", DESCRIPTION);
  const peaks: number[] = [];
  for (const pending of PENDING.map((count) => Math.ceil(count * scale))) {
    await fill(queue, pending);
    for (let round = 0; round < rounds; round++) {
      peaks.push(await measure(results, ["node", program, broker.address], pending));
    }
  }
  const growth = { name: "memory growth", unit: "x", digits: 2, target: atMost(1.2) };
  for (let i = 0; i < rounds; i++) results.record(growth, TAKHIN, peaks[rounds + i] / peaks[i]);
  return results;
}
