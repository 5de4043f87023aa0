/** Describes config keys and their values in the format of Kafka Connect's REST API. */
import { type ConfigDef, type ConfigKey, type KeyType, parseList } from "../config/config_def.ts";

export interface KeyInfo {
  readonly name: string;
  readonly type: KeyType;
  readonly required: boolean;
  readonly default_value: string | null;
  readonly importance: string;
  readonly documentation: string;
  readonly group: string | null;
  readonly order_in_group: number;
  readonly width: string;
  readonly display_name: string;
  readonly dependents: readonly string[];
}

export interface ValueInfo {
  readonly name: string;
  /** Variables are not resolved, and passwords are hidden. */
  readonly value: string | null;
  readonly recommended_values: readonly string[];
  readonly errors: readonly string[];
  readonly visible: boolean;
  /** Kafka Connect has no warnings, so the field is omitted if there are none. */
  readonly warnings?: readonly string[];
}

export interface ValidationReport {
  /** The value of `connector.class`. */
  readonly name: string;
  readonly error_count: number;
  readonly groups: readonly string[];
  readonly configs: readonly { readonly definition: KeyInfo | null; readonly value: ValueInfo }[];
}

const NO_ORDER = -1;

export function describeKeys(definitions: ConfigDef): KeyInfo[] {
  const groupSizes = new Map<string, number>();
  return Object.entries(definitions).map(([name, key]) => {
    const { group } = key;
    if (group !== undefined) groupSizes.set(group, (groupSizes.get(group) ?? 0) + 1);
    return {
      name,
      type: key.type,
      required: key.default === undefined,
      default_value: formatValue(key, key.default ?? null),
      importance: key.importance ?? "MEDIUM",
      documentation: key.doc,
      group: group ?? null,
      order_in_group: group === undefined ? NO_ORDER : groupSizes.get(group)!,
      width: "NONE",
      display_name: name,
      dependents: [],
    };
  });
}

/** Returns the canonical text of a value, as Kafka prints it after parsing. */
export function formatValue({ type }: ConfigKey<unknown>, value: string | null): string | null {
  if (value === null) return null;
  const text = value.trim();
  switch (type) {
    case "PASSWORD":
      return "[hidden]";
    case "BOOLEAN":
      return /^(true|false)$/i.test(text) ? text.toLowerCase() : text;
    case "SHORT":
    case "INT":
    case "LONG":
      return /^[+-]?\d{1,32}$/.test(text) ? String(BigInt(text)) : text;
    case "LIST":
      return parseList(text).join(",");
    default:
      return text;
  }
}
