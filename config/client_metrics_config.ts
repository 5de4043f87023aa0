/** The configs of a client metrics subscription (resource type CLIENT_METRICS, KIP-714). */
import type { ConfigValues } from "./broker_config.ts";
import { type ConfigKey, type ConfigKeys, declaredKey, int, list } from "./define.ts";
import { canonicalValue, ConfigError, ConfigRequestError, listOf, numberOf } from "./parse.ts";

/** The configs of a client metrics subscription (KIP-714). */
export const CLIENT_METRICS_CONFIGS = {
  "metrics": list("", {
    doc: 'Name prefixes of the metrics that clients push; "*" subscribes to all metrics, and an ' +
      "empty list to none.",
  }),
  "interval.ms": int(300_000, {
    doc: "Interval at which clients push metrics, in milliseconds.",
  }),
  "match": list("", {
    doc: "Clients that the subscription applies to, as attribute=regex entries with attributes " +
      "such as client_id or client_software_name. If empty, it applies to all clients.",
  }),
} as const satisfies ConfigKeys;

export const CLIENT_METRICS_CONFIG_NAMES = Object.keys(CLIENT_METRICS_CONFIGS);

const INTERVAL_MS_MIN = 100;
const INTERVAL_MS_MAX = 3_600_000;

/** The attributes by which a subscription can match clients. */
const MATCH_ATTRIBUTES = [
  "client_instance_id",
  "client_id",
  "client_software_name",
  "client_software_version",
  "client_source_address",
  "client_source_port",
];

/** Returns the declaration of a client metrics key, or undefined. */
export function clientMetricsConfigKey(name: string): ConfigKey | undefined {
  return declaredKey(CLIENT_METRICS_CONFIGS, name);
}

/**
 * Validates all configs of a subscription (`ClientMetricsConfigs.validate`). Throws
 * `ConfigRequestError` for an unknown key or an out-of-range interval, and `ConfigError` otherwise.
 */
export function checkClientMetricsConfigs(values: ConfigValues): void {
  // Check names, then types, then semantics: the order determines which error is returned.
  for (const name of values.keys()) {
    if (clientMetricsConfigKey(name) !== undefined) continue;
    throw new ConfigRequestError(name, `Unknown client metrics configuration: ${name}`);
  }
  const canonical = new Map<string, string>();
  for (const [name, text] of values) {
    canonical.set(name, canonicalValue(name, clientMetricsConfigKey(name)!, text));
  }
  const interval = canonical.get("interval.ms");
  if (interval !== undefined) checkInterval(numberOf(interval));
  listOf(canonical.get("match") ?? "").forEach(checkMatch);
}

function checkInterval(intervalMs: number): void {
  if (intervalMs >= INTERVAL_MS_MIN && intervalMs <= INTERVAL_MS_MAX) return;
  throw new ConfigRequestError(
    "interval.ms",
    `Invalid value ${intervalMs} for interval.ms, it must be between ${INTERVAL_MS_MIN} and ` +
      `${INTERVAL_MS_MAX}`,
  );
}

function checkMatch(pattern: string): void {
  // Java's `split` drops trailing empty strings.
  const [attribute, regex, ...rest] = pattern.replace(/(?<!=)=+$/, "").split("=");
  const isKnownAttribute = MATCH_ATTRIBUTES.includes(attribute.trim());
  if (isKnownAttribute && regex !== undefined && rest.length === 0 && isRegex(regex.trim())) return;
  throw new ConfigError("match", `Illegal client matching pattern: ${pattern}`);
}

function isRegex(text: string): boolean {
  try {
    new RegExp(text);
    return true;
  } catch {
    return false; // The caller reports the invalid pattern.
  }
}
