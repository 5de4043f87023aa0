/** Errors of the REST API as gRPC tells them. */
import { Code, ConnectError } from "@connectrpc/connect";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { problemOf } from "../http/problem.ts";

const CODES: Readonly<Record<number, Code>> = {
  400: Code.InvalidArgument,
  401: Code.Unauthenticated,
  403: Code.PermissionDenied,
  404: Code.NotFound,
  409: Code.FailedPrecondition,
  429: Code.ResourceExhausted,
  503: Code.Unavailable,
  504: Code.DeadlineExceeded,
};

/** Where Kafka's name of the error is among the metadata. */
const NAME = "kafka-error";

export function connectError(error: unknown, logger: LogOutput): ConnectError {
  if (error instanceof ConnectError) return error;
  const problem = problemOf(error);
  if (problem !== null) {
    const { status, message, errorName } = problem;
    return new ConnectError(message, CODES[status] ?? Code.Unknown, { [NAME]: errorName });
  }
  logger.error("a gRPC call failed unexpectedly", {
    error: error instanceof Error ? error.stack : String(error),
  });
  return new ConnectError("Something unexpected failed; the node's log says what.", Code.Internal);
}
