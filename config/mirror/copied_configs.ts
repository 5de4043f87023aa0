/** Decides which configs of a source topic its mirror topic gets. */
import { CLEANUP_POLICY, FIRST_SCHEMA_ID, SCHEMAS_TOPIC } from "../internal_topics.ts";
import { canonicalValue, ConfigError, listOf } from "../parse.ts";
import { topicConfigKey } from "../topic/topic_config.ts";
import { USED_SCHEMA_IDS } from "../used_schema_ids.ts";

export interface SourceConfig {
  readonly name: string;
  readonly value: string | null;
  /** It is `topic` for an override. */
  readonly source: string;
}

export interface CopiedConfigs {
  readonly values: ReadonlyMap<string, string>;
  /** The unknown or invalid configs, as `name=value`. */
  readonly dropped: readonly string[];
}

const ENCRYPTION = "takhin.encryption";
const UNLIMITED = "9223372036854775807";

/** Kafka 3.6 split this config into `TIMESTAMP_LIMITS`, and applies it while they are unlimited. */
const TIMESTAMP_DIFFERENCE = "message.timestamp.difference.max.ms";
const TIMESTAMP_LIMITS = ["message.timestamp.before.max.ms", "message.timestamp.after.max.ms"];

/** These are copied even if they are inherited, because another default would delete or reject records. */
const EFFECTIVE_KEYS: ReadonlySet<string> = new Set([
  "retention.ms",
  "retention.bytes",
  CLEANUP_POLICY,
  "delete.retention.ms",
  "min.compaction.lag.ms",
  "max.compaction.lag.ms",
  "min.cleanable.dirty.ratio",
  "max.message.bytes",
  "message.timestamp.type",
  TIMESTAMP_DIFFERENCE,
  ...TIMESTAMP_LIMITS,
]);

const LOCAL_KEYS =
  /^(min\.insync\.|(leader|follower)\.replication\.|remote\.|local\.|takhin\.(remote|mirror)\b)/;

/** These protect the records that have been copied, so the source can add them but not remove them. */
const PROTECTIONS: readonly string[] = [ENCRYPTION, "takhin.mask.sources", FIRST_SCHEMA_ID];

/** Whether a mirror topic retains this config if the source does not have it. */
export function isRetainedConfig(name: string): boolean {
  return LOCAL_KEYS.test(name) || PROTECTIONS.includes(name);
}

/** Whether a mirror topic's config can be changed from `current` without the next copy undoing that. */
export function isLocalConfig(name: string, current: string | null | undefined): boolean {
  return LOCAL_KEYS.test(name) || (name === ENCRYPTION && current?.trim().toLowerCase() !== "true");
}

function isValid(name: string, value: string): boolean {
  const key = topicConfigKey(name);
  if (key === undefined) return false;
  try {
    canonicalValue(name, key, value);
    return true;
  } catch (error) {
    if (error instanceof ConfigError) return false;
    throw error;
  }
}

/** Rewrites the forms that only older releases of Kafka accept. */
function translate(values: Map<string, string>): void {
  const difference = values.get(TIMESTAMP_DIFFERENCE);
  values.delete(TIMESTAMP_DIFFERENCE);
  for (const name of TIMESTAMP_LIMITS) {
    if (difference && (values.get(name) ?? UNLIMITED) === UNLIMITED) values.set(name, difference);
  }
  if (Number(values.get("retention.ms")) < 0) values.set("retention.ms", "-1");
  const policy = values.get(CLEANUP_POLICY);
  if (policy !== undefined) values.set(CLEANUP_POLICY, [...new Set(listOf(policy))].join(","));
}

export function copiedConfigs(topic: string, configs: readonly SourceConfig[]): CopiedConfigs {
  const values = new Map<string, string>();
  for (const { name, value, source } of configs) {
    if (value === null || (source !== "topic" && !EFFECTIVE_KEYS.has(name))) continue;
    if (!LOCAL_KEYS.test(name) && name !== USED_SCHEMA_IDS) values.set(name, value);
  }
  translate(values);
  if (values.get(ENCRYPTION) !== "true") values.delete(ENCRYPTION);
  if (topic === SCHEMAS_TOPIC) values.set(CLEANUP_POLICY, "compact");
  const dropped: string[] = [];
  for (const [name, value] of values) {
    if (isValid(name, value)) continue;
    dropped.push(`${name}=${value}`);
    values.delete(name);
  }
  return { values, dropped };
}
