/**
 * Converts config values that people type with a unit, such as `retention.ms=3d`, to the plain numbers
 * that Kafka accepts. The unit of a key follows from its name. This module also runs in browsers.
 */
import { parseBytes, parseDurationMs } from "../lib/text/units.ts";
import { ConfigError } from "./parse.ts";

export type TimeUnit = "milliseconds" | "seconds" | "minutes" | "hours";
export type ConfigUnit = TimeUnit | "bytes" | "bytes per second";

export const TIME_UNIT_MS: Readonly<Record<TimeUnit, number>> = {
  milliseconds: 1,
  seconds: 1_000,
  minutes: 60_000,
  hours: 3_600_000,
};

/** The first match applies. */
const UNITS_BY_NAME: readonly (readonly [RegExp, ConfigUnit])[] = [
  [/\.(ms|millis|time\.before\.relogin)$/, "milliseconds"],
  [/\.(seconds|secs)$/, "seconds"],
  [/\.minutes$/, "minutes"],
  [/\.hours$/, "hours"],
  [/\.(bytes\.per\.second|throttled\.rate)$|_byte_rate$/, "bytes per second"],
  [/\.bytes(\.|$)|\.(buffer|receive)\.size$/, "bytes"],
];

/** The keys for which -1 means no limit. */
const RETENTION_KEY = /^(log\.)?retention\.(ms|minutes|hours|bytes)$/;
const NO_LIMIT = /^(forever|unlimited|infinite|永久|无限制?)$/i;

const PLAIN_NUMBER = /^[+-]?(Infinity|(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?)$/i;

/** Returns the unit of a config or quota key, or null if it is not a duration, size or byte rate. */
export function configUnit(name: string): ConfigUnit | null {
  return UNITS_BY_NAME.find(([pattern]) => pattern.test(name))?.[1] ?? null;
}

export function isTimeUnit(unit: ConfigUnit | null): unit is TimeUnit {
  return unit !== null && unit in TIME_UNIT_MS;
}

/** Whether -1 means that the key sets no limit. */
export function isRetentionKey(name: string): boolean {
  return RETENTION_KEY.test(name);
}

export type ConvertedValue =
  | { readonly value: string; readonly problem: null }
  /** `fraction` means that a valid duration is not a multiple of the key's unit. */
  | { readonly value: null; readonly problem: "syntax" | "fraction" };

/** Like `toConfigValue`, but returns the problem instead of throwing. */
export function convertConfigValue(name: string, text: string): ConvertedValue {
  const unit = configUnit(name);
  if (unit === null) return { value: text, problem: null };
  const input = text.trim();
  if (input === "" || PLAIN_NUMBER.test(input)) return { value: input, problem: null };
  if (isRetentionKey(name) && NO_LIMIT.test(input)) return { value: "-1", problem: null };
  const amount = isTimeUnit(unit)
    ? parseDurationMs(input)
    : parseBytes(unit === "bytes" ? input : input.replace(/\/(s|sec|秒)$/i, ""));
  if (amount === null) return { value: null, problem: "syntax" };
  const factor = isTimeUnit(unit) ? TIME_UNIT_MS[unit] : 1;
  if (amount % factor !== 0) return { value: null, problem: "fraction" };
  return { value: String(amount / factor), problem: null };
}

/**
 * Returns the value to send to Kafka: `3d` becomes `259200000` for `retention.ms` and `72` for
 * `log.retention.hours`, and `forever` becomes `-1`. Plain numbers and the values of keys without a unit
 * are returned unchanged, for the broker to validate. Throws `ConfigError`.
 */
export function toConfigValue(name: string, text: string): string {
  const { value, problem } = convertConfigValue(name, text);
  if (problem === null) return value;
  const unit = configUnit(name);
  const example = isTimeUnit(unit)
    ? "a duration such as 90s, 12h or 3d"
    : "a size such as 1.5GB or 512MiB";
  const fix = problem === "fraction"
    ? `Expected a whole number of ${unit}`
    : `Expected a number of ${unit}, or ${example}`;
  throw new ConfigError(name, `Invalid value ${text} for configuration ${name}: ${fix}`);
}
