/** Chooses the retention of a topic that is restored from a snapshot. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import type { SnapshotTopic } from "../../storage/backup/manifest.ts";
import type { VerifiedSnapshot } from "../../storage/backup/verify.ts";
import {
  hasDeletePolicy,
  type LiftedRetention,
  limitsAtRisk,
  pinnedRetention,
  UNLIMITED,
  unlimitedConfigs,
} from "./restored_retention.ts";
import { preservingConfigs, topicDefaultsOf } from "./topic_defaults.ts";

export interface RetentionOptions {
  readonly segments: VerifiedSnapshot["segments"];
  /** The configs that the node may start with, including the snapshot's dynamic defaults. */
  readonly possible: readonly BrokerConfig[];
  /** Whether it may also start with a config file that the restore does not have. */
  readonly isConfigUnknown: boolean;
  readonly nowMs: number;
}

export interface PlannedRetention {
  /** The topic configs to add. */
  readonly added: Readonly<Record<string, string>>;
  readonly lifted: LiftedRetention["limits"];
}

export function planRetention(
  { configs, inheritedConfigs = {}, partitions }: SnapshotTopic,
  { segments, possible, isConfigUnknown, nowMs }: RetentionOptions,
): PlannedRetention {
  const overrides = new Map(Object.entries(configs));
  const preserved = preservingConfigs(overrides, inheritedConfigs, possible.map(topicDefaultsOf));
  if (partitions.every(({ records }) => records === 0)) return { added: preserved, lifted: {} };
  const known = { ...inheritedConfigs, ...configs };
  const effective = possible.map((each) => new TopicConfig(new Map(Object.entries(known)), each));
  const units = partitions.map((partition) =>
    segments.get(partition)!.filter(({ bytes }) => bytes > 0)
  );
  const atRisk = effective.flatMap((config) => Object.entries(limitsAtRisk(units, config, nowMs)));
  const mayGetAnyLimit = isConfigUnknown && effective.some(hasDeletePolicy);
  const lifted: LiftedRetention["limits"] = {
    ...Object.fromEntries(atRisk.map(([key, value]) => [key, key in known ? value : null])),
    ...mayGetAnyLimit && !("retention.ms" in known) && { "retention.ms": null },
  };
  // Few clusters limit the size by default, so an unknown limit is not reported as lifted.
  const recorded = { ...mayGetAnyLimit && { "retention.bytes": UNLIMITED }, ...inheritedConfigs };
  const pinned = isConfigUnknown ? pinnedRetention(overrides, recorded) : {};
  return { added: { ...preserved, ...pinned, ...unlimitedConfigs(lifted) }, lifted };
}
