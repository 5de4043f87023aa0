/** Maps REST API errors to gRPC errors. */
import { Code, ConnectError } from "@connectrpc/connect";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { toConsoleError } from "../http/console_error.ts";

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

/** The metadata key that carries the Kafka error name. */
const ERROR_NAME_KEY = "kafka-error";

export function connectError(error: unknown, logger: LogOutput): ConnectError {
  if (error instanceof ConnectError) return error;
  const problem = toConsoleError(error);
  if (problem !== null) {
    const { status, message, errorName } = problem;
    return new ConnectError(message, CODES[status] ?? Code.Unknown, {
      [ERROR_NAME_KEY]: errorName,
    });
  }
  logger.error("gRPC call failed unexpectedly", {
    error: error instanceof Error ? error.stack : String(error),
  });
  return new ConnectError("Internal error. See the node's log for details.", Code.Internal);
}
