/** Lists a node's listeners and outgoing connections, with the settings that apply to each. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { KeyScope } from "../../config/define.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { hasSasl, hasTls } from "../../config/security/protocols.ts";
import { HTTP_LISTENER, httpsListeners } from "../network/https_listeners.ts";
import { isMultiNode } from "../authentication/peer_security.ts";
import { type ListenerSpec, peerListeners } from "../network/listeners.ts";

/** A listener with SASL has one endpoint per mechanism. */
export interface Endpoint extends KeyScope {
  /** In lower case, as in `listener.name.` prefixes. */
  readonly listener: string;
  readonly config: ListenerConfig;
}

/** Throws `ConfigError` if a listener of other nodes has no security protocol. */
export function endpointsOf(config: BrokerConfig, specs: readonly ListenerSpec[]): Endpoint[] {
  const endpoints: Endpoint[] = [];
  const add = (name: string, protocol: number, isClient: boolean, mechanisms: string[]): void => {
    const listenerConfig = ListenerConfig.of(config, name);
    const common = { listener: name.toLowerCase(), isClient, usesTls: hasTls(protocol) };
    if (!hasSasl(protocol)) endpoints.push({ ...common, mechanism: null, config: listenerConfig });
    for (const mechanism of hasSasl(protocol) ? mechanisms : []) {
      endpoints.push({ ...common, mechanism, config: listenerConfig.forMechanism(mechanism) });
    }
  };
  for (const { name, securityProtocol } of specs) {
    const mechanisms = ListenerConfig.of(config, name).list("sasl.enabled.mechanisms");
    add(name, securityProtocol, false, mechanisms);
  }
  const [https] = httpsListeners(config);
  if (https !== undefined) add(HTTP_LISTENER, https.spec.securityProtocol, false, []);
  if (!isMultiNode(config)) return endpoints;
  const { brokers, controllers } = peerListeners(config);
  if (brokers !== null) {
    const mechanism = config.string("sasl.mechanism.inter.broker.protocol");
    add(brokers.name, brokers.securityProtocol, true, [mechanism]);
  }
  if (controllers !== null) {
    const mechanism = config.string("sasl.mechanism.controller.protocol");
    add(controllers.name, controllers.securityProtocol, true, [mechanism]);
  }
  return endpoints;
}
