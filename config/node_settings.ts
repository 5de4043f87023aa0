/**
 * The settings that a node needs before it can start, derived from a configuration that has been
 * checked for conflicting settings.
 */
import type { BrokerConfig } from "./broker_config.ts";
import type { BrokerConfigName } from "./broker/mod.ts";
import { requireConsistent } from "./broker_consistency.ts";
import { type Membership, membershipOf } from "./membership.ts";
import { ConfigError } from "./parse.ts";

export interface NodeSettings {
  /** Null if not configured: the ID then comes from the data directory or the default. */
  readonly nodeId: number | null;
  readonly clusterId: string | null;
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  readonly membership: Membership;
}

/** Validates the configuration as a whole. Throws `ConfigError`. */
export function nodeSettings(config: BrokerConfig): NodeSettings {
  const nodeId = configuredNodeId(config);
  const membership = membershipOf(config, nodeId);
  requireConsistent(config);
  const logDirs = config.logDirs;
  return {
    nodeId,
    clusterId: config.text("cluster.id"),
    logDirs,
    metadataLogDir: config.text("metadata.log.dir") ?? logDirs[0],
    membership,
  };
}

function fail(key: BrokerConfigName, problem: string): never {
  throw new ConfigError(key, `${key}: ${problem}`);
}

function configuredNodeId(config: BrokerConfig): number | null {
  const explicitValue = (name: "node.id" | "broker.id") =>
    config.staticConfigs.has(name) ? config.number(name) : undefined;
  const nodeId = explicitValue("node.id");
  const brokerId = explicitValue("broker.id") === -1 ? undefined : explicitValue("broker.id");
  if (nodeId !== undefined && brokerId !== undefined && nodeId !== brokerId) {
    fail("broker.id", `must equal node.id (${nodeId}) or be unset`);
  }
  return nodeId ?? brokerId ?? null;
}
