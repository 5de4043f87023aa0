/** Validates config values and converts them to the canonical form that Kafka reports. */
import type { ConfigKey, ConfigType } from "./define.ts";

/** An invalid config value. The message names the key and the accepted values. */
export class ConfigError extends Error {
  override name = "ConfigError";
  constructor(readonly key: string, problem: string) {
    super(problem);
  }
}

/** A config error that Kafka reports as INVALID_REQUEST instead of INVALID_CONFIG. */
export class ConfigRequestError extends ConfigError {
  override name = "ConfigRequestError";
}

const INTEGER_BOUNDS: Partial<Record<ConfigType, readonly [bigint, bigint]>> = {
  short: [-32768n, 32767n],
  int: [-2147483648n, 2147483647n],
  long: [-9223372036854775808n, 9223372036854775807n],
};

/** Lists that may contain duplicates. Kafka removes duplicates from all other lists. */
const REPEATING_LISTS = new Set([
  "controller.quorum.voters",
  "controller.quorum.bootstrap.servers",
  "leader.replication.throttled.replicas",
  "follower.replication.throttled.replicas",
]);

/**
 * Validates a value against its key's declaration and returns it in canonical form: trimmed, and
 * with list elements separated by single commas. Throws `ConfigError`.
 */
export function canonicalValue(name: string, key: ConfigKey, text: string): string {
  const trimmed = text.trim();
  const fail = (problem: string): never => {
    const displayValue = key.type === "password" ? "[hidden]" : key.redact?.(text) ?? text;
    throw new ConfigError(
      name,
      `Invalid value ${displayValue} for configuration ${name}: ${problem}`,
    );
  };
  switch (key.type) {
    case "boolean": {
      const lower = trimmed.toLowerCase();
      if (lower !== "true" && lower !== "false") fail("Expected value to be either true or false");
      return lower;
    }
    case "short":
    case "int":
    case "long":
      return canonicalInteger(key, trimmed, fail);
    case "double":
      return canonicalDouble(key, trimmed, fail);
    case "list":
      return canonicalList(name, key, trimmed, fail);
    default:
      checkString(key, trimmed, fail);
      return trimmed;
  }
}

/** Whether `canonicalValue` would remove duplicates from this value. */
export function hasDuplicateElements(name: string, key: ConfigKey, text: string): boolean {
  if (key.type !== "list" || REPEATING_LISTS.has(name)) return false;
  const elements = listOf(text).map((element) => element.trim());
  return new Set(elements).size < elements.length;
}

type Fail = (problem: string) => never;

function notANumber({ type }: ConfigKey, text: string): string {
  const hint = text === "" ? "; remove the key to use its default" : "";
  return `Not a number of type ${type.toUpperCase()}${hint}`;
}

function canonicalInteger(key: ConfigKey, text: string, fail: Fail): string {
  if (!/^[+-]?\d+$/.test(text)) fail(notANumber(key, text));
  const value = BigInt(text);
  const [min, max] = INTEGER_BOUNDS[key.type]!;
  if (value < min || value > max) {
    fail(`Not a number of type ${key.type.toUpperCase()} (from ${min} to ${max})`);
  }
  checkRange(key, Number(value), fail);
  return String(value);
}

function canonicalDouble(key: ConfigKey, text: string, fail: Fail): string {
  if (!/^[+-]?(Infinity|(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?)$/.test(text)) {
    fail(notANumber(key, text));
  }
  const value = Number(text);
  checkRange(key, value, fail);
  return javaDouble(value);
}

function checkRange(key: ConfigKey, value: number, fail: Fail): void {
  if (value === key.or) return;
  if (key.min !== undefined && value < key.min) fail(`Value must be at least ${key.min}`);
  if (key.max !== undefined && value > key.max) fail(`Value must be no more than ${key.max}`);
}

function canonicalList(name: string, key: ConfigKey, text: string, fail: Fail): string {
  const elements = listOf(text).map((element) => element.trim());
  const mayRepeat = REPEATING_LISTS.has(name);
  const values = mayRepeat ? elements : [...new Set(elements)];
  if (key.nonEmpty && values.length === 0) fail("Value must not be empty");
  if (!mayRepeat && values.includes("")) fail("List values must not be empty");
  for (const value of values) {
    if (key.in !== undefined && !key.in.includes(value)) {
      fail(`Each value must be one of: ${key.in.join(", ")}`);
    }
  }
  const problem = key.check?.(elements.join(","));
  if (problem) fail(problem);
  return values.join(",");
}

function checkString(key: ConfigKey, text: string, fail: Fail): void {
  if (key.nonEmpty && text === "") fail("Value must not be empty");
  if (key.in !== undefined) {
    const fold = (value: string) => key.ignoreCase ? value.toUpperCase() : value;
    if (!key.in.some((allowed) => fold(allowed) === fold(text))) {
      fail(`String must be one of: ${key.in.join(", ")}`);
    }
  }
  const problem = key.check?.(text);
  if (problem) fail(problem);
}

/**
 * Formats a double like Java: always with a fraction, and in `E` notation if it is very large or
 * small.
 */
function javaDouble(value: number): string {
  if (!Number.isFinite(value)) return String(value);
  const magnitude = Math.abs(value);
  if (magnitude !== 0 && (magnitude >= 1e7 || magnitude < 1e-3)) {
    const [digits, exponent] = value.toExponential().split("e");
    return `${digits.includes(".") ? digits : `${digits}.0`}E${Number(exponent)}`;
  }
  return Number.isInteger(value) ? `${value}.0` : String(value);
}

/** Parses a canonical number. Integers outside the safe range become Infinity or -Infinity. */
export function numberOf(canonical: string): number {
  const value = Number(canonical);
  if (Number.isSafeInteger(value) || !/^-?\d+$/.test(canonical)) return value;
  return value > 0 ? Infinity : -Infinity;
}

/** Splits a canonical list into its elements. */
export function listOf(canonical: string): string[] {
  return canonical === "" ? [] : canonical.split(",");
}

export interface ServerAddress {
  readonly host: string;
  readonly port: number;
}

/** Parses a validated `[protocol://]host:port`. The host is returned without IPv6 brackets. */
export function addressOf(canonical: string): ServerAddress {
  const colon = canonical.lastIndexOf(":");
  const host = canonical.slice(0, colon).replace(/^[^/]*:\/\//, "").replace(/^\[(.*)\]$/, "$1");
  return { host, port: Number(canonical.slice(colon + 1)) };
}
