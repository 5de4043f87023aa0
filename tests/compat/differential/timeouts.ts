/** Recognizes the failures that a busy machine can cause. Only these get another attempt. */
import { ConnectionError, ReadTimeoutError } from "../../../peers/connection.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import type { Difference } from "./report.ts";

/** The placeholder in a transcript for a request that timed out in the client. */
const NO_RESPONSE = "(no response)";

/**
 * The labels of the test cases whose requests must arrive before a short timeout in the broker
 * expires, by suite. If the client is delayed, another response is correct.
 */
const TIMED_CASES: Readonly<Record<string, RegExp>> = {
  authentication: /(after|before) expiration|twice immediately|SCRAM again$|session by SCRAM/,
  groupTimeouts: /./,
  shareDelivery: / (lock expiry|renewed lock): /,
  shareGroups: / session timeout: /,
  streamsGroups: / streams (timeouts|initial delay): /,
  throttling: /^(connections?|CreateTopics|CreatePartitions|DeleteTopics) |level 6$/,
  transactions: /^\S+ \S+ timeouts: /,
};

/** A request that timed out can also change the responses to later requests. */
export function isCausedByTimeout(suite: string, differences: readonly Difference[]): boolean {
  return differences.some(isRequestTimeout) ||
    differences.every(({ label }) => TIMED_CASES[suite]?.test(label));
}

function isRequestTimeout({ path, kafka, ours }: Difference): boolean {
  const timeout = /errorCode$/i.test(path) ? ErrorCode.REQUEST_TIMED_OUT : NO_RESPONSE;
  return kafka === timeout || ours === timeout;
}

/** A scenario's error has the failure as its cause. */
export function isTimeoutError(error: unknown): boolean {
  if (error instanceof ReadTimeoutError) return true;
  if (error instanceof ConnectionError) return error.message.includes("timed out");
  return error instanceof Error && isTimeoutError(error.cause);
}
