/**
 * API keys are stored in the metadata as cluster-wide broker configs, so they reach every node
 * immediately. The config name ends with the key's name, and the value holds its role and the hash
 * of its secret.
 */
import { parsePlainJson } from "../lib/text/plain_json.ts";
import { type ConfigKey, password } from "./define.ts";

/** Roles in ascending order; each includes the previous ones. ACLs can restrict a role further. */
export const ROLES = ["view", "read", "write", "admin"] as const;
export type Role = typeof ROLES[number];

const PREFIX = "takhin.api.key.";

/**
 * Valid key names. The name is part of the key itself, so it must be safe in headers and cookies.
 */
const NAME = /^[A-Za-z0-9][A-Za-z0-9.-]{0,63}$/;
export const API_KEY_NAME_RULE = "up to 64 letters, digits, dots and hyphens";

/** The non-secret attributes of a key. Times are in ISO 8601 format. */
export interface ApiKeyInfo {
  readonly role: Role;
  /** The principal whose ACLs apply, such as `User:alice`. Defaults to `ApiKey:NAME`. */
  readonly principal?: string;
  readonly created: string;
  /** Absent if the key never expires. */
  readonly expires?: string;
}

/** Adds the salt and the hash of the key's secret, both in base64. */
export interface ApiKeyValue extends ApiKeyInfo {
  readonly salt: string;
  readonly hash: string;
}

export const isApiKeyName = (name: string) => NAME.test(name);

/** Returns the name of the config that stores a key. */
export const apiKeyConfig = (name: string) => PREFIX + name;

/** Returns the name of the key that a config stores, or null if it is not an API key config. */
export function apiKeyNameOf(config: string): string | null {
  const name = config.startsWith(PREFIX) ? config.slice(PREFIX.length) : "";
  return isApiKeyName(name) ? name : null;
}

const isTime = (value: unknown) => typeof value === "string" && !Number.isNaN(Date.parse(value));
const isPrincipal = (value: unknown) => typeof value === "string" && /^[^:]+:./.test(value);

/** Parses the value of an API key config. Throws `SyntaxError` if it is invalid. */
export function parseApiKeyValue(text: string): ApiKeyValue {
  const value = parsePlainJson(text);
  const isValid = typeof value === "object" && value !== null && ROLES.includes(value.role) &&
    (value.principal === undefined || isPrincipal(value.principal)) && isTime(value.created) &&
    (value.expires === undefined || isTime(value.expires)) &&
    [value.salt, value.hash].every((each) => typeof each === "string");
  if (!isValid) throw new SyntaxError("invalid API key");
  for (const each of [value.salt, value.hash]) Uint8Array.fromBase64(each);
  return value;
}

/**
 * Returns the principal that a key acts as, unless that is its own. A Kafka controller stores any
 * value, and an invalid one authenticates no client.
 */
export function storedKeyPrincipal(text: string): string | undefined {
  try {
    return parseApiKeyValue(text).principal;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function apiKeyProblem(text: string): string | null {
  try {
    parseApiKeyValue(text);
    return null;
  } catch {
    return "create API keys with `takhin api-key create`";
  }
}

/** Returns the value without its salt and hash. */
function redact(text: string): string {
  const { salt: _, hash: __, ...info } = parseApiKeyValue(text);
  return JSON.stringify(info);
}

/** The declaration shared by all API key configs. */
export const API_KEY_CONFIG: ConfigKey = password(null, {
  doc: "An API key: its role, principal and expiry time, and the salted hash of its secret.",
  update: "cluster-wide",
  check: apiKeyProblem,
  redact,
});
