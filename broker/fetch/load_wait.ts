/**
 * Delays a consumer's response for records that are being loaded from disk. As in Kafka, this is
 * independent of `fetch.max.wait.ms`, which applies only to records that do not exist yet.
 */
import { ErrorCode } from "../../protocol/errors.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import type { FetchParams, FetchReads } from "./read_partitions.ts";
import type { IdlePartitions } from "./cursors.ts";

/**
 * How long after its start a load may delay a response that has other results. Its partition gets
 * its records in a later response, so a hung disk does not starve the client's other partitions.
 */
export const LOAD_GRACE_MS = 100;

/** How long loads may delay a response that would be empty. Clients time out after 30 s. */
export const LOAD_WAIT_MS_MAX = 10_000;

/** Returns the reads to respond with. `readAgain` repeats the read of all partitions. */
export async function waitForLoads(
  first: FetchReads,
  readAgain: () => FetchReads | Promise<FetchReads>,
  idle: IdlePartitions | null,
  params: FetchParams,
  { services: { waitingFetches, clock }, client }: RequestContext,
): Promise<FetchReads> {
  const endMs = clock.monotonic() + LOAD_WAIT_MS_MAX;
  let reads = first;
  while (reads.budget.loads.length > 0 && reads.bytes === 0 && !reads.urgent) {
    const maxWaitMs = endMs - clock.monotonic();
    if (maxWaitMs <= 0 || waitingFetches.isEnding(client) || idle?.isSuperseded) {
      return failLoading(reads);
    }
    const wait = waitingFetches.start({ ...params, maxWaitMs, minBytes: 1 }, idle, client);
    wait.watch(reads);
    await Promise.race([wait, ...reads.budget.loads].map(({ completed }) => completed));
    wait.complete();
    reads = await readAgain();
  }
  const nowMs = clock.monotonic();
  const recent = reads.budget.loads.filter(({ startedMs }) => startedMs + LOAD_GRACE_MS > nowMs);
  if (recent.length === 0) return reads;
  const maxWaitMs = recent[0].startedMs + LOAD_GRACE_MS - nowMs;
  const wait = waitingFetches.start({ ...params, maxWaitMs }, null, client);
  await Promise.race([wait.completed, Promise.all(recent.map(({ completed }) => completed))]);
  wait.complete();
  return await readAgain();
}

/**
 * Gives the partitions that are still loading a retriable error, because a client may take an empty
 * response for the end of the records.
 */
function failLoading(result: FetchReads): FetchReads {
  const logs = new Set(result.budget.loads.map(({ log }) => log));
  const reads = result.reads.map((read) =>
    read.source !== null && logs.has(read.source.log)
      ? { ...read, errorCode: ErrorCode.KAFKA_STORAGE_ERROR, info: null, source: null }
      : read
  );
  return { ...result, reads };
}
