/** The configured policy for all HTTP addresses of a node. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { ConnectionLimits } from "../../broker/network/connection_limits.ts";
import type { CorsPolicy } from "./cors.ts";
import { type AllowedHost, parseAllowedHost } from "./allowed_hosts.ts";
import { TrustedProxies } from "./request_origin.ts";

/** The limit for Kafka requests also applies to HTTP request bodies. */
const BODY_BYTES_KEY = "socket.request.max.bytes";

export interface HttpPolicy {
  /** The allowed hostnames, in addition to localhost and IP addresses. */
  readonly names: () => readonly AllowedHost[];
  readonly proxies: TrustedProxies;
  /** The allowed browser origins. */
  readonly cors: CorsPolicy;
  readonly limits: ConnectionLimits;
  /** The idle timeout. A negative value disables it. */
  readonly idleMsMax: () => number;
  readonly bodyBytesMax: () => number;
  readonly bodyBytesKey: string;
}

/** `advertisedNames` returns the hostnames of the node's advertised listeners. */
export function httpPolicy(
  config: BrokerConfig,
  advertisedNames: () => readonly string[],
  limits: ConnectionLimits,
): HttpPolicy {
  const configured = config.list("takhin.http.names").map(parseAllowedHost);
  return {
    names: () => [...configured, ...advertisedNames().map(parseAllowedHost)],
    proxies: new TrustedProxies(
      config.list("takhin.http.proxies"),
      config.list("takhin.http.proxy.headers"),
    ),
    cors: { names: configured, origins: config.list("takhin.http.origins") },
    limits,
    idleMsMax: () => config.number("connections.max.idle.ms"),
    bodyBytesMax: () => config.number(BODY_BYTES_KEY),
    bodyBytesKey: BODY_BYTES_KEY,
  };
}
