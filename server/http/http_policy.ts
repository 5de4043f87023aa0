/** What counts for all HTTP addresses of a node, from its configuration. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { ConnectionLimits } from "../../broker/network/connection_limits.ts";
import type { PageRules } from "./cors.ts";
import { type OwnName, parseOwnName } from "./allowed_hosts.ts";
import { Proxies } from "./request_origin.ts";

/** What one request may bring is said by the key for Kafka's own requests. */
const BODY_BYTES_KEY = "socket.request.max.bytes";

export interface HttpRules {
  /** Names by which requests may call this node, besides localhost and addresses. */
  readonly names: () => readonly OwnName[];
  readonly proxies: Proxies;
  /** Which pages may use the node. */
  readonly pages: PageRules;
  readonly limits: ConnectionLimits;
  /** How long nothing may come nor go over a connection, in milliseconds; no limit below 0. */
  readonly idleMsMax: () => number;
  readonly bodyBytesMax: () => number;
  readonly bodyBytesKey: string;
}

/** `advertisedNames` are those that clients are given for this node. */
export function httpRules(
  config: BrokerConfig,
  advertisedNames: () => readonly string[],
  limits: ConnectionLimits,
): HttpRules {
  const own = config.list("takhin.http.names").map(parseOwnName);
  return {
    names: () => [...own, ...advertisedNames().map(parseOwnName)],
    proxies: new Proxies(
      config.list("takhin.http.proxies"),
      config.list("takhin.http.proxy.headers"),
    ),
    pages: { names: own, origins: config.list("takhin.http.origins") },
    limits,
    idleMsMax: () => config.number("connections.max.idle.ms"),
    bodyBytesMax: () => config.number(BODY_BYTES_KEY),
    bodyBytesKey: BODY_BYTES_KEY,
  };
}
