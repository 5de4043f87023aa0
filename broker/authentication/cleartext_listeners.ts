/** Warns of listeners on which reusable credentials cross the network unencrypted. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { hasSasl, hasTls } from "../../config/security/protocols.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { ListenerSpec } from "../network/listeners.ts";

const CLEARTEXT_MECHANISMS: readonly string[] = ["PLAIN", "OAUTHBEARER"];

/** `exposed` has the listeners that other machines can reach. */
export function warnOfCleartextCredentials(
  config: BrokerConfig,
  exposed: readonly ListenerSpec[],
  logger: LogOutput,
): void {
  for (const { name, securityProtocol } of exposed) {
    if (!hasSasl(securityProtocol) || hasTls(securityProtocol)) continue;
    const mechanisms = ListenerConfig.of(config, name).list("sasl.enabled.mechanisms")
      .filter((mechanism) => CLEARTEXT_MECHANISMS.includes(mechanism));
    if (mechanisms.length === 0) continue;
    logger.warn("passwords or tokens are sent unencrypted, because the listener has no TLS", {
      listener: name,
      mechanisms: mechanisms.join(","),
      remedy: "map the listener to SASL_SSL in listener.security.protocol.map",
    });
  }
}
