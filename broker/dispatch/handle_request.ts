/** A request's way through its handler, wherever it came from; a failure becomes the API's own answer. */
import { atOnce, type Steps } from "../../lib/async/pacer.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { Draft, Message } from "../../protocol/schema/schema.ts";
import type { ApiHandler, Failure, RequestContext } from "./api_handler.ts";
import { CloseConnectionError } from "../network/connection.ts";
import type { RequestThrottle } from "../quotas/request_throttle.ts";

/** Whether it failed because this node is not the active controller, or ceased to be. */
export function isNotController(error: unknown): boolean {
  return error instanceof KafkaError && error.code === ErrorCode.NOT_CONTROLLER;
}

/** The answer to a request that failed as a whole. */
export function failed(...args: Parameters<typeof failedInSteps>): Draft<Message> {
  return atOnce(failedInSteps(...args));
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

/** Holds a request against the quotas of its client. Returns the answer with what came of it. */
export function throttled(
  handler: ApiHandler,
  throttle: RequestThrottle,
  answer: Draft<Message> | null,
): Draft<Message> | null {
  const here = handler.throttleMs?.(throttle, answer) ?? throttle.request();
  // The controller may have answered, and counts changes of metadata itself.
  const { throttleTimeMs: there = 0 } = (answer ?? {}) as { throttleTimeMs?: number };
  const throttleTimeMs = Math.max(here, there);
  if (throttleTimeMs === 0) return answer;
  throttle.mute(throttleTimeMs);
  // An answer that has no such field is sent without it.
  return answer === null ? null : { ...answer, throttleTimeMs };
}
