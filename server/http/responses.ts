/** Answers that a node gives by itself, before or in place of what is served. */
import type { ErrorName } from "../../protocol/errors.ts";

export function textResponse(status: number, text: string): Response {
  return new Response(`${text}\n`, {
    status,
    headers: { "content-type": "text/plain; charset=utf-8" },
  });
}

/** Kafka's names for what the node itself refuses. */
const NAMES: Readonly<Record<number, ErrorName>> = {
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
 * The refusal of a request, before anybody knows whose it is: `error_code` and `message` are for clients of the
 * registry and the proxy, `error` is as in the console's API.
 */
export function refusal(status: number, message: string, headers: HeadersInit = {}): Response {
  const error = { name: NAMES[status] ?? "INVALID_REQUEST", message };
  const response = Response.json({ error_code: status, message, error }, { status });
  for (const [name, value] of new Headers(headers)) response.headers.append(name, value);
  return response;
}
