/**
 * Describes the HTTPS endpoints as listeners, so that they have a name in logs and their own TLS
 * configs.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { BrokerTextName } from "../../config/broker/mod.ts";
import { addressOf } from "../../config/parse.ts";
import type { ListenerSpec } from "../../broker/network/listeners.ts";

/**
 * The name in configs such as `listener.name.http.ssl.client.auth`. gRPC has equivalent configs.
 */
export const HTTP_LISTENER = "HTTP";
export const GRPC_LISTENER = "GRPC";

const ADDRESSES: readonly BrokerTextName[] = [
  "takhin.http.address",
  "takhin.registry.address",
  "takhin.proxy.address",
  "takhin.connect.address",
  "takhin.metrics.address",
  "takhin.health.address",
];

/** Kafka's ID for the SSL security protocol. */
const SSL = 1;

export interface HttpsListener {
  readonly spec: ListenerSpec;
  /** The ALPN protocols to offer. gRPC clients require HTTP/2. */
  readonly protocols: readonly string[];
}

/**
 * Returns one listener that represents all of these addresses: the first that starts with `https:`,
 * if any.
 */
function listenerAt(
  keys: readonly BrokerTextName[],
  config: BrokerConfig,
  name: string,
  protocols: readonly string[],
): HttpsListener[] {
  const address = keys.map((key) => config.string(key)).find((each) => each.startsWith("https:"));
  if (address === undefined) return [];
  const { host, port } = addressOf(address);
  const advertisedHost = /^(?:0\.0\.0\.0|::)$/.test(host) ? "" : host;
  const advertised = { advertisedHost, advertisedPort: 0 };
  const spec = { name, role: "broker", securityProtocol: SSL, host, port, ...advertised } as const;
  return [{ spec, protocols }];
}

export function httpsListeners(config: BrokerConfig): HttpsListener[] {
  return [
    ...listenerAt(ADDRESSES, config, HTTP_LISTENER, []),
    ...listenerAt(["takhin.grpc.address"], config, GRPC_LISTENER, ["h2"]),
  ];
}
