/**
 * HTTP lets a GET request have a body (RFC 9110, 9.3.1), and some APIs ask for one. Deno receives it, but
 * shows none: it looks at the method first. So the object behind the request is told another method.
 */

/** Whether this is what Deno has behind a request that it serves. */
function isInner(value: unknown): value is object {
  return typeof value === "object" && value !== null &&
    "headerList" in (Object.getPrototypeOf(value) ?? {});
}

/** The request, with its body even if it is a GET. It must not have been read yet. */
export function withBody(request: Request): Request {
  if (request.method !== "GET") return request;
  const inside = request as unknown as Record<symbol, unknown>;
  const inner = Object.getOwnPropertySymbols(request).map((key) => inside[key]).find(isInner);
  if (inner !== undefined) Object.defineProperty(inner, "method", { value: "POST" });
  return request;
}
