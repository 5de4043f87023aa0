/** The parts of keeping restored records that are specific to an object store. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { TOPIC_SYNONYMS } from "../../config/topic/topic_configs.ts";
import { type LogConfig, staysLocal } from "../../storage/log/log_config.ts";
import {
  type LiftedRetention,
  type RetainedUnit,
  UNLIMITED,
} from "../backup/restored_retention.ts";
import type { Recovery } from "./partition/recovery.ts";

type Limits = LiftedRetention["limits"];

export const UNLIMITED_RETENTION = { "retention.ms": UNLIMITED, "retention.bytes": UNLIMITED };

export function retainedUnitsOf({ entries }: Recovery): RetainedUnit[] {
  return entries.filter(({ logBytes }) => logBytes > 0).map((entry) => ({
    newestMs: entry.maxTimestamp >= 0 ? entry.maxTimestamp : entry.uploadedMs,
    bytes: entry.logBytes,
  }));
}

/** Local retention follows the total by default, so lifting that alone would let the disks fill up. */
export function localLimitsFor(lifted: Limits, config: LogConfig): Record<string, string> {
  if (config.remote === null || staysLocal(config)) return {};
  const ms = String(config.remote.localRetentionMs);
  const bytes = String(config.remote.localRetentionBytes);
  return {
    ...lifted["retention.ms"] === ms && { "local.retention.ms": ms },
    ...lifted["retention.bytes"] === bytes && { "local.retention.bytes": bytes },
  };
}

export interface UnrecordedTopic {
  readonly overrides: ReadonlyMap<string, string>;
  /** Whether records would expire with the restoring node's config. */
  readonly wouldExpire: boolean;
  readonly wasCompacted: boolean;
}

/**
 * Returns the limits to lift for a topic whose checkpoint has no broker defaults. The restoring node's
 * static config is trusted only if it sets the retention time, and deletes nothing.
 */
export function limitsToLift(
  { overrides, wouldExpire, wasCompacted }: UnrecordedTopic,
  config: BrokerConfig,
): Limits {
  type Key = keyof typeof TOPIC_SYNONYMS;
  const isSetIn = (values: ReadonlyMap<string, string>, key: Key): boolean =>
    TOPIC_SYNONYMS[key]!.some(({ name }) => values.has(name));
  const isKnown = (key: Key): boolean => overrides.has(key) || isSetIn(config.dynamicDefaults, key);
  if (wasCompacted && !isKnown("cleanup.policy")) {
    return { "retention.ms": null, "retention.bytes": null };
  }
  const isTimeTrusted = !wouldExpire && isSetIn(config.staticConfigs, "retention.ms");
  const isSizeTrusted = !wouldExpire || !isSetIn(config.staticConfigs, "retention.bytes");
  return {
    ...!isKnown("retention.ms") && !isTimeTrusted && { "retention.ms": null },
    ...!isKnown("retention.bytes") && !isSizeTrusted && { "retention.bytes": null },
  };
}
