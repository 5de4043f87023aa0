/**
 * Rejects cross-origin requests. Another site could otherwise use the browser and credentials of a
 * user who can reach the node. The browser reports the origin of each request, and pages cannot
 * forge it.
 */
import type { AllowedHost } from "./allowed_hosts.ts";

const ORIGIN_HEADER = "origin";

/** How long a browser may cache a preflight response. */
const PREFLIGHT_CACHE_S = 600;

export interface CorsPolicy {
  /** The hosts in `takhin.http.names`, which belong exclusively to this node. */
  readonly names: readonly AllowedHost[];
  /** Other allowed origins, such as `https://portal.example.org`. */
  readonly origins: readonly string[];
}

/** Whether an origin is the node itself, by the host of the URL or by a configured name. */
function isSameOrigin(origin: string, url: URL, names: readonly AllowedHost[]): boolean {
  const host = URL.parse(origin)?.host;
  // The scheme is ignored, because a proxy may terminate TLS.
  return host !== undefined &&
    (host === url.host || names.some((allowed) => allowed.host === host));
}

/** Whether the request is a top-level navigation, such as following a link or typing the URL. */
function isNavigation({ method, headers }: Request): boolean {
  return (method === "GET" || method === "HEAD") &&
    headers.get("sec-fetch-mode") === "navigate" && headers.get("sec-fetch-dest") === "document";
}

/** Returns the origin of a disallowed cross-origin request, or null if the request is allowed. */
export function disallowedOrigin(request: Request, url: URL, { names, origins }: CorsPolicy) {
  const { headers } = request;
  const origin = headers.get(ORIGIN_HEADER);
  if (origin !== null) {
    return isSameOrigin(origin, url, names) || origins.includes(origin) ? null : origin;
  }
  const site = headers.get("sec-fetch-site") ?? "none";
  return site === "none" || site === "same-origin" || isNavigation(request) ? null : "another site";
}

/** Returns the CORS response headers for an allowed origin, or null for any other. */
export function corsHeaders(headers: Headers, { origins }: CorsPolicy) {
  const origin = headers.get(ORIGIN_HEADER);
  if (origin === null || !origins.includes(origin)) return null;
  return {
    "access-control-allow-origin": origin,
    "access-control-allow-credentials": "true",
    vary: "origin",
  };
}

/**
 * Returns the response to a CORS preflight request from an allowed origin, or null for other
 * requests.
 */
export function preflight({ method, headers }: Request, policy: CorsPolicy) {
  const requestedMethod = headers.get("access-control-request-method");
  const cors = method === "OPTIONS" && requestedMethod !== null
    ? corsHeaders(headers, policy)
    : null;
  if (cors === null) return null;
  return new Response(null, {
    status: 204,
    headers: {
      ...cors,
      "access-control-allow-methods": "GET, HEAD, POST, PUT, PATCH, DELETE",
      "access-control-allow-headers": headers.get("access-control-request-headers") ?? "",
      "access-control-max-age": String(PREFLIGHT_CACHE_S),
    },
  });
}
