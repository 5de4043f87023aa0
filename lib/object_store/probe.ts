/** Checks that a store enforces conditional writes. Some S3 servers ignore them and return 200. */
import type { Random } from "../random.ts";
import { isStoreError, type ObjectStore, StoreError } from "./object_store.ts";
import { retryingStore } from "./retrying_store.ts";

function unsupported(problem: string): StoreError {
  return new StoreError(
    "misconfigured",
    `the object store ${problem}, so it cannot fence a former leader; ` +
      "use a store that supports conditional writes, such as Amazon S3 or a current MinIO",
  );
}

async function probe(store: ObjectStore, key: string): Promise<void> {
  let writes = 0;
  /** Returns null after a conflict. Each write has new content, because an ETag is a hash of it. */
  const write = async (version: string | null): Promise<string | null> => {
    try {
      return await store.put(key, Uint8Array.of(writes++), { condition: { version } });
    } catch (error) {
      if (isStoreError(error, "conflict")) return null;
      throw error;
    }
  };
  /** A write that is retried after a lost response conflicts with its first attempt. */
  const versionIfWritten = async (): Promise<string | null> => {
    const stored = await store.get(key);
    return stored?.bytes[0] === writes - 1 ? stored.version : null;
  };
  const first = await write(null) ?? await versionIfWritten();
  if (first === null) throw unsupported("rejects If-None-Match for an object that does not exist");
  if (await write(null) !== null) throw unsupported("ignores If-None-Match on writes");
  if ((await write(first) ?? await versionIfWritten()) === null) {
    throw unsupported("rejects If-Match with the current version");
  }
  if (await write(first) !== null) throw unsupported("ignores If-Match on writes");
}

/**
 * Throws "misconfigured" if the store ignores a condition, or the error of a failed request. It
 * writes one object under `probe/`, and deletes it.
 * @param sleep If set, each request is retried, because a store may limit the write rate of a key.
 */
export async function probeConditionalWrites(
  target: ObjectStore,
  random: Random,
  sleep?: (ms: number) => Promise<void>,
): Promise<void> {
  const store = sleep === undefined ? target : retryingStore(target, sleep);
  const key = `probe/${random.bytes(16).toHex()}`;
  // A failed write may have taken effect, so the object is deleted in every case.
  const [probed] = await Promise.allSettled([probe(store, key)]);
  const [deleted] = await Promise.allSettled([store.delete([key])]);
  if (probed.status === "rejected") throw probed.reason;
  if (deleted.status === "rejected") throw deleted.reason;
}
