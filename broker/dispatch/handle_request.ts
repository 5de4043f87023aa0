/** Error handling and throttling, shared by network, forwarded and local requests. */
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { Draft, Message } from "../../protocol/schema/schema.ts";
import type { ApiHandler, Failure, RequestContext } from "./api_handler.ts";
import { CloseConnectionError } from "../network/connection.ts";
import type { RequestThrottle } from "../quotas/request_throttle.ts";

/** Whether the error means that this node is not, or is no longer, the active controller. */
export function isNotController(error: unknown): boolean {
  return error instanceof KafkaError && error.code === ErrorCode.NOT_CONTROLLER;
}

/** Returns the response for a request-level error. */
export function failed(...args: Parameters<typeof failedInSteps>): Draft<Message> {
  return runToCompletion(failedInSteps(...args));
}

/** Like `failed`, for a request that may be large. */
export function* failedInSteps(
  handler: ApiHandler,
  error: unknown,
  request: Parameters<ApiHandler["handle"]>[0],
  context: RequestContext,
): Steps<Draft<Message>> {
  if (error instanceof CloseConnectionError) throw error;
  if (!(error instanceof KafkaError)) {
    context.services.logger.error("request failed unexpectedly", {
      api: handler.api.name,
      version: context.version,
      error: error instanceof Error ? error.stack : String(error),
    });
  }
  const failure: Failure = {
    code: codeOf(error),
    message: error instanceof KafkaError ? error.detail : null,
  };
  if (handler.failedInSteps === undefined) return handler.failed(failure, request, context);
  return yield* handler.failedInSteps(failure, request, context);
}

/**
 * Records a request against the client's quotas, and returns the response with its throttle time.
 */
export function throttled(
  handler: ApiHandler,
  throttle: RequestThrottle,
  response: Draft<Message> | null,
): Draft<Message> | null {
  const localMs = handler.throttleMs?.(throttle, response) ?? throttle.recordRequest();
  // A forwarded response carries the controller's throttle time for the mutation quota.
  const { throttleTimeMs: controllerMs = 0 } = (response ?? {}) as { throttleTimeMs?: number };
  const throttleTimeMs = Math.max(localMs, controllerMs);
  if (throttleTimeMs === 0) return response;
  throttle.mute(throttleTimeMs);
  // The encoder drops the field if the response type lacks it.
  return response === null ? null : { ...response, throttleTimeMs };
}
