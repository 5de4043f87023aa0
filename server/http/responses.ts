/** Responses that the node generates itself, without an HTTP service. */
import type { ErrorName } from "../../protocol/errors.ts";

export function textResponse(status: number, text: string): Response {
  return new Response(`${text}\n`, {
    status,
    headers: { "content-type": "text/plain; charset=utf-8" },
  });
}

/** The Kafka error name for each HTTP status. */
const ERROR_NAMES: Readonly<Record<number, ErrorName>> = {
  401: "SASL_AUTHENTICATION_FAILED",
  403: "CLUSTER_AUTHORIZATION_FAILED",
  404: "RESOURCE_NOT_FOUND",
  413: "MESSAGE_TOO_LARGE",
  421: "BROKER_NOT_AVAILABLE",
  429: "THROTTLING_QUOTA_EXCEEDED",
  500: "UNKNOWN_SERVER_ERROR",
  503: "BROKER_NOT_AVAILABLE",
};

/**
 * Builds an error response that suits every service, because the target may not be known yet.
 * Clients of the schema registry and the REST proxy read `error_code` and `message`, and clients of
 * the admin API read `error`.
 */
export function errorResponse(
  status: number,
  message: string,
  headers: HeadersInit = {},
): Response {
  const error = { name: ERROR_NAMES[status] ?? "INVALID_REQUEST", message };
  const response = Response.json({ error_code: status, message, error }, { status });
  for (const [name, value] of new Headers(headers)) response.headers.append(name, value);
  return response;
}
