/** The faults of a pipeline. Everything is running again when a fault returns. */
import type { Random } from "../../../lib/random.ts";
import { sleep } from "../../support/sleep.ts";
import { between } from "../node_faults.ts";
import type { ConnectorName, Pipeline } from "./pipeline.ts";
import type { SourceWrites } from "./source_writes.ts";

export interface FaultContext {
  readonly pipeline: Pipeline;
  readonly writes: SourceWrites;
  readonly random: Random;
  /** Resolves once a new write has reached the sink's database. */
  readonly progress: () => Promise<void>;
}

type Fault = (context: FaultContext, name: ConnectorName) => Promise<void>;

const OUTAGE_MS_MAX = 2_000;
/** The range of a pause's duration. It can exceed the broker session timeout. */
const PAUSE_MS = [1_000, 15_000] as const;

/** A worker exits when its task moves or fails, so it may no longer exist. */
function signalWorker(pid: number, signal: Deno.Signal): void {
  try {
    Deno.kill(pid, signal);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

async function whileWorkerPaused(pid: number, action: () => Promise<unknown>): Promise<void> {
  signalWorker(pid, "SIGSTOP");
  try {
    await action();
  } finally {
    signalWorker(pid, "SIGCONT");
  }
}

async function whileNodePaused(pipeline: Pipeline, id: number, action: () => Promise<unknown>) {
  pipeline.available.delete(id);
  pipeline.cluster.signal(id, "SIGSTOP");
  await action();
  pipeline.cluster.signal(id, "SIGCONT");
  pipeline.available.add(id);
}

export function killWorker(pipeline: Pipeline, id: number, name: ConnectorName): void {
  signalWorker(pipeline.workerOn(id, name), "SIGKILL");
}

/** The server kills its other processes and recovers, but keeps its start time. */
async function killBackend({ databases }: Pipeline, name: ConnectorName): Promise<void> {
  const server = databases[name];
  await using connection = await server.connect();
  const { rows: [{ pid }] } = await connection.query("SELECT pg_backend_pid() AS pid");
  Deno.kill(Number(pid), "SIGKILL");
  await server.waitUntilReady();
}

/** Each fault is injected for the source and for the sink. */
export const FAULTS = {
  "kill a worker": async ({ pipeline }, name) =>
    killWorker(pipeline, await pipeline.ownerOf(name), name),
  "pause a worker": async ({ pipeline, random }, name) => {
    const pid = pipeline.workerOn(await pipeline.ownerOf(name), name);
    await whileWorkerPaused(pid, () => sleep(between(random, ...PAUSE_MS)));
  },
  "kill a node": async ({ pipeline, progress }, name) => {
    const id = await pipeline.ownerOf(name);
    pipeline.available.delete(id);
    await pipeline.cluster.kill(id);
    await progress();
    await pipeline.cluster.start(id);
    pipeline.available.add(id);
  },
  "restart a node": async ({ pipeline }, name) => {
    const id = await pipeline.ownerOf(name);
    await pipeline.cluster.stop(id);
    await pipeline.cluster.start(id);
  },
  "pause a node": async ({ pipeline, random }, name) => {
    const id = await pipeline.ownerOf(name);
    await whileNodePaused(pipeline, id, () => sleep(between(random, ...PAUSE_MS)));
  },
  // The node cannot stop its worker, which must detect the hang and release its slot or locks.
  "hang a node": async ({ pipeline, progress }, name) =>
    await whileNodePaused(pipeline, await pipeline.ownerOf(name), progress),
  // The old task resumes as a zombie, after its successor has written newer rows.
  "pause a node and its worker": async ({ pipeline, progress }, name) => {
    const id = await pipeline.ownerOf(name);
    await whileWorkerPaused(
      pipeline.workerOn(id, name),
      () => whileNodePaused(pipeline, id, progress),
    );
  },
  "kill all nodes": async ({ pipeline: { cluster } }) => {
    await cluster.kill(...cluster.ids);
    await cluster.start(...cluster.ids);
  },
  "crash PostgreSQL": async ({ pipeline, random }, name) => {
    await pipeline.databases[name].crash();
    await sleep(between(random, 0, OUTAGE_MS_MAX));
    await pipeline.databases[name].restart();
  },
  "kill a PostgreSQL backend": ({ pipeline }, name) => killBackend(pipeline, name),
  "restart PostgreSQL": async ({ pipeline }, name) => {
    await pipeline.databases[name].stop();
    await pipeline.databases[name].restart();
  },
  "pause a connector": async ({ pipeline, random }, name) => {
    await pipeline.call("PUT", name, "pause");
    await sleep(between(random, 0, OUTAGE_MS_MAX));
    await pipeline.call("PUT", name, "resume");
  },
  "stop a connector and add a column": async ({ pipeline, writes }, name) => {
    await pipeline.call("PUT", name, "stop");
    await writes.addColumn();
    await pipeline.call("PUT", name, "resume");
  },
  "restart a connector": ({ pipeline }, name) =>
    pipeline.call("POST", name, "restart?includeTasks=true"),
  "reconfigure a connector": ({ pipeline, random }, name) =>
    pipeline.configure(
      name,
      name === "source" ? { "status.update.interval.ms": String(between(random, 100, 2_000)) } : {
        "tasks.max": String(between(random, 1, 4)),
        "consumer.override.max.poll.records": String(between(random, 20, 500)),
      },
    ),
  "add a column": ({ writes }) => writes.addColumn(),
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;
