/** HTTP among the listeners: it has a name where logs and keys have one, and keys of its own under TLS. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { BrokerTextName } from "../../config/broker/mod.ts";
import { addressOf } from "../../config/parse.ts";
import type { ListenerSpec } from "../../broker/network/listeners.ts";

/** As in `listener.name.http.ssl.client.auth`; gRPC has the same keys. */
export const HTTP_LISTENER = "HTTP";
export const GRPC_LISTENER = "GRPC";

const ADDRESSES: readonly BrokerTextName[] = [
  "takhin.http.address",
  "takhin.registry.address",
  "takhin.proxy.address",
  "takhin.metrics.address",
  "takhin.health.address",
];

/** Kafka's id of the security protocol SSL. */
const SSL = 1;

export interface HttpsListener {
  readonly spec: ListenerSpec;
  /** What clients may ask for (ALPN). Those of gRPC insist on HTTP/2. */
  readonly protocols: readonly string[];
}

/** The first of these addresses that begins with `https:` stands for all. */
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
