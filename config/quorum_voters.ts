/** Parses the controller addresses in the configuration. */
import type { BrokerConfig } from "./broker_config.ts";
import { addressOf, type ServerAddress } from "./parse.ts";

export interface QuorumVoter extends ServerAddress {
  readonly id: number;
}

/** Returns the static voters of the metadata quorum, in the order of `controller.quorum.voters`. */
export function quorumVoters(config: BrokerConfig): QuorumVoter[] {
  return config.list("controller.quorum.voters").map((text) => {
    const at = text.indexOf("@");
    return { id: Number(text.slice(0, at)), ...addressOf(text.slice(at + 1)) };
  });
}

/**
 * Returns the controllers to contact to discover the leader
 * (`controller.quorum.bootstrap.servers`).
 */
export function bootstrapServers(config: BrokerConfig): ServerAddress[] {
  return config.list("controller.quorum.bootstrap.servers").map(addressOf);
}
