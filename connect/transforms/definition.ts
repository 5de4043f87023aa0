/** Builds transformation plugins, and declares the config keys that several of them have. */
import { LRUCache } from "lru-cache";
import {
  type ConfigDef,
  type ConfigKey,
  customKey,
  InvalidValue,
  key,
  type KeyOptions,
  parseConfig,
  type Parsed,
  parseList,
} from "../config/config_def.ts";
import type { JavaPattern } from "../config/java_pattern.ts";
import { ConfigError } from "../data/errors.ts";
import type { ConnectRecord, Header, SchemaAndValue } from "../data/record.ts";
import type { Schema } from "../data/schema.ts";
import type { Value } from "../data/value.ts";
import type { PluginContext, TransformationPlugin } from "../plugins/plugin.ts";

const CACHED_ROUTES_MAX = 1024;
const CACHED_ROUTE_CHARACTERS_MAX = 256 * 1024;

export type RecordPart = "key" | "value";
export type RecordTransform = (record: ConnectRecord) => ConnectRecord | null;

export interface TransformedPart extends SchemaAndValue {
  /** Replaces the record's headers. */
  readonly headers?: readonly Header[];
}

export type PartTransform = (
  schema: Schema | null,
  value: Value,
  record: ConnectRecord,
) => TransformedPart;

export function transformation<D extends ConfigDef>(
  config: D,
  compile: (settings: Parsed<D>, context: PluginContext) => RecordTransform,
): TransformationPlugin {
  return {
    type: "transformation",
    config,
    create: (raw, context) => ({ apply: compile(parseConfig(config, raw), context) }),
  };
}

/** Defines a transformation that has a `$Key` and a `$Value` class. */
export function partTransformation<D extends ConfigDef>(
  config: D,
  compile: (settings: Parsed<D>, context: PluginContext) => PartTransform,
): (part: RecordPart) => TransformationPlugin {
  return (part) =>
    transformation(config, (settings, context) => {
      const transform = compile(settings, context);
      return (record) => {
        const { schema, value, headers = record.headers } = part === "key"
          ? transform(record.keySchema, record.key, record)
          : transform(record.valueSchema, record.value, record);
        return part === "key"
          ? { ...record, keySchema: schema, key: value, headers }
          : { ...record, valueSchema: schema, value, headers };
      };
    });
}

export const NULL_DEFAULT_CONFIG = {
  "replace.null.with.default": key.boolean({
    doc: "Replace a null field with the default of its schema.",
    default: "true",
  }),
};

export function nonEmpty(text: string): string {
  if (text === "") throw new InvalidValue("String must be non-empty");
  return text;
}

/** Splits like Java's `String.split`, which drops empty strings at the end. */
export function splitAt(text: string, separator: string): string[] {
  const parts = text.split(separator);
  while (text !== "" && parts.at(-1) === "") parts.pop();
  return parts;
}

/** Parses a list of distinct, non-empty names. */
export function parseNames(text: string): readonly string[] {
  const names = [...new Set(parseList(text))];
  if (names.includes("")) throw new InvalidValue("Values must not be empty");
  return names;
}

/** Declares a required list of at least one name. */
export function namesKey(doc: string): ConfigKey<readonly string[]> {
  return customKey("LIST", { doc, importance: "HIGH" }, (text) => {
    if (text === "") throw new InvalidValue("The list must not be empty");
    return parseNames(text);
  });
}

/** Like `key.oneOf`, but case-sensitive. */
export function choiceKey<const C extends string>(
  choices: readonly C[],
  options: KeyOptions & { readonly default?: C },
): ConfigKey<C> {
  const parse = (text: string): C => {
    if (choices.includes(text as C)) return text as C;
    throw new InvalidValue(`String must be one of: ${choices.join(", ")}`);
  };
  return { ...options, type: "STRING", choices, parse };
}

export function invalidKey(name: string, value: string, reason: string): ConfigError {
  return new ConfigError(name, `Invalid value ${value} for configuration ${name}: ${reason}`);
}

/** Compiles a value whose meaning depends on other keys, and reports `InvalidValue` for its key. */
export function compileKey<T>(name: string, value: string, compile: (value: string) => T): T {
  try {
    return compile(value);
  } catch (error) {
    if (!(error instanceof InvalidValue)) throw error;
    throw invalidKey(name, value, error.message);
  }
}

/** Returns a function that rewrites a name if the whole of it matches, and otherwise returns null. */
export function compileRoute(
  pattern: JavaPattern,
  replacementKey: string,
  replacement: string,
): (name: string) => string | null {
  const replace = compileKey(replacementKey, replacement, (text) => pattern.replacer(text));
  const routes = new LRUCache<string, { readonly target: string | null }>({
    max: CACHED_ROUTES_MAX,
    maxSize: CACHED_ROUTE_CHARACTERS_MAX,
    sizeCalculation: ({ target }, name) => 1 + name.length + (target?.length ?? 0),
  });
  return (name) => {
    let route = routes.get(name);
    if (route === undefined) {
      routes.set(name, route = { target: pattern.matches(name) ? replace(name) : null });
    }
    return route.target;
  };
}
