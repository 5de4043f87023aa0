/** Entry point of the workers that `WorkerIo` starts. Operations run concurrently. */
import { serveParent } from "../../lib/async/calls.ts";
import { sleep, systemClock as clock } from "../../lib/async/clock.ts";
import { systemFiles as files } from "../../lib/fs/files.ts";
import type { RequestObserver, StoreLocation } from "../../lib/object_store/object_store.ts";
import { openStore } from "../../lib/object_store/open_store.ts";
import { guardOpIds } from "../../lib/os/op_id_guard.ts";
import { lowerThreadPriority } from "../../lib/os/thread_priority.ts";
import { systemRandom as random } from "../../lib/random.ts";
import { DirectIo } from "./direct_io.ts";
import { STORE_ERRORS, type StoreCalls } from "./worker_io.ts";

let opening: Promise<DirectIo> | null = null;

async function open(location: StoreLocation): Promise<DirectIo> {
  try {
    const store = await openStore(location, (...request) => parent.notify("observe", ...request));
    return new DirectIo({ store, files, clock, random, probeBackoff: (ms) => sleep(clock, ms) });
  } catch (error) {
    opening = null;
    throw error;
  }
}

const run: StoreCalls["run"] = async (location, operation, args) => {
  const io = await (opening ??= open(location));
  return await Reflect.apply(io[operation], io, args);
};

guardOpIds();
if (globalThis.name === "remote-upload") lowerThreadPriority();

const parent = serveParent<{ observe: RequestObserver }>({ run }, STORE_ERRORS);
