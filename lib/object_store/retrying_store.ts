/** Repeats the requests of a command that fail temporarily, so that one 503 does not end a long run. */
import { backoffMs } from "../async/backoff.ts";
import type { Random } from "../random.ts";
import { isStoreError, type ObjectStore } from "./object_store.ts";

const ATTEMPTS_MAX = 5;
const FIRST_BACKOFF_MS = 200;

export async function retryRequest<T>(
  request: () => Promise<T>,
  sleep: (ms: number) => Promise<void>,
  random?: Random,
): Promise<T> {
  for (let attempt = 1;; attempt++) {
    try {
      return await request();
    } catch (error) {
      if (!isStoreError(error, "unavailable") || attempt === ATTEMPTS_MAX) throw error;
    }
    await sleep(backoffMs(attempt - 1, FIRST_BACKOFF_MS, Infinity, random));
  }
}

/** A conditional write that is repeated after a lost response reports a conflict with itself. */
export function retryingStore(
  store: ObjectStore,
  sleep: (ms: number) => Promise<void>,
): ObjectStore {
  const retry = <T>(request: () => Promise<T>) => retryRequest(request, sleep);
  return {
    put: (key, body, options) => retry(() => store.put(key, body, options)),
    get: (key) => retry(() => store.get(key)),
    readRange: (key, position, target) => retry(() => store.readRange(key, position, target)),
    list: (prefix, options) => retry(() => store.list(prefix, options)),
    delete: (keys) => retry(() => store.delete(keys)),
    close: () => store.close(),
  };
}
