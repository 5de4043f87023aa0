/**
 * HTTP allows a body on a GET request (RFC 9110, 9.3.1), and some APIs require one. Deno receives
 * the body but hides it because of the method, so this overrides the method on Deno's internal
 * request object.
 */

/** Whether `value` is Deno's internal object for an incoming request. */
function isInner(value: unknown): value is object {
  return typeof value === "object" && value !== null &&
    "headerList" in (Object.getPrototypeOf(value) ?? {});
}

/** Makes the body of a request readable, even for GET. Call this before reading the body. */
export function withBody(request: Request): Request {
  if (request.method !== "GET") return request;
  const internals = request as unknown as Record<symbol, unknown>;
  const inner = Object.getOwnPropertySymbols(request).map((key) => internals[key]).find(isInner);
  if (inner !== undefined) Object.defineProperty(inner, "method", { value: "POST" });
  return request;
}
