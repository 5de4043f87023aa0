/**
 * `--command-config FILE`: reads Kafka client properties, as Kafka's own tools do. Keys that have
 * no effect are accepted, unless they are security settings.
 */
import { parseAddress } from "../../client/address.ts";
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { brokerConfigKey } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { CLIENT_SECURITY_KEYS, mentionsSecureProtocol } from "../../config/security/keys.ts";
import { type CompressionId, compressionId } from "../../protocol/records/compression/codecs.ts";
import { closestMatch } from "../../lib/text/spelling.ts";
import { checkDuplicates } from "../config/duplicates.ts";
import { type ConfigFile, entryLocation, type FileEntry, readConfigFile } from "../config/file.ts";

/** The supported client properties. */
export interface ClientConfig {
  readonly bootstrapServers?: string;
  readonly clientId?: string;
  readonly requestTimeoutMs?: number;
  /** `delivery.timeout.ms`, for `produce` and `import`. */
  readonly deliveryTimeoutMs?: number;
  /** `compression.type`, for `produce` and `import`. */
  readonly compression?: CompressionId;
  /** `isolation.level`, for `consume` and `export`. */
  readonly readsCommitted?: boolean;
  /** The TLS and SASL settings. Absent for a plaintext connection. */
  readonly security?: SecurityEntries;
}

/** Security properties with their file and line numbers. */
export interface SecurityEntries {
  readonly path: string;
  readonly entries: ReadonlyMap<string, FileEntry>;
}

const INT_MAX = 2 ** 31 - 1;

function parseTimeout(value: string): number {
  if (/^\d+$/.test(value) && Number(value) <= INT_MAX) return Number(value);
  throw new Error(`"${value}" is not a number of milliseconds from 0 to ${INT_MAX}`);
}

/** Parsers for the supported keys. Each throws an `Error` that explains an invalid value. */
const SUPPORTED_KEYS: Readonly<Record<string, (value: string) => ClientConfig>> = {
  "bootstrap.servers"(bootstrapServers) {
    bootstrapServers.split(",").forEach(parseAddress);
    return { bootstrapServers };
  },
  "client.id": (clientId) => ({ clientId }),
  "request.timeout.ms": (value) => ({ requestTimeoutMs: parseTimeout(value) }),
  "delivery.timeout.ms": (value) => ({ deliveryTimeoutMs: parseTimeout(value) }),
  "compression.type"(value) {
    const compression = compressionId(value);
    if (compression !== undefined) return { compression };
    throw new Error(`"${value}" is not one of none, gzip, snappy, lz4, zstd`);
  },
  "isolation.level": (value) => ({ readsCommitted: value.toLowerCase() === "read_committed" }),
};

/** Earlier releases ignored these keys, so a file with an invalid value must keep working. */
const LENIENT_KEYS: ReadonlySet<string> = new Set(["delivery.timeout.ms"]);

/** The supported keys, apart from the security settings. */
export const CLIENT_KEYS: readonly string[] = Object.keys(SUPPORTED_KEYS);

const PROTOCOL = "security.protocol";

/** Matches the keys that configure encryption or authentication. */
const SECURITY = /^(ssl|sasl|security)\./;

const JAAS_FILE = "java.security.auth.login.config";

/**
 * Why an unknown key must not be ignored, or null. Without `security.protocol` the connection is
 * plaintext, and without a TLS key it may trust other certificates than intended.
 */
function unknownKeyProblem(
  key: string,
  value: string,
  protocol: string | undefined,
): string | null {
  if (brokerConfigKey(key) !== undefined || CLIENT_SECURITY_KEYS.includes(key)) return null;
  const plain = key.toLowerCase().replace(/[_-]/g, ".");
  const closest = closestMatch(key, [...Object.keys(BROKER_CONFIGS), ...CLIENT_SECURITY_KEYS]);
  if (protocol === undefined) {
    const setsProtocol = closest === PROTOCOL || /(?:^|\.)protocol$/.test(plain);
    if (!setsProtocol || !mentionsSecureProtocol(value)) return null;
    return `unknown key, so the connection would be plaintext; write ${PROTOCOL}`;
  }
  const isUsed = (name: string): boolean =>
    (/^(?:ssl|tls)\./.test(name) && protocol.endsWith("SSL")) ||
    (name.startsWith("sasl.") && protocol.startsWith("SASL"));
  if (!isUsed(plain) && !isUsed(closest ?? "")) return null;
  return closest === null
    ? "unknown security setting; use the keys of Kafka's Java client"
    : `unknown security setting; did you mean ${closest}?`;
}

/** Reads a client properties file. Throws `ConfigError` with the path, line and key. */
export function readClientConfig(path: string, warn: (message: string) => void): ClientConfig {
  return parseClientConfig(readConfigFile(path, "--command-config"), warn);
}

/** Validates client properties. Throws like `readClientConfig`. */
export function parseClientConfig(file: ConfigFile, warn: (message: string) => void): ClientConfig {
  checkDuplicates(file, warn);
  const entries = new Map(file.entries.map((entry) => [entry.key, entry]));
  const protocol = entries.get(PROTOCOL)?.value.trim().toUpperCase();
  const securityEntries = new Map(
    [...entries].filter(([key]) => SECURITY.test(key) || key === JAAS_FILE),
  );
  let config: ClientConfig = protocol === undefined || protocol === "PLAINTEXT"
    ? {}
    : { security: { path: file.path, entries: securityEntries } };
  for (const { key, value, line } of entries.values()) {
    const location = `${entryLocation(file.path, line)}: `;
    const fail = (problem: string): never => {
      throw new ConfigError(key, `${location}${key}: ${problem}`);
    };
    const problem = unknownKeyProblem(key, value, protocol);
    if (problem !== null) fail(problem);
    if (SECURITY.test(key)) {
      // A PLAINTEXT client ignores these keys, which the user may not realize.
      if (protocol === undefined) fail(`it has no effect unless ${PROTOCOL} is set`);
      continue;
    }
    if (Object.hasOwn(SUPPORTED_KEYS, key)) {
      try {
        config = { ...config, ...SUPPORTED_KEYS[key](value.trim()) };
      } catch (error) {
        const hint = /^\s*["']/.test(value)
          ? "; the quotes are part of the value, so remove them"
          : "";
        const reason = (error as Error).message + hint;
        if (!LENIENT_KEYS.has(key)) fail(reason);
        warn(`${location}${key} is ignored: ${reason}`);
      }
      continue;
    }
    const closest = closestMatch(key, [...CLIENT_KEYS, PROTOCOL]);
    if (closest !== null) {
      warn(`${location}unknown key ${key} is ignored; did you mean ${closest}?`);
    }
  }
  return config;
}
