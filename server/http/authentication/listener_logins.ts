/** Finds the callers that cannot use the Kafka listeners without authentication, and so not HTTP either. */
import { listenerRequiresLogin, type ListenerSpec } from "../../../broker/network/listeners.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { isLoopback } from "../request_origin.ts";

/** Whether every Kafka listener that a caller can reach requires SASL or a client certificate. */
export interface ListenerLogins {
  /** For callers on the node's machine. */
  readonly local: boolean;
  /** For callers on other machines. If they can reach no listener, it equals `local`. */
  readonly remote: boolean;
}

export function listenerLogins(
  config: BrokerConfig,
  specs: readonly ListenerSpec[],
): ListenerLogins {
  const isSecured = (spec: ListenerSpec): boolean => listenerRequiresLogin(config, spec);
  // A controller listener serves no records, so it decides only on a dedicated controller.
  const brokerListeners = specs.filter(({ role }) => role === "broker");
  const listeners = brokerListeners.length > 0 ? brokerListeners : specs;
  const exposed = listeners.filter(({ host }) => !isLoopback(host));
  const local = listeners.every(isSecured);
  return { local, remote: exposed.length > 0 ? exposed.every(isSecured) : local };
}
