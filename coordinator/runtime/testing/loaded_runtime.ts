/** A test fixture: a runtime with a `RegisterShard` on an in-memory log. */
import { PartitionRuntime } from "../partition_runtime.ts";
import { MemoryLog } from "./memory_log.ts";
import { type Entry, RegisterShard, TestEnvironment } from "./register_shard.ts";

export type Runtime = PartitionRuntime<Entry, RegisterShard>;

export interface Loading {
  readonly environment: TestEnvironment;
  readonly log: MemoryLog;
  readonly runtime: Runtime;
  readonly shard: RegisterShard;
  readonly failed: Runtime[];
  readonly loaded: Promise<void>;
}

/** Creates a runtime and starts loading it from the log. */
export function load(log = new MemoryLog(), environment = new TestEnvironment()): Loading {
  const failed: Runtime[] = [];
  const runtime = new PartitionRuntime(3, log, environment, (which) => failed.push(which));
  const loaded = runtime.load();
  return { environment, log, runtime, shard: environment.shards.at(-1)!, failed, loaded };
}

export async function loaded(log?: MemoryLog): Promise<Loading> {
  const loading = load(log);
  await loading.environment.settle();
  await loading.loaded;
  return loading;
}

/** Exposes a promise's value or error name as soon as it settles. */
export function watched<T>(promise: Promise<T>) {
  const state = { value: undefined as T | undefined, error: undefined as string | undefined };
  promise.then((value) => state.value = value, (error) => state.error = error.errorName);
  return state;
}
