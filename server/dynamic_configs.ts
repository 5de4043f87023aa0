/** Dynamic broker configs, which are stored in the cluster metadata. */
import { restoredSettings } from "../cluster/backup/restored_settings.ts";
import { INCARNATION_RESOURCE } from "../cluster/image/incarnation.ts";
import {
  configResourceKey,
  ConfigResourceType,
  configsOf,
  type MetadataImage,
} from "../cluster/image/metadata_image.ts";
import { REPLICATED_BROKERS_MIN } from "../config/cluster_defaults.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import { applicableValues } from "../broker/configs/broker_changes.ts";

/** The resource name of the cluster-wide defaults. */
const ALL_NODES = "";

/** Whether any of the changed config resources applies to the node. */
export function affectsNode(changed: { has(key: string): boolean }, nodeId: number): boolean {
  return [ALL_NODES, INCARNATION_RESOURCE, String(nodeId)].some((name) =>
    changed.has(configResourceKey(ConfigResourceType.BROKER, name))
  );
}

export function applyStoredConfigs(
  config: BrokerConfig,
  image: MetadataImage,
  nodeId: number,
): void {
  const stored = (name: string) => configsOf(image, ConfigResourceType.BROKER, name);
  config.setDynamic(
    new Map([...restoredSettings(image, config), ...applicableValues(stored(ALL_NODES), false)]),
    applicableValues(stored(String(nodeId)), true),
  );
}

/**
 * Selects the replication defaults for the number of brokers. In a new cluster, the brokers that the
 * configuration implies count too, so that an early topic waits for them instead of getting one
 * replica. Later, they may have been decommissioned.
 */
export function applyClusterSize(config: BrokerConfig, image: MetadataImage): void {
  const isForming = config.impliesReplication && image.topicsByName.size === 0;
  config.setReplicated(isForming || image.brokers.size >= REPLICATED_BROKERS_MIN);
}

/**
 * Warns if the stored minimum differs from the one in the configuration file. Unlike other dynamic configs, the
 * cluster stores this one automatically when it first starts, so the operator may not know that it exists.
 */
export function warnIfMinIsrOverridden(config: BrokerConfig, logger: LogOutput): void {
  const text = config.staticConfigs.get("min.insync.replicas");
  const effective = config.number("min.insync.replicas");
  if (text === undefined || Number(text) === effective) return;
  const configured = Number(text);
  logger.warn("min.insync.replicas in the configuration is overridden by the cluster-wide value", {
    configured,
    effective,
    remedy: `run "takhin cluster set-min-isr ${configured}", or update the configuration`,
  });
}
