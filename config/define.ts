/**
 * Config key declarations: type, default, valid values, update mode, description and, if Takhin
 * ignores the key, the reason.
 *
 * Values are stored as strings in the form that Kafka reports; `parse.ts` converts them to numbers,
 * lists and so on.
 */

/** Kafka's config types (`ConfigDef.Type`), as DescribeConfigs names them. */
export type ConfigType =
  | "boolean"
  | "string"
  | "int"
  | "short"
  | "long"
  | "double"
  | "list"
  | "class"
  | "password";

/** Kafka's dynamic update mode of a broker key (`ALL_DYNAMIC_CONFIGS`). */
export type UpdateMode = "read-only" | "per-broker" | "cluster-wide";

/** Marks a key that has no default and must be set. */
export const REQUIRED: unique symbol = Symbol("required");

export interface ConfigOptions {
  /**
   * What the key does, with its unit. Shown by DescribeConfigs, `config list` and the configuration
   * reference.
   */
  readonly doc: string;
  /** The inclusive range of valid numbers. */
  readonly min?: number;
  readonly max?: number;
  /** An additional valid number outside `min..max`, such as -1 for gzip. */
  readonly or?: number;
  /** The valid strings, or the valid elements of a list. */
  readonly in?: readonly string[];
  /** Matches `in` case-insensitively. */
  readonly ignoreCase?: true;
  /** The value must not be empty. */
  readonly nonEmpty?: true;
  /** A custom check. Returns the problem with the value, or null if it is valid. */
  readonly check?: (value: string) => string | null;
  /** Returns the non-secret part of a secret value. */
  readonly redact?: (value: string) => string;
  /** The value contains paths, in which `~` expands to the home directory. */
  readonly isPath?: true;
  readonly update?: UpdateMode;
  /** Kafka hides the key from DescribeConfigs. */
  readonly internal?: true;
  /**
   * Why Takhin ignores the key; absent if it is implemented. Set by `safeToIgnore` or
   * `securityRelevant`.
   */
  readonly unused?: string;
  /**
   * Whether ignoring a value can weaken authentication, authorization or encryption. Every unused key
   * has this. A key that is implemented for some values only has a rule without `unused`. An
   * implemented security key is harmless if a node may start although the key is misplaced.
   */
  readonly ifIgnored?: "harmless" | SecurityRule;
}

/** Where a value applies: the node as a whole, a listener, or an outgoing connection. */
export interface KeyScope {
  /** Whether this is an outgoing connection, from a command or to another node. */
  readonly isClient: boolean;
  readonly usesTls: boolean;
  /** The SASL mechanism, or null if there is no SASL authentication. */
  readonly mechanism: string | null;
}

/**
 * Returns why Takhin cannot honor a value and how to fix it, or null if the value is safe. The value is
 * canonical, and neither empty nor the default. The result must not contain secrets.
 */
export type SecurityRule = (value: string, scope: KeyScope) => string | null;

/** Declares a key that Takhin ignores without any loss of security. */
export function safeToIgnore(reason: string): Pick<ConfigOptions, "unused" | "ifIgnored"> {
  return { unused: reason, ifIgnored: "harmless" };
}

/** Declares a key that Takhin does not implement, and rejects the values that `rule` objects to. */
export function securityRelevant(
  reason: string,
  rule: SecurityRule,
): Pick<ConfigOptions, "unused" | "ifIgnored"> {
  return { unused: reason, ifIgnored: rule };
}

/** Rejects every Java class except those whose behavior is built in. `fix` completes the message. */
export function onlyBuiltIn(builtIn: readonly string[], fix: string): SecurityRule {
  return (value) =>
    builtIn.includes(value) ? null : `Takhin cannot load the Java class ${value}; ${fix}`;
}

/** Rejects a list with a repeated entry. */
export function checkDistinct(value: string): string | null {
  const entries = value.split(",").map((entry) => entry.trim());
  return new Set(entries).size === entries.length ? null : "must not contain duplicate entries";
}

/** The declaration of one key. */
export interface ConfigKey<Type extends ConfigType = ConfigType> extends ConfigOptions {
  readonly type: Type;
  /** The default as a string, or null if the key is unset by default. */
  readonly default: string | null | typeof REQUIRED;
}

/** Declared keys by name. */
export type ConfigKeys = Readonly<Record<string, ConfigKey>>;

/** The names of the keys that have one of the given types. */
export type KeysOfType<Keys extends ConfigKeys, Type extends ConfigType> = {
  [Name in keyof Keys]: Keys[Name]["type"] extends Type ? Name : never;
}[keyof Keys];

export type NumberType = "int" | "short" | "long" | "double";
export type TextType = "string" | "class" | "password";

/** Returns the declaration of a key, or undefined if the name is unknown. */
export function declaredKey(keys: ConfigKeys, name: string): ConfigKey | undefined {
  // An untrusted name may be an inherited property, such as "constructor".
  return Object.hasOwn(keys, name) ? keys[name] : undefined;
}

type Default = string | number | boolean | null | typeof REQUIRED;

/** Creates the function that declares keys of one type. */
const declare =
  <Type extends ConfigType, Value extends Default>(type: Type) =>
  (value: Value, options: ConfigOptions): ConfigKey<Type> => {
    const text = value === null || value === REQUIRED ? value : String(value);
    return { type, default: text as ConfigKey["default"], ...options };
  };

export const boolean = declare<"boolean", boolean>("boolean");
export const string = declare<"string", string | null>("string");
export const int = declare<"int", number | null | typeof REQUIRED>("int");
export const short = declare<"short", number>("short");
/** Pass the default as a string if it exceeds the safe integer range. */
export const long = declare<"long", number | string | null>("long");
/** The default is a string, because Java and JavaScript format large doubles differently. */
export const double = declare<"double", string | null>("double");
/** A comma-separated list. The default is a string. */
export const list = declare<"list", string | null | typeof REQUIRED>("list");
/** The name of a Java class. */
export const className = declare<"class", string | null>("class");
/** A secret, which is never displayed. */
export const password = declare<"password", string | null>("password");

/** The largest int64, which many keys use for "no limit". */
export const MAX_LONG = "9223372036854775807";
export const MAX_INT = 2147483647;

/** Common reasons why a key has no effect. */
export const UNUSED = {
  threads: "Takhin has no such thread pool to size.",
  jvm: "Takhin does not run on the JVM, so Java classes and runtime settings do not apply.",
  assertions: "Nodes obtain OAuth tokens with a client ID and secret, not with assertions.",
  tickets: "The Kerberos library obtains a ticket when authentication needs one.",
  tokenRenewal: "Tokens and signing keys are fetched when authentication needs them.",
  scopes: "Takhin does not use a token's scope.",
  earlyStart: "Controller listeners always start first.",
  certificates: "Names can change if the new certificate is valid for the same roles.",
  remotePlugins: "Tiered storage is built in and needs no plugin; see takhin.remote.url.",
  metrics: "Takhin exports cumulative counters, from which Prometheus computes rates.",
  purgatory: "Takhin has no request purgatory to purge.",
  socketBuffers: "Deno does not let a server set its socket buffer sizes.",
  warmup: "The sticky assignor assigns no warm-up tasks.",
  kafkaTests: "Only Kafka's own tests use it.",
} as const;
