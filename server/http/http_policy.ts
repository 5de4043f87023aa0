/** The configured policy for all HTTP addresses of a node. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { ConnectionLimits } from "../../broker/network/connection_limits.ts";
import type { PageRules } from "./cors.ts";
import { type OwnName, parseOwnName } from "./allowed_hosts.ts";
import { Proxies } from "./request_origin.ts";

/** The limit for Kafka requests also applies to HTTP request bodies. */
const BODY_BYTES_KEY = "socket.request.max.bytes";

export interface HttpRules {
  /** The allowed hostnames, in addition to localhost and IP addresses. */
  readonly names: () => readonly OwnName[];
  readonly proxies: Proxies;
  /** The allowed browser origins. */
  readonly pages: PageRules;
  readonly limits: ConnectionLimits;
  /** The idle timeout. A negative value disables it. */
  readonly idleMsMax: () => number;
  readonly bodyBytesMax: () => number;
  readonly bodyBytesKey: string;
}

/** `advertisedNames` returns the hostnames of the node's advertised listeners. */
export function httpRules(
  config: BrokerConfig,
  advertisedNames: () => readonly string[],
  limits: ConnectionLimits,
): HttpRules {
  const configured = config.list("takhin.http.names").map(parseOwnName);
  return {
    names: () => [...configured, ...advertisedNames().map(parseOwnName)],
    proxies: new Proxies(
      config.list("takhin.http.proxies"),
      config.list("takhin.http.proxy.headers"),
    ),
    pages: { names: configured, origins: config.list("takhin.http.origins") },
    limits,
    idleMsMax: () => config.number("connections.max.idle.ms"),
    bodyBytesMax: () => config.number(BODY_BYTES_KEY),
    bodyBytesKey: BODY_BYTES_KEY,
  };
}
