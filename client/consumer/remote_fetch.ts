/**
 * Waits for records that only the object store has (KIP-405). While the leader downloads them, or
 * cannot reach the store, it responds without records and without an error.
 */
import { sleep } from "../../lib/async/clock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { ClusterClient } from "../cluster.ts";
import type { FetchedBatches, FetchOptions, FetchPosition } from "./fetch.ts";
import { EARLIEST_LOCAL, listOffset } from "./reader.ts";
import { fetchStored } from "./transactions.ts";

/** How long a bulk read, such as a search or an export, waits for one remote chunk. */
export const BULK_WAIT_MS_MAX = 60_000;
/** How long a read waits if an HTTP request is waiting for it. */
export const INTERACTIVE_WAIT_MS_MAX = 10_000;

/** The leader holds each fetch for `remote.fetch.max.wait.ms`, but that can be very short. */
const BACKOFF_MS = 100;

export interface RemoteFetchOptions extends FetchOptions {
  readonly remoteWaitMs: number;
  /** Called before each fetch. It may throw. */
  readonly beforeFetch?: () => Promise<void>;
}

/**
 * Like `fetchStored` for one partition, with retries. The result is empty only if the partition has
 * no readable record at or after the offset. Throws KAFKA_STORAGE_ERROR if remote records do not
 * arrive within `remoteWaitMs`.
 */
export async function fetchFromEitherTier(
  client: ClusterClient,
  { topic, partition, offset }: FetchPosition,
  options: RemoteFetchOptions,
): Promise<FetchedBatches> {
  const { clock } = client;
  const deadlineMs = clock.monotonic() + options.remoteWaitMs;
  for (;;) {
    const fetched = await client.withRetries(async () => {
      await options.beforeFetch?.();
      const response = await fetchStored(client, topic, new Map([[partition, offset]]), options);
      const batches = response.get(partition);
      if (batches !== undefined) return batches;
      throw new KafkaError("OFFSET_NOT_AVAILABLE", `the response omits ${topic}-${partition}`);
    });
    const end = options.isolation === "committed"
      ? fetched.lastStableOffset
      : fetched.highWatermark;
    // A read-only cluster reports no end offset while it reads the manifest.
    if (fetched.bytes.length > 0 || (end >= 0 && offset >= end)) return fetched;
    // A local log can end with a gap, for example after a repair.
    if (offset >= await listOffset(client, topic, partition, EARLIEST_LOCAL)) return fetched;
    if (clock.monotonic() >= deadlineMs) {
      throw new KafkaError(
        "KAFKA_STORAGE_ERROR",
        `offset ${offset} of ${topic}-${partition} is in the object store, and its leader did ` +
          `not read it within ${
            options.remoteWaitMs / 1000
          } s; check the leader's /health and retry`,
      );
    }
    await sleep(clock, BACKOFF_MS);
  }
}
