/** A profile: Kafka client properties, and the URL and credentials of the cluster's HTTP API. */
import { brokerConfigKey } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { CLIENT_SECURITY_KEYS } from "../../config/security/keys.ts";
import { isWorldReadable } from "../../lib/fs/file_permissions.ts";
import { closestMatch } from "../../lib/text/spelling.ts";
import { type ConfigFile, entryLocation, readConfigFile } from "../config/file.ts";
import { CLIENT_KEYS, type ClientConfig, parseClientConfig } from "../connection/client_config.ts";
import { existingProfilePath } from "./store.ts";

export const BOOTSTRAP_KEY = "bootstrap.servers";

export const HttpKey = {
  URL: "takhin.http.url",
  API_KEY: "takhin.http.api.key",
  CA_FILE: "takhin.http.ca.file",
} as const;

const HTTP_KEYS: readonly string[] = Object.values(HttpKey);

export interface Profile {
  readonly name: string;
  readonly config: ClientConfig & { readonly bootstrapServers: string };
  readonly http: { readonly url?: string; readonly apiKey?: string; readonly caFile?: string };
}

/** Whether a key has an effect in a profile. */
export function isProfileKey(key: string): boolean {
  return [...CLIENT_KEYS, ...CLIENT_SECURITY_KEYS, ...HTTP_KEYS].includes(key) ||
    (/^(?:ssl|sasl|java\.security)\./.test(key) && brokerConfigKey(key) !== undefined);
}

export function closestProfileKey(key: string): string | null {
  return closestMatch(key, [...CLIENT_KEYS, ...CLIENT_SECURITY_KEYS, ...HTTP_KEYS]);
}

/** Unknown keys and URLs with a user or a query count as secret, because they may hold a password. */
export function isSecret(key: string, value: string): boolean {
  return !isProfileKey(key) || key === HttpKey.API_KEY ||
    brokerConfigKey(key)?.type === "password" || /:\/\/.*[@?]/s.test(value);
}

/** The messages omit the value, which may be a misplaced secret. */
function httpProblem(key: string, value: string): string | null {
  if (key === HttpKey.API_KEY && !/^[\x21-\x7e]+$/.test(value)) {
    return "expected an API key and nothing else";
  }
  if (key === HttpKey.URL && !(/^https?:\/\/[^\s@?#]+$/.test(value) && URL.canParse(value))) {
    return "expected a URL such as https://host:8080, without a user or password";
  }
  return null;
}

/** Throws `ConfigError` with the path, line and key. */
export function parseProfile(
  name: string,
  file: ConfigFile,
  warn: (message: string) => void,
): Profile {
  const config = parseClientConfig(file, warn);
  const { bootstrapServers } = config;
  if (bootstrapServers === undefined) {
    throw new ConfigError(
      BOOTSTRAP_KEY,
      `${file.path}: ${BOOTSTRAP_KEY} is missing; set it with --bootstrap-server in ` +
        "`takhin profile create` or `set`",
    );
  }
  const valueOf = (key: string): string | undefined => {
    const entry = file.entries.findLast((each) => each.key === key);
    if (entry === undefined) return undefined;
    const problem = httpProblem(key, entry.value.trim());
    if (problem === null) return entry.value.trim();
    throw new ConfigError(key, `${entryLocation(file.path, entry.line)}: ${key}: ${problem}`);
  };
  const http = {
    url: valueOf(HttpKey.URL)?.replace(/\/+$/, ""),
    apiKey: valueOf(HttpKey.API_KEY),
    caFile: valueOf(HttpKey.CA_FILE),
  };
  return { name, config: { ...config, bootstrapServers }, http };
}

/** Reads a profile's file without validating it, so that an invalid profile can be repaired. */
export function readProfileFile(name: string, origin?: string): ConfigFile {
  return readConfigFile(existingProfilePath(name, origin), `profile ${name}`);
}

/** Throws `ArgumentError` if the profile does not exist, and `ConfigError` if it is invalid. */
export function readProfile(
  name: string,
  origin: string,
  warn: (message: string) => void,
): Profile {
  const file = readProfileFile(name, origin);
  const hasSecrets = file.entries.some(({ key, value }) =>
    isProfileKey(key) && isSecret(key, value)
  );
  if (hasSecrets && isWorldReadable(file.path)) {
    warn(`${file.path} contains secrets, but every user can read it; run chmod 600 on it`);
  }
  return parseProfile(name, file, warn);
}
