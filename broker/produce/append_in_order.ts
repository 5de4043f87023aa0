/**
 * The one place where a Produce request waits before its append: for earlier requests of its
 * connection, schema lookups, transaction verification and the thread pool.
 */
import { ErrorCode } from "../../protocol/errors.ts";
import type { ProduceRequest } from "../../protocol/messages/00_produce.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import { holdingFrame, inWaitingSteps } from "../dispatch/incremental.ts";
import { CloseConnectionError } from "../network/connection.ts";
import { appendAll, appendPrepared, type PartitionAppend } from "./append_request.ts";
import { offloadBatches, prepareBatch } from "./offloading.ts";
import type { PartitionRecords, Verifications } from "./partition_records.ts";
import { needsVerification, NOTHING_VERIFIED, verifyTransactions } from "./verify_transactions.ts";

/**
 * Appends the records after those of the connection's earlier requests. Returns the results
 * synchronously if nothing had to wait. Throws `CloseConnectionError` if an acks=0 append fails.
 */
export function appendInOrder(
  requested: readonly PartitionRecords[],
  request: ProduceRequest,
  context: RequestContext,
): PartitionAppend[] | Promise<PartitionAppend[]> {
  const { client, services: { validatedTopics } } = context;
  const needsLookup = validatedTopics.needsLookup(requested);
  const mustWait = offloadBatches(requested, context) || needsLookup || client.appending !== null ||
    needsVerification(requested, context);
  const appends = mustWait
    ? verifyAndAppend(requested, needsLookup, request, context)
    : appendUnverified(requested, request, context);
  if (appends instanceof Promise) return keepOrder(appends, requested, request, context);
  return request.acks === 0 ? requireNoError(appends) : appends;
}

/** librdkafka sends one partition per request, which needs no pacing and so no generators. */
function appendUnverified(
  requested: readonly PartitionRecords[],
  request: ProduceRequest,
  context: RequestContext,
): PartitionAppend[] | Promise<PartitionAppend[]> {
  if (requested.length === 1 && requested[0].rejection === ErrorCode.NONE) {
    const prepared = prepareBatch(requested[0], context);
    if (!(prepared instanceof Promise)) {
      return [appendPrepared(requested[0], prepared, undefined, request, context)];
    }
  }
  return inWaitingSteps(context, appendAll(requested, NOTHING_VERIFIED, request, context));
}

/** With acks=0, closing the connection is the only way to report an error. */
function requireNoError(appends: PartitionAppend[]): PartitionAppend[] {
  const failed = appends.find(({ response }) => (response.errorCode ?? 0) !== ErrorCode.NONE);
  if (failed === undefined) return appends;
  const { topic, response } = failed;
  throw new CloseConnectionError(
    `Produce with acks=0 failed for ${topic}-${response.index} with error ${response.errorCode}`,
  );
}

async function verifyAndAppend(
  requested: readonly PartitionRecords[],
  needsLookup: boolean,
  request: ProduceRequest,
  context: RequestContext,
): Promise<PartitionAppend[]> {
  const previousAppend = context.client.appending;
  const accepted = requested.filter(({ rejection }) => rejection === ErrorCode.NONE);
  // Pipelined requests look up schemas concurrently, but append in order.
  const schemaCheck = needsLookup ? context.services.validatedTopics.verify(accepted) : null;
  if (schemaCheck !== null) await Promise.allSettled([schemaCheck]);
  const closing = await previousAppend;
  if (closing !== null) throw closing;
  let verifications: Verifications = schemaCheck === null ? NOTHING_VERIFIED : await schemaCheck;
  const valid = accepted.filter((each) => !verifications.has(each));
  if (needsVerification(valid, context)) {
    const verified = await verifyTransactions(valid, request, context);
    verifications = new Map([...verified, ...verifications]);
  }
  const { throttle } = context;
  const run = () => inWaitingSteps(context, appendAll(requested, verifications, request, context));
  return await (throttle === null ? run() : throttle.measure(run));
}

/** Keeps the records valid, and delays the connection's later appends, until `appending` settles. */
function keepOrder(
  appending: Promise<PartitionAppend[]>,
  requested: readonly PartitionRecords[],
  { acks }: ProduceRequest,
  { client, services: { batchPool } }: RequestContext,
): Promise<PartitionAppend[]> {
  const bytes = retainedBytes(requested);
  const { inputs } = batchPool;
  const buffer = inputs.hasSpace(client, bytes) ? inputs.lend(client, bytes) : null;
  if (buffer !== null) copyRecords(requested, buffer);
  const appended = acks === 0 ? appending.then(requireNoError) : appending;
  const finish = (closing: CloseConnectionError | null) => {
    for (const { task } of requested) task?.release();
    if (buffer !== null) inputs.release(client, buffer);
    // Once the connection is closing, none of its later requests may be appended.
    if (client.appending === done && closing === null) client.appending = null;
    return closing;
  };
  const done: Promise<CloseConnectionError | null> = appended.then(
    () => finish(null),
    (error) => finish(error instanceof CloseConnectionError ? error : null),
  );
  client.appending = done;
  // Without a copy, the records stay in the frame, and the connection is not read until the append.
  return buffer === null ? holdingFrame(client, appended, (appends) => appends) : appended;
}

function retainedBytes(requested: readonly PartitionRecords[]): number {
  let bytes = 0;
  for (const { records, rejection } of requested) {
    if (rejection === ErrorCode.NONE) bytes += records.length;
  }
  return bytes;
}

/** Moves the records out of the request frame, which is valid only until the handler returns. */
function copyRecords(requested: readonly PartitionRecords[], buffer: Uint8Array): void {
  let end = 0;
  for (const each of requested) {
    if (each.rejection !== ErrorCode.NONE) continue;
    buffer.set(each.records, end);
    each.records = buffer.subarray(end, end += each.records.length);
  }
}
