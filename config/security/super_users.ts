/** The principals that bypass ACL checks. */
import type { BrokerConfig } from "../broker_config.ts";

/** Semicolons separate them, because a certificate's subject contains commas. */
export function superUsers(config: BrokerConfig): string[] {
  return config.string("super.users").split(";").map((user) => user.trim()).filter(Boolean);
}

/**
 * The principals that this node knows to be super users on the brokers. A dedicated controller
 * often lists User:ANONYMOUS only because the nodes connect to it without authentication.
 */
export function brokerSuperUsers(config: BrokerConfig): string[] {
  const isBroker = config.list("process.roles").includes("broker");
  return superUsers(config).filter((user) => isBroker || user !== "User:ANONYMOUS");
}
