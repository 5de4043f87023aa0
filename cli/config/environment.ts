/** Maps environment variables to config keys. */
import { BROKER_CONFIGS, type BrokerConfigName } from "../../config/broker/mod.ts";
import {
  type ListenerKey,
  listenerKeyName,
  MECHANISM_PREFIXES,
  parseListenerNames,
  supportsPrefix,
} from "../../config/listener_keys.ts";
import { ConfigError } from "../../config/parse.ts";
import { ENVIRONMENT_PREFIX, environmentName } from "./keys.ts";

const KEY_NAMES = Object.keys(BROKER_CONFIGS) as BrokerConfigName[];
const KEYS_BY_VARIABLE: ReadonlyMap<string, string> = new Map(
  KEY_NAMES.map((key) => [environmentName(key), key]),
);

const LISTENER_VARIABLE = `${ENVIRONMENT_PREFIX}LISTENER_NAME_`;

/** The keys whose values name listeners. */
export const LISTENER_KEYS: readonly string[] = [
  "listeners",
  "listener.security.protocol.map",
  "controller.listener.names",
];

/** Names to try if no configured listener matches: HTTP, that of `--nodes`, and Kafka's defaults. */
const COMMON_LISTENERS = ["http", "controller", "plaintext", "ssl", "sasl_plaintext", "sasl_ssl"];

/** Decodes a name as Apache Kafka's Docker image does: `_` is `.`, `__` is `_`, and `___` is `-`. */
export function decodeVariable(name: string): string {
  const separators: Readonly<Record<string, string>> = { "_": ".", "__": "_", "___": "-" };
  return name.toLowerCase().replace(/_{1,3}/g, (run) => separators[run]);
}

export function isListenerVariable(variable: string): boolean {
  return variable.startsWith(LISTENER_VARIABLE);
}

/**
 * The key that a `TAKHIN_` variable sets. `listenerValues` are the values of `LISTENER_KEYS`; with them,
 * a single `_` also matches `_` and `-` in the names of listeners and mechanisms.
 * Throws `ConfigError` if the variable is ambiguous.
 */
export function keyOfVariable(variable: string, listenerValues: readonly string[]): string {
  const decoded = decodeVariable(variable.slice(ENVIRONMENT_PREFIX.length));
  if (!isListenerVariable(variable)) return KEYS_BY_VARIABLE.get(variable) ?? decoded;
  const configured = matchingKeys(variable, listenerValues.flatMap(parseListenerNames));
  const matches = configured.length > 0 ? configured : matchingKeys(variable, COMMON_LISTENERS);
  const supported = matches.filter(supportsPrefix);
  const names = (supported.length > 0 ? supported : matches).map(listenerKeyName);
  const exact = names.filter((name) => environmentName(name) === variable);
  const candidates = variable.includes("__") && exact.length > 0 ? exact : names;
  if (candidates.length <= 1) return candidates[0] ?? decoded;
  throw new ConfigError(
    decoded,
    `${variable}: it could set ${candidates.join(" or ")}; write __ for _ and ___ for - in the ` +
      "listener's name, or set the key in a file",
  );
}

/** The prefixed keys that differ from a variable only in their separators. */
function matchingKeys(variable: string, listeners: readonly string[]): ListenerKey[] {
  const loose = (name: string): string => name.toUpperCase().replace(/[._-]+/g, "_");
  const normalized = loose(variable);
  const bases = KEY_NAMES.filter((base) => normalized.endsWith(`_${loose(base)}`));
  return [...new Set(listeners)]
    .flatMap((listener) =>
      [null, ...MECHANISM_PREFIXES].flatMap((mechanism) =>
        bases.map((base): ListenerKey => ({ listener, mechanism, base }))
      )
    )
    .filter((key) => loose(environmentName(listenerKeyName(key))) === normalized);
}
