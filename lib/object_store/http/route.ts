/** The address at which a bucket is reached, directly or through a proxy. */
import type { Clock } from "../../async/clock.ts";
import { connectTo } from "../../net/http_client.ts";
import { type Environment, proxyFor } from "../../net/http_proxy.ts";
import { ConnectionPool } from "../../net/keep_alive/connection_pool.ts";
import { StoreError } from "../object_store.ts";

export interface Route {
  /** The URL that all requests start with, without a trailing slash. */
  readonly url: string;
  /** Set only for plain HTTP, because the pool tunnels HTTPS itself. */
  readonly proxy: URL | null;
  readonly pool: ConnectionPool;
}

/** The CAs that may sign the certificate of a store. */
export interface Trust {
  /** The environment variable that names the PEM file of a private CA. */
  readonly variable: string;
  /** Returns the CAs as PEM, or null for the default CAs. */
  read(): Promise<string | null>;
}

export const DEFAULT_TRUST: Trust = { variable: "DENO_CERT", read: () => Promise.resolve(null) };

const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/;

export const isLoopback = ({ hostname }: URL): boolean => LOOPBACK.test(hostname);

function plainProxyFor(origin: URL, env: Environment): URL | null {
  if (origin.protocol !== "http:" || isLoopback(origin)) return null;
  try {
    return proxyFor(origin.hostname.replace(/^\[|\]$/g, ""), env, "HTTP_PROXY");
  } catch (error) {
    throw new StoreError("misconfigured", (error as Error).message);
  }
}

export function routeTo(url: string, trust: Trust, env: Environment, clock: Clock): Route {
  const origin = new URL("/", url);
  const proxy = plainProxyFor(origin, env);
  const server = proxy ?? origin;
  const connect = async (signal: AbortSignal) => {
    const authorities = server.protocol === "https:" ? await trust.read() : null;
    return await connectTo(server, { authorities, identity: null, checksHost: true }, signal);
  };
  return { url, proxy, pool: new ConnectionPool(connect, clock) };
}
