/** Decides whether a temporary redirect of S3 is followed. */
import { hasIpAddress } from "./settings.ts";

const domainOf = (url: URL): string =>
  hasIpAddress(url) ? url.hostname : url.hostname.split(".").slice(-2).join(".");

/**
 * Returns the bucket's URL after a request for `path` in it was redirected. Returns null if the
 * redirect leaves the domain, drops TLS or names another object.
 */
export function redirectedUrl(bucketUrl: string, path: string, location: string): string | null {
  const from = new URL(bucketUrl + path);
  const to = URL.parse(location, from);
  if (to === null || domainOf(to) !== domainOf(from) || !to.pathname.endsWith(path)) return null;
  if (to.protocol !== "https:" && to.protocol !== from.protocol) return null;
  return to.origin + to.pathname.slice(0, to.pathname.length - path.length).replace(/\/$/, "");
}
