/** Entry point of the workers that `WorkerIo` starts. Operations run concurrently. */
import { sleep, systemClock as clock } from "../../lib/async/clock.ts";
import { systemFiles as files } from "../../lib/fs/files.ts";
import {
  type RequestObserver,
  StoreError,
  type StoreLocation,
} from "../../lib/object_store/object_store.ts";
import { openStore } from "../../lib/object_store/open_store.ts";
import { lowerThreadPriority } from "../../lib/os/thread_priority.ts";
import { systemRandom as random } from "../../lib/random.ts";
import { DirectIo } from "./direct_io.ts";
import type { WorkerRequest, WorkerResponse } from "./worker_io.ts";

const scope = globalThis as unknown as {
  readonly name: string;
  onmessage: (event: MessageEvent<WorkerRequest>) => void;
  postMessage(response: WorkerResponse): void;
};

const requests: Parameters<RequestObserver>[] = [];
let opening: Promise<DirectIo> | null = null;

async function open(location: StoreLocation): Promise<DirectIo> {
  try {
    const store = await openStore(location, (...request) => void requests.push(request));
    return new DirectIo({ store, files, clock, random, probeBackoff: (ms) => sleep(clock, ms) });
  } catch (error) {
    opening = null;
    throw error;
  }
}

async function run({ location, operation, args }: WorkerRequest): Promise<Partial<WorkerResponse>> {
  try {
    const io = await (opening ??= open(location));
    return { result: await Reflect.apply(io[operation], io, args) };
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    return { error: { message, failure: error instanceof StoreError ? error.failure : null } };
  }
}

if (scope.name === "remote-upload") lowerThreadPriority();

scope.onmessage = async ({ data }) => {
  const outcome = await run(data);
  scope.postMessage({ ...outcome, id: data.id, requests: requests.splice(0) });
};
