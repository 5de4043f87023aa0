/** A JWKS or token endpoint of an identity provider: an HTTP(S) URL with its TLS settings, or a file. */
import { fileURLToPath } from "node:url";
import { BrokerConfig, checkBrokerConfigs } from "../../../config/broker_config.ts";
import { ListenerConfig } from "../../../config/listener_config.ts";
import { ConfigError } from "../../../config/parse.ts";
import { checkSecuritySettings } from "../../../config/security/rules.ts";
import type { FileSystem } from "../../../lib/fs/files.ts";
import { type HttpRequest, httpRequest } from "../../../lib/net/http_client.ts";
import type { TlsClientSettings } from "../../../lib/tls/tls_client.ts";
import { readClientTls } from "../../tls/settings.ts";
import type { OAuthOptions } from "./options.ts";
import { decodeTextLeniently } from "../../../lib/text/text_encoding.ts";

/** The maximum size of a JWKS, a token response or a token file. */
export const DOCUMENT_BYTES_MAX = 1024 * 1024;

const KAFKA_TIMEOUT_MS_MIN = 10_000;
const STRIMZI_TIMEOUT_SECONDS = 60;
const TIMEOUT_MS_MAX = 600_000;

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/** Reads a small text file. Throws if it is missing or too large. */
export function readDocument(path: string, files: FileSystem): string {
  const size = files.status(path)?.size;
  if (size === undefined) throw new Error(`${path} does not exist`);
  if (size > DOCUMENT_BYTES_MAX) {
    throw new Error(`${path} has ${size} bytes; the maximum is ${DOCUMENT_BYTES_MAX}`);
  }
  return decodeTextLeniently(files.readFile(path));
}

/** Calls `reject` if `text` is not a supported URL. */
export function parseEndpointUrl(text: string, reject: (problem: string) => never): URL {
  const url = URL.parse(text);
  const isSupported = url !== null &&
    (/^https?:$/.test(url.protocol) || (url.protocol === "file:" && url.host === ""));
  return isSupported ? url : reject("must be an https:, http: or file: URL");
}

export class Endpoint {
  /** The client `ssl.*` settings, from the JAAS options that start with `${sslPrefix}ssl.`. */
  private readonly ssl: ListenerConfig;

  /** Throws `ConfigError`. */
  constructor(
    readonly url: URL,
    private readonly options: OAuthOptions,
    private readonly sslPrefix: "" | "oauth.",
    private readonly timeoutMs: number,
    private readonly files: FileSystem,
  ) {
    const entries = [...options.values]
      .filter(([name]) => name.startsWith(`${sslPrefix}ssl.`))
      .map(([name, value]) => [name.slice(sslPrefix.length), value] as const);
    try {
      this.ssl = ListenerConfig.ofClient(new BrokerConfig(checkBrokerConfigs(entries)));
      const usesTls = url.protocol === "https:";
      checkSecuritySettings(this.ssl, { isClient: true, usesTls, mechanism: null });
    } catch (error) {
      this.rejectSslOption(error);
    }
    const trust = entries.find(([name]) => /^ssl\.truststore\.(location|certificates)$/.test(name));
    if (trust !== undefined && url.protocol === "http:") {
      options.reject(sslPrefix + trust[0], "has no effect with an http: URL; use https:");
    }
  }

  /** An endpoint with Kafka's `ssl.*` options and login timeouts. Throws `ConfigError`. */
  static fromKafkaOptions(url: URL, options: OAuthOptions, files: FileSystem): Endpoint {
    const { config } = options;
    const configuredMs = (config.number("sasl.login.connect.timeout.ms") || 0) +
      (config.number("sasl.login.read.timeout.ms") || 0);
    const timeoutMs = Math.min(Math.max(configuredMs, KAFKA_TIMEOUT_MS_MIN), TIMEOUT_MS_MAX);
    return new Endpoint(url, options, "", timeoutMs, files);
  }

  /** An endpoint with Strimzi's `oauth.ssl.*` and timeout options. Throws `ConfigError`. */
  static fromStrimziOptions(option: string, options: OAuthOptions, files: FileSystem): Endpoint {
    const text = options.text(option) ?? options.reject(option, "is required");
    const url = parseEndpointUrl(text, (problem) => options.reject(option, problem));
    const seconds = (name: string) => options.integer(name, 0) || STRIMZI_TIMEOUT_SECONDS;
    const timeoutMs = 1000 *
      (seconds("oauth.connect.timeout.seconds") + seconds("oauth.read.timeout.seconds"));
    return new Endpoint(url, options, "oauth.", Math.min(timeoutMs, TIMEOUT_MS_MAX), files);
  }

  get isFile(): boolean {
    return this.url.protocol === "file:";
  }

  /** The URL without credentials and query. */
  get location(): string {
    const { protocol, host, pathname } = this.url;
    return `${protocol}//${host}${pathname}`;
  }

  /** Whether an attacker on the network could impersonate the endpoint. */
  get isUnauthenticated(): boolean {
    const { protocol, hostname } = this.url;
    if (protocol === "http:") return !LOOPBACK.test(hostname);
    return protocol === "https:" && this.ssl.text("ssl.endpoint.identification.algorithm") === null;
  }

  private rejectSslOption(error: unknown): never {
    if (!(error instanceof ConfigError)) throw error;
    const reason = error.message.replace(`${error.key}: `, "");
    return this.options.reject(this.sslPrefix + error.key, `is invalid: ${reason}`);
  }

  /** Reads the truststore and keystore; undefined if the URL is not `https:`. Rejects with `ConfigError`. */
  async readTls(): Promise<TlsClientSettings | undefined> {
    if (this.url.protocol !== "https:") return undefined;
    try {
      return await readClientTls({ config: this.ssl, files: this.files });
    } catch (error) {
      return this.rejectSslOption(error);
    }
  }

  /** Returns the file's content, or the body of a successful response. */
  async read(request: Pick<HttpRequest, "method" | "headers" | "body">): Promise<string> {
    if (this.isFile) return readDocument(fileURLToPath(this.url), this.files);
    const response = await httpRequest(this.url, {
      ...request,
      tls: await this.readTls(),
      timeoutMs: this.timeoutMs,
      bodyBytesMax: DOCUMENT_BYTES_MAX,
    });
    const body = await response.text();
    if (!response.ok) throw new Error(`${this.location} returned HTTP status ${response.status}`);
    return body;
  }
}

export function basicAuthorization(user: string, password: string): string {
  return `Basic ${new TextEncoder().encode(`${user}:${password}`).toBase64()}`;
}
