/** Runs generated jobs on worker processes, and checks that exactly the failing ones become dead letters. */
import { fileURLToPath } from "node:url";
import { shareOffsets } from "../../../client/admin/share_groups.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import type { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { Queue, type SetupOptions } from "../../../sdk/queue/mod.ts";
import { sendSignal, spawn } from "../../support/processes/spawn.ts";

const WORKER = fileURLToPath(new URL("queue_model_worker.ts", import.meta.url));
const FAILING = ["throw", "reject", "hang", "crash"] as const;
const HEALTHY = ["return", "return", "return", "flaky", "block"] as const;
const JOB_TIMEOUT_MS = 500;
const POLLING = { intervalMs: 100, timeoutMs: 300_000 };

export interface ModelJob {
  readonly id: number;
  readonly kind: typeof FAILING[number] | typeof HEALTHY[number];
  readonly ms: number;
}

export interface Model {
  readonly bootstrapServers: string;
  readonly topic: string;
  readonly setup: SetupOptions;
  readonly jobs: readonly ModelJob[];
  readonly workers: number;
  /** Called at evenly spaced points of the progress. */
  readonly faults: readonly (() => Promise<void>)[];
}

/** Each round has one job of each failing kind, at random positions among healthy ones. */
export function generateJobs(random: SeededRandom, rounds: number): ModelJob[] {
  const kinds: ModelJob["kind"][] = Array.from(
    { length: 30 * rounds },
    () => HEALTHY[random.below(HEALTHY.length)],
  );
  for (let round = 0; round < rounds; round++) {
    for (const kind of FAILING) kinds.splice(random.below(kinds.length), 0, kind);
  }
  return kinds.map((kind, id) => ({ id, kind, ms: random.below(kind === "crash" ? 2 : 5) * 25 }));
}

/** Restarts a worker process whenever it exits. */
function supervise(args: readonly string[]): AsyncDisposable {
  let child: Deno.ChildProcess;
  let isStopped = false;
  const stopped = (async () => {
    while (!isStopped) {
      child = spawn([Deno.execPath(), "run", "-A", WORKER, ...args], {
        stdout: "null",
        stderr: "inherit",
      });
      await child.status;
    }
  })();
  return {
    [Symbol.asyncDispose]() {
      isStopped = true;
      sendSignal(child, "SIGKILL");
      return stopped;
    },
  };
}

export async function runModel(
  { bootstrapServers, topic, setup, jobs, workers, faults }: Model,
): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const path = stack.adopt(await Deno.makeTempFile(), (each) => Deno.remove(each));
  const queue = stack.adopt(
    new Queue<ModelJob>(topic, { bootstrapServers }),
    (each) => each.close(),
  );
  const cluster = stack.use(new ClusterClient({ bootstrapServers }));
  await queue.setup(setup);
  await Promise.all(jobs.map((job) => queue.add(job, { key: String(job.id) })));
  for (let i = 0; i < workers; i++) {
    stack.use(supervise([bootstrapServers, topic, path, String(JOB_TIMEOUT_MS)]));
  }
  const succeeded = () => new Set(Deno.readTextFileSync(path).split("\n").slice(0, -1).map(Number));
  const failing = jobs.filter(({ kind }) => FAILING.some((each) => each === kind));
  for (const [i, fault] of faults.entries()) {
    const count = (jobs.length - failing.length) * (i + 1) / (faults.length + 1);
    await waitUntil(() => succeeded().size >= count, "progress", POLLING);
    await fault();
  }
  const isFinished = async () => {
    const offsets = await shareOffsets(cluster, topic);
    return offsets.length > 0 && offsets.every(({ lag }) => lag === 0);
  };
  await waitUntil(isFinished, "every job to finish", POLLING);
  const done = succeeded();
  assertEquals(jobs.filter(({ id }) => !done.has(id)), failing);
  const letters = await Array.fromAsync(queue.deadLetters());
  const payloads = new Map(letters.map(({ id, data }) => [id, data!]));
  assertEquals([...payloads.values()].sort((a, b) => a.id - b.id), failing);
  for (const { data, error } of letters) {
    if (data!.kind === "reject") assertEquals(error.message, `job ${data!.id} failed`);
  }
}
