/**
 * Slows down the producers of a log directory whose disk cannot keep up
 * (docs/adr/0025-writeback-and-backpressure.md).
 *
 * As with a quota, the records are appended first. Then the response is delayed and the connection
 * is not read until it is the producer's turn again, so a waiting producer holds no request in
 * memory, and nothing can be reordered.
 */
import { awaitWithTimeout, type Timer } from "../../lib/async/clock.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { ProduceRequest, ProduceResponse } from "../../protocol/messages/00_produce.ts";
import type { DirectoryWriteback } from "../../storage/writeback/directory_writeback.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import { CloseConnectionError } from "../network/connection.ts";
import type { PartitionRecords } from "./partition_records.ts";
import type { Eventual } from "../../lib/async/maybe_promise.ts";

/** A paused connection is not read, so this also limits how long a disconnect goes unnoticed. */
export const PAUSE_MS_MAX = 30_000;

/** The share of its timeout for which a response may be delayed. A later one would be retried. */
const TIMEOUT_SHARE_MAX = 1 / 2;

type Append = (
  requested: readonly PartitionRecords[],
  request: ProduceRequest,
  context: RequestContext,
) => Eventual<ProduceResponse | null>;

/** Calls `append`, and applies backpressure if the request writes to a congested directory. */
export function appendWithBackpressure(
  requested: readonly PartitionRecords[],
  request: ProduceRequest,
  context: RequestContext,
  append: Append,
): ReturnType<Append> {
  const { logs, clock } = context.services;
  const congested = new Map<DirectoryWriteback, number>();
  for (const { topic, index: partition, rejection, records } of requested) {
    const log = rejection === ErrorCode.NONE ? logs.get({ topic: topic!, partition }) : undefined;
    const writeback = log && logs.writebackOf(log);
    if (!writeback?.isCongested) continue;
    congested.set(writeback, (congested.get(writeback) ?? 0) + records.length);
  }
  if (congested.keys().some(({ isOverloaded }) => isOverloaded)) return refuse(congested, context);
  const response = append(requested, request, context);
  if (congested.size === 0) return response;
  const delay = awaitWithTimeout(
    clock,
    request.timeoutMs * TIMEOUT_SHARE_MAX,
    pause(congested, context),
  );
  return Promise.all([response, delay]).then(([result]) => result);
}

/**
 * Drops the request, and closes the connection when it is the client's turn. The client then sends
 * all unacknowledged requests again, in order. After an error response, the next pipelined request
 * could be appended before the retry.
 */
async function refuse(
  congested: ReadonlyMap<DirectoryWriteback, number>,
  context: RequestContext,
): Promise<never> {
  const closing = new CloseConnectionError("a log directory is too far behind to accept records");
  context.client.appending = Promise.resolve(closing);
  await pause(congested, context);
  throw closing;
}

/** Pauses the client until each directory has capacity for the given number of bytes. */
function pause(
  congested: ReadonlyMap<DirectoryWriteback, number>,
  { client, services: { clock } }: RequestContext,
): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const waits: Timer[] = [clock.schedule(PAUSE_MS_MAX, end)];
  let remaining = congested.size;
  function end(): void {
    for (const wait of waits) wait.cancel();
    if (client.pause?.ended === promise) client.pause = null;
    resolve();
  }
  for (const [writeback, bytes] of congested) {
    waits.push(writeback.waitForCapacity(bytes, () => {
      if (--remaining === 0) end();
    }));
  }
  client.pause = { ended: promise, end };
  return promise;
}
