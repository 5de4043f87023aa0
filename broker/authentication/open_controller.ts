/** Warns of a controller listener through which a client can bypass the brokers' authentication. */
import { AUTHORIZER_KEY } from "../../config/broker/authorizer.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { superUsers } from "../../config/security/super_users.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { listenerRequiresLogin, type ListenerSpec } from "../network/listeners.ts";

/**
 * The node still starts: next to a secured listener, such a protocol is never a default, and a
 * private network may protect the port.
 */
export function warnOfOpenController(
  config: BrokerConfig,
  specs: readonly ListenerSpec[],
  logger: LogOutput,
): void {
  const open = specs.filter((spec) => !listenerRequiresLogin(config, spec));
  const isBrokerSecured = specs.some(({ role }) => role === "broker") &&
    !open.some(({ role }) => role === "broker");
  const hasFullAccess = config.string(AUTHORIZER_KEY) === "" ||
    superUsers(config).includes("User:ANONYMOUS");
  if (!isBrokerSecured || !hasFullAccess) return;
  for (const { name } of open) {
    logger.warn(
      "any client that reaches the controller listener can create users without authentication",
      {
        listener: name,
        remedy: "map it to SASL_SSL, or to SSL with client certificates, in " +
          "listener.security.protocol.map",
      },
    );
  }
}
