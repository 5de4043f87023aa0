/** The delayed jobs that `record.ts` leaves pending on a release, and `delayed_jobs_test.ts` delivers. */
import { systemClock } from "../../../../lib/async/clock.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { replace } from "../../../../lib/testing/patches.ts";
import { waitUntil } from "../../../../lib/testing/wait.ts";
import { Forwarder } from "../../../../sdk/queue/delayed/forwarder.ts";
import { holdMs, LEVELS } from "../../../../protocol/delayed_jobs.ts";
import { type Job, Queue } from "../../../../sdk/queue/mod.ts";
import { startBroker } from "../../../../server/start_broker.ts";
import { POLL } from "../../../support/connect/connect_api.ts";
import { FAST_START } from "../../../support/connect/connect_node.ts";
import { TemporaryDirectory } from "../../../support/temporary_directory.ts";
import { packFiles, type RecordedFiles } from "../recorded_files.ts";

export const YEAR_MS = 365 * 86_400_000;

/** The data is the job's delay in milliseconds. */
export type DelayedJob = Pick<Job<number>, "id" | "key" | "headers" | "data">;

/** The content of `expected.json`. The jobs are sorted by delay. */
export interface PendingJobs {
  readonly addedMs: number;
  readonly jobs: readonly DelayedJob[];
}

/** Only the broker's clock decides when a job is due. It starts at `startMs`, so the date of the test is irrelevant. */
export async function withQueue<T>(
  directory: TemporaryDirectory,
  startMs: number,
  use: (queue: Queue<number>) => Promise<T>,
): Promise<T> {
  const shiftMs = startMs - Date.now();
  await using broker = await startBroker({
    clock: { ...systemClock, now: () => Date.now() + shiftMs },
    config: {
      ...FAST_START,
      "listeners": "PLAINTEXT://127.0.0.1:0",
      "log.dirs": directory.join("data"),
      "offsets.retention.minutes": `${2 ** 31 - 1}`,
      "group.share.assignment.interval.ms": "0",
      "share.coordinator.state.topic.num.partitions": "1",
    },
  });
  const queue = new Queue<number>("jobs", { bootstrapServers: broker.bootstrapServers });
  try {
    return await use(queue);
  } finally {
    await queue.close();
  }
}

/** Runs a worker until at most `remaining` jobs are delayed, and returns its deliveries, sorted by delay. */
export async function workUntil(queue: Queue<number>, remaining: number): Promise<DelayedJob[]> {
  const jobs: DelayedJob[] = [];
  const errors: string[] = [];
  const worker = queue.work(({ id, key, headers, data }) => {
    jobs.push({ id, key, headers: { ...headers }, data });
  }, { concurrency: LEVELS, onError: ({ message }) => errors.push(message) });
  await waitUntil(async () => (await queue.counts()).delayed! <= remaining, "the due jobs", POLL);
  await waitUntil(async () => (await queue.counts()).unfinished === 0, "an empty queue", POLL);
  await worker.stop();
  assertEquals(errors, []);
  return jobs.sort((a, b) => a.data - b.data);
}

/** Leaves a `delayMs` job and a `runAt` job in every level, behind a job that has already run. */
async function addJobs(queue: Queue<number>): Promise<PendingJobs> {
  // As after a worker's crash, only the forwarders' offsets keep the first job from running again.
  using patches = new DisposableStack();
  patches.defer(replace(Forwarder.prototype, "purge", { value: () => Promise.resolve() }));
  await queue.setup();
  await queue.add(700, { delayMs: 700 });
  assertEquals((await workUntil(queue, 0)).length, 1);
  const addedMs = Date.now();
  const jobs: DelayedJob[] = [];
  const delays = Array.from({ length: LEVELS }, (_, level) => 1.5 * holdMs(level));
  for (const delayMs of [...delays, YEAR_MS]) {
    for (const data of [delayMs, delayMs + 1]) {
      const fields = { key: `key ${data}`, headers: { trace: `trace ${data}` } };
      const due = data === delayMs ? { delayMs } : { runAt: Date.now() + data };
      const { id } = await queue.add(data, { ...fields, ...due });
      jobs.push({ id, ...fields, data });
    }
  }
  return { addedMs, jobs };
}

export async function recordDelayedJobs(): Promise<RecordedFiles> {
  await using directory = await TemporaryDirectory.create();
  const pending = await withQueue(directory, Date.now(), addJobs);
  await Deno.writeTextFile(directory.join("expected.json"), JSON.stringify(pending));
  return packFiles(directory);
}
