/**
 * `--command-config FILE`: a Kafka client's properties, as for Kafka's own tools. Keys without effect are
 * accepted, but for those that would protect a connection.
 */
import { parseAddress } from "../../client/cluster.ts";
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { brokerConfigKey } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { CLIENT_SECURITY_KEYS, mentionsSecureProtocol } from "../../config/security_keys.ts";
import {
  type CompressionId,
  compressionId,
} from "../../protocol/records/compression/compression.ts";
import { nearest } from "../../lib/text/spelling.ts";
import { checkDuplicates } from "../config/duplicates.ts";
import { type FileEntry, readConfigFile } from "../config/file.ts";

/** The properties that have an effect. */
export interface ClientConfig {
  readonly bootstrapServers?: string;
  readonly clientId?: string;
  readonly requestTimeoutMs?: number;
  /** Of `produce`. */
  readonly compression?: CompressionId;
  /** `isolation.level`, for `consume` and `export`. */
  readonly readsCommitted?: boolean;
  /** How connections are protected, and who logs in; absent where nothing of it is set. */
  readonly security?: SecurityEntries;
}

/** Keys with their values and places. */
export interface SecurityEntries {
  readonly path: string;
  readonly entries: ReadonlyMap<string, FileEntry>;
}

const INT_MAX = 2 ** 31 - 1;

/** The keys that have an effect. Each throws an `Error` that says what is wrong with a value. */
const HONOURED: Readonly<Record<string, (value: string) => ClientConfig>> = {
  "bootstrap.servers"(bootstrapServers) {
    bootstrapServers.split(",").forEach(parseAddress);
    return { bootstrapServers };
  },
  "client.id": (clientId) => ({ clientId }),
  "request.timeout.ms"(value) {
    const requestTimeoutMs = Number(value);
    if (/^\d+$/.test(value) && requestTimeoutMs <= INT_MAX) return { requestTimeoutMs };
    throw new Error(`"${value}" is not a number of milliseconds from 0 to ${INT_MAX}`);
  },
  "compression.type"(value) {
    const compression = compressionId(value);
    if (compression !== undefined) return { compression };
    throw new Error(`"${value}" is none of none, gzip, snappy, lz4, zstd`);
  },
  "isolation.level": (value) => ({ readsCommitted: value.toLowerCase() === "read_committed" }),
};

const PROTOCOL = "security.protocol";

/** Keys that say how a connection is protected, or who the client is. */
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
  const meant = nearest(key, [...Object.keys(BROKER_CONFIGS), ...CLIENT_SECURITY_KEYS]);
  if (protocol === undefined) {
    const setsProtocol = meant === PROTOCOL || /(?:^|\.)protocol$/.test(plain);
    if (!setsProtocol || !mentionsSecureProtocol(value)) return null;
    return `unknown key, so the connection would be plaintext; write ${PROTOCOL}`;
  }
  const isUsed = (name: string): boolean =>
    (/^(?:ssl|tls)\./.test(name) && protocol.endsWith("SSL")) ||
    (name.startsWith("sasl.") && protocol.startsWith("SASL"));
  if (!isUsed(plain) && !isUsed(meant ?? "")) return null;
  return meant === null
    ? "unknown security setting; use the keys of Kafka's Java client"
    : `unknown security setting; did you mean ${meant}?`;
}

/** Reads a client's properties. Throws `ConfigError`, which names file, line and key. */
export function readClientConfig(path: string, warn: (message: string) => void): ClientConfig {
  const file = readConfigFile(path, "--command-config");
  checkDuplicates(file, warn);
  const entries = new Map(file.entries.map((entry) => [entry.key, entry]));
  const protocol = entries.get(PROTOCOL)?.value.trim().toUpperCase();
  const protecting = new Map(
    [...entries].filter(([key]) => SECURITY.test(key) || key === JAAS_FILE),
  );
  let config: ClientConfig = protocol === undefined || protocol === "PLAINTEXT"
    ? {}
    : { security: { path: file.path, entries: protecting } };
  for (const { key, value, line } of entries.values()) {
    const place = `${file.path}:${line}: `;
    const fail = (problem: string): never => {
      throw new ConfigError(key, `${place}${key}: ${problem}`);
    };
    const problem = unknownKeyProblem(key, value, protocol);
    if (problem !== null) fail(problem);
    if (SECURITY.test(key)) {
      // A client for PLAINTEXT acts on none of them, and whoever set them may not know.
      if (protocol === undefined) fail(`it has no effect as long as ${PROTOCOL} is not set`);
      continue;
    }
    if (Object.hasOwn(HONOURED, key)) {
      try {
        config = { ...config, ...HONOURED[key](value.trim()) };
      } catch (error) {
        fail((error as Error).message);
      }
      continue;
    }
    const meant = nearest(key, [...Object.keys(HONOURED), PROTOCOL]);
    if (meant !== null) warn(`${place}unknown key ${key} is ignored; did you mean ${meant}?`);
  }
  return config;
}
