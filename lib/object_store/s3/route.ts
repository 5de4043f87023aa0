/** The address at which a bucket is reached, which a proxy or a temporary redirect can change. */
import type { Clock } from "../../async/clock.ts";
import { connectTo } from "../../net/http_client.ts";
import { proxyFor } from "../../net/http_proxy.ts";
import { ConnectionPool } from "../../net/keep_alive/connection_pool.ts";
import { StoreError } from "../object_store.ts";
import { type Environment, hasIpAddress, readAuthorities } from "./settings.ts";

export interface Route {
  /** The URL of the bucket, without a trailing slash. */
  readonly url: string;
  /** Set only for plain HTTP, because the pool tunnels HTTPS itself. */
  readonly proxy: URL | null;
  readonly pool: ConnectionPool;
}

const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|::1)$/;

function plainProxyFor({ protocol, hostname }: URL, env: Environment): URL | null {
  const host = hostname.replace(/^\[|\]$/g, "");
  if (protocol !== "http:" || LOOPBACK.test(host)) return null;
  try {
    return proxyFor(host, env, "HTTP_PROXY");
  } catch (error) {
    throw new StoreError("misconfigured", (error as Error).message);
  }
}

export function routeTo(url: string, env: Environment, clock: Clock): Route {
  const origin = new URL("/", url);
  const proxy = plainProxyFor(origin, env);
  const server = proxy ?? origin;
  const connect = async (signal: AbortSignal) => {
    const authorities = server.protocol === "https:" ? await readAuthorities(env) : null;
    return await connectTo(server, { authorities, identity: null, checksHost: true }, signal);
  };
  return { url, proxy, pool: new ConnectionPool(connect, clock) };
}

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
