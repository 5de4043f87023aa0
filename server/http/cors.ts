/**
 * Keeps pages from elsewhere out: a browser shows them to somebody who can reach the node, and sends what they
 * ask for in his name. It says from where a request comes, and pages cannot change that.
 */
import type { OwnName } from "./allowed_hosts.ts";

const ORIGIN_HEADER = "origin";

/** How long a browser may remember what it may send, in seconds. */
const PREFLIGHT_S = 600;

export interface PageRules {
  /** Names of the node that nothing else on its machine has, as `takhin.http.names` has them. */
  readonly names: readonly OwnName[];
  /** Other origins that may use the node, such as `https://portal.example.org`. */
  readonly origins: readonly string[];
}

/** Whether an origin is the node itself, by the name in the URL or by one of its own. */
function isOwnOrigin(origin: string, url: URL, names: readonly OwnName[]): boolean {
  const host = URL.parse(origin)?.host;
  // Whoever encrypts before the node has another scheme.
  return host !== undefined && (host === url.host || names.some((own) => own.host === host));
}

/** Whether somebody follows a link, or typed the address. */
function isVisit({ method, headers }: Request): boolean {
  return (method === "GET" || method === "HEAD") &&
    headers.get("sec-fetch-mode") === "navigate" && headers.get("sec-fetch-dest") === "document";
}

/** The page that a request comes from and that may not send it; null where all is well. */
export function foreignPage(request: Request, url: URL, { names, origins }: PageRules) {
  const { headers } = request;
  const origin = headers.get(ORIGIN_HEADER);
  if (origin !== null) {
    return isOwnOrigin(origin, url, names) || origins.includes(origin) ? null : origin;
  }
  const site = headers.get("sec-fetch-site") ?? "none";
  return site === "none" || site === "same-origin" || isVisit(request) ? null : "elsewhere";
}

/** What lets a page from a configured origin read the answer (CORS); null for everybody else. */
export function sharingHeaders(headers: Headers, { origins }: PageRules) {
  const origin = headers.get(ORIGIN_HEADER);
  if (origin === null || !origins.includes(origin)) return null;
  return {
    "access-control-allow-origin": origin,
    "access-control-allow-credentials": "true",
    vary: "origin",
  };
}

/** The answer to a browser that asks first whether a page may send something; null for other requests. */
export function preflight({ method, headers }: Request, rules: PageRules) {
  const wanted = headers.get("access-control-request-method");
  const shared = method === "OPTIONS" && wanted !== null ? sharingHeaders(headers, rules) : null;
  if (shared === null) return null;
  return new Response(null, {
    status: 204,
    headers: {
      ...shared,
      "access-control-allow-methods": "GET, HEAD, POST, PUT, PATCH, DELETE",
      "access-control-allow-headers": headers.get("access-control-request-headers") ?? "",
      "access-control-max-age": String(PREFLIGHT_S),
    },
  });
}
