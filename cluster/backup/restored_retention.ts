/**
 * Keeps retention from deleting the records that a restore has just brought back (ADR 89). A backup
 * ages while its source keeps running, so the limits of its topics no longer fit its records.
 */
import type { ConfigValues } from "../../config/broker_config.ts";
import { CLEANUP_POLICY } from "../../config/internal_topics.ts";
import type { TopicConfig } from "../../config/topic/topic_config.ts";
import { sumOf } from "../../lib/collections/sum.ts";
import { RESTORE_GRACE_MS } from "../image/restore_point.ts";
import type { TopicDefaults } from "./topic_defaults.ts";

export type RetentionKey = "retention.ms" | "retention.bytes";

export const UNLIMITED = "-1";

/** A segment or an object, which retention deletes as a whole. */
export interface RetainedUnit {
  /** The time that retention uses, as Unix time in milliseconds. */
  readonly newestMs: number;
  readonly bytes: number;
}

/** The limits that a restore has removed from a topic. */
export interface LiftedRetention {
  readonly topic: string;
  /** The values that they had, or null if those are unknown. */
  readonly limits: Readonly<Partial<Record<RetentionKey, string | null>>>;
}

export function hasDeletePolicy(config: TopicConfig): boolean {
  return config.list(CLEANUP_POLICY).includes("delete");
}

/**
 * Returns the limits that would delete records within `RESTORE_GRACE_MS`, even if none are added.
 * @param partitions The nonempty units of each partition, oldest first.
 */
export function limitsAtRisk(
  partitions: readonly (readonly RetainedUnit[])[],
  config: TopicConfig,
  nowMs: number,
): LiftedRetention["limits"] {
  if (!hasDeletePolicy(config)) return {};
  const retentionMs = config.number("retention.ms");
  const retentionBytes = config.number("retention.bytes");
  const logs = partitions.filter((units) => units.length > 0);
  const isOld = retentionMs >= 0 &&
    logs.some(([oldest]) => nowMs + RESTORE_GRACE_MS - oldest.newestMs > retentionMs);
  const isLarge = retentionBytes >= 0 &&
    logs.some((units) => sumOf(units.slice(1), ({ bytes }) => bytes) >= retentionBytes);
  return {
    ...isOld && { "retention.ms": String(retentionMs) },
    ...isLarge && { "retention.bytes": String(retentionBytes) },
  };
}

export function unlimitedConfigs(limits: LiftedRetention["limits"]): Record<string, string> {
  return Object.fromEntries(Object.keys(limits).map((key) => [key, UNLIMITED]));
}

/**
 * Returns the `recorded` values that decide whether a topic keeps its records, as topic configs. They
 * are needed if the restore does not have the node's config file, which may set any default.
 */
export function pinnedRetention(
  overrides: ConfigValues,
  recorded: TopicDefaults,
): Record<string, string> {
  const mayDelete = (overrides.get(CLEANUP_POLICY) ?? recorded[CLEANUP_POLICY])?.includes("delete");
  const keys = [CLEANUP_POLICY, ...mayDelete === false ? [] : ["retention.ms", "retention.bytes"]];
  return Object.fromEntries(
    Object.entries(recorded).filter(([key]) => keys.includes(key) && !overrides.has(key)),
  );
}
