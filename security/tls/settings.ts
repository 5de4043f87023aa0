/** Builds TLS settings from the `ssl.*` keys and the files that they refer to. */
import type { BrokerConfigName, BrokerTextName } from "../../config/broker/mod.ts";
import type { ListenerConfig } from "../../config/listener_config.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { CIPHER_SUITES } from "../../lib/tls/tls_ciphers.ts";
import type { TlsClientSettings, TlsPolicy, TlsSettings } from "../../lib/tls/tls_settings.ts";
import {
  identityFromPem,
  readIdentity,
  readTrusted,
  type Store,
  type StoreType,
  type TlsIdentity,
} from "./stores.ts";

const STORE_TYPES: readonly StoreType[] = ["PEM", "PKCS12", "JKS"];
const VERSIONS = ["TLSv1.2", "TLSv1.3"] as const;
const NEWLINE = 0x0a;

/** Whether a client certificate is required, optional, or not requested (`ssl.client.auth`). */
export type ClientAuth = "required" | "requested" | "none";

export interface TlsSource {
  readonly config: ListenerConfig;
  readonly files: FileSystem;
  readonly clientAuth: ClientAuth;
}

/** Reads a file, or a directory with `tls.key` and `tls.crt`, which is how Kubernetes mounts a TLS Secret. */
function readKeystore(files: FileSystem, path: string): Uint8Array {
  if (!files.status(path)?.isDirectory) return files.readFile(path);
  const [key, chain] = ["tls.key", "tls.crt"].map((name) => files.readFile(joinPath(path, name)));
  return Uint8Array.from([...key, NEWLINE, ...chain]);
}

/**
 * Loads the store that `ssl.keystore.*` or `ssl.truststore.*` configures, or returns null if there
 * is none.
 */
function loadStore(
  { config, files }: Pick<TlsSource, "config" | "files">,
  kind: "keystore" | "truststore",
): Store | null {
  const location = `ssl.${kind}.location` as const;
  const path = config.text(location);
  if (path === null) return null;
  const type = config.text(`ssl.${kind}.type`)!.toUpperCase() as StoreType;
  if (!STORE_TYPES.includes(type)) {
    config.reject(`ssl.${kind}.type`, `it must be one of ${STORE_TYPES.join(", ")}`);
  }
  try {
    const content = kind === "keystore" ? readKeystore(files, path) : files.readFile(path);
    return { type, content, password: config.text(`ssl.${kind}.password`) };
  } catch (error) {
    return config.reject(location, `cannot read ${path}: ${(error as Error).message}`);
  }
}

/** Runs `read`, converting a `SyntaxError` to a `ConfigError` for `key`. */
async function withConfigError<T>(
  config: ListenerConfig,
  key: BrokerConfigName,
  read: () => T | Promise<T>,
): Promise<T> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const path = config.text(key as BrokerTextName);
    const prefix = key.endsWith("location") ? `cannot use ${path}: ` : "";
    return config.reject(key, `${prefix}${error.message}`);
  }
}

/**
 * Returns the local key and certificate chain, or null if none is configured. Throws `ConfigError`.
 */
export function readKeys(source: Pick<TlsSource, "config" | "files">): Promise<TlsIdentity | null> {
  const { config } = source;
  const password = config.text("ssl.key.password");
  const store = loadStore(source, "keystore");
  if (store !== null) {
    return withConfigError(config, "ssl.keystore.location", () => readIdentity(store, password));
  }
  const key = config.text("ssl.keystore.key");
  if (key === null) return Promise.resolve(null);
  const chain = config.text("ssl.keystore.certificate.chain") ?? "";
  return withConfigError(config, "ssl.keystore.key", () => identityFromPem(key, chain, password));
}

/**
 * Returns the trusted certificates as PEM, or null if none are configured. Throws `ConfigError`.
 */
export async function readAuthorities(
  source: Pick<TlsSource, "config" | "files">,
): Promise<string | null> {
  const { config } = source;
  const store = loadStore(source, "truststore");
  const text = config.text("ssl.truststore.certificates");
  if (store === null && text === null) {
    if (config.valueOf("ssl.truststore.certificates") === null) return null;
    config.reject(
      "ssl.truststore.certificates",
      "it is empty; set it, or remove it to trust the system's CAs",
    );
  }
  if (store !== null && text !== null) {
    config.reject(
      "ssl.truststore.certificates",
      "ssl.truststore.location is set too, so it is unclear which CAs to trust; set only one of them",
    );
  }
  const key = store === null ? "ssl.truststore.certificates" : "ssl.truststore.location";
  const truststore = store ??
    { type: "PEM" as const, content: new TextEncoder().encode(text!), password: null };
  return (await withConfigError(config, key, () => readTrusted(truststore))).join("");
}

/** As in Java, a TLS version is disabled if none of the listed cipher suites belongs to it. */
function readPolicy(config: ListenerConfig): TlsPolicy {
  const enabled = config.list("ssl.enabled.protocols");
  const versions = VERSIONS.filter((each) => enabled.length === 0 || enabled.includes(each));
  if (versions.length === 0) {
    config.reject("ssl.enabled.protocols", `it must include ${VERSIONS.join(" or ")}`);
  }
  const listed = config.list("ssl.cipher.suites");
  if (listed.length === 0) return { minVersion: versions[0], maxVersion: versions.at(-1)! };
  const supported = [...CIPHER_SUITES.keys()].filter((name) =>
    versions.includes(CIPHER_SUITES.get(name)!.version)
  );
  const cipherSuites = listed.filter((name) => supported.includes(name));
  if (cipherSuites.length === 0) {
    config.reject(
      "ssl.cipher.suites",
      `none of these suites is supported with ${versions.join(" or ")}; add one of ${
        supported.join(", ")
      }`,
    );
  }
  const usable = versions.filter((each) =>
    cipherSuites.some((name) => CIPHER_SUITES.get(name)!.version === each)
  );
  return { minVersion: usable[0], maxVersion: usable.at(-1)!, cipherSuites };
}

/** Reads a listener's TLS settings. Throws `ConfigError`, which names the key. */
export async function readTlsSettings(source: TlsSource): Promise<TlsSettings> {
  const { config, clientAuth } = source;
  const keys = await readKeys(source);
  if (keys === null) {
    return config.reject("ssl.keystore.location", "a TLS listener requires a keystore");
  }
  const authorities = clientAuth === "none" ? null : await readAuthorities(source);
  if (clientAuth !== "none" && authorities === null) {
    config.reject(
      "ssl.truststore.location",
      "client certificate authentication requires a truststore",
    );
  }
  return {
    key: keys.key,
    certificates: keys.certificates.join(""),
    clientAuthorities: authorities,
    requiresCertificate: clientAuth === "required",
    ...readPolicy(config),
  };
}

/** Reads the TLS settings for outgoing connections, with the key of `server` if given. Throws `ConfigError`. */
export async function readClientTls(
  source: Pick<TlsSource, "config" | "files">,
  server: TlsSettings | null = null,
): Promise<TlsClientSettings> {
  const keys = server ? { ...server, certificates: [server.certificates] } : await readKeys(source);
  return {
    authorities: await readAuthorities(source),
    identity: keys === null ? null : { key: keys.key, certificates: keys.certificates.join("") },
    checksHost: source.config.text("ssl.endpoint.identification.algorithm") !== null,
    ...readPolicy(source.config),
  };
}
