/** Reaches the schema registry of `schema.registry.url`, with the keys of Confluent's client. */
import {
  REGISTRY_MEDIA_TYPE,
  REGISTRY_RESPONSE_BYTES_MAX,
  type RegistryResponse,
} from "../../../client/schema_registry/registry_client.ts";
import { HttpClientError, type HttpRequest, httpRequest } from "../../../lib/net/http_client.ts";
import {
  type ConfigProblem,
  customKey,
  key,
  parseConfig,
  type Parsed,
  type RawConfig,
  withoutPrefix,
} from "../../config/config_def.ts";
import { ConfigError, RetriableError } from "../../data/errors.ts";

const URL_KEY = "schema.registry.url";
const PROBE_TIMEOUT_MS = 3_000;

/** The error omits the text, because a URL may contain a password. */
function parseUrls(text: string): URL[] {
  return text.split(",").filter((part) => part.trim() !== "").map((part) => {
    const url = URL.parse(part.trim());
    if (url !== null && /^https?:$/.test(url.protocol)) return url;
    throw new ConfigError(URL_KEY, `Each URL of ${URL_KEY} must start with http:// or https://`);
  });
}

const USE_PEM = "Give certificates and keys as PEM text in the schema.registry.ssl keys.";
const USE_DEFAULT_TLS = "The runtime's TLS defaults apply.";

export const EXTERNAL_REGISTRY_CONFIG = {
  [URL_KEY]: customKey("LIST", {
    doc: "Comma-separated URLs of another schema registry (default: the built-in registry).",
    default: "",
    importance: "HIGH",
  }, parseUrls),
  "basic.auth.credentials.source": key.oneOf(["URL", "USER_INFO"], {
    doc: "Take the username and password from the URL, or from basic.auth.user.info.",
    default: "URL",
  }),
  "basic.auth.user.info": key.password({ doc: "USERNAME:PASSWORD.", default: null }),
  "schema.registry.basic.auth.user.info": key.password({
    doc: "Older name of basic.auth.user.info.",
    default: null,
  }),
  "bearer.auth.credentials.source": key.unsupported("Use STATIC_TOKEN.", "STATIC_TOKEN"),
  "bearer.auth.token": key.password({ doc: "Bearer token for the registry.", default: null }),
  "http.read.timeout.ms": key.int({
    doc: "Timeout of a request to the registry.",
    default: "60000",
    min: 1,
  }),
  "schema.registry.ssl.truststore.certificates": key.password({
    doc: "CA certificates as PEM (default: the system's).",
    default: null,
  }),
  "schema.registry.ssl.keystore.certificate.chain": key.password({
    doc: "Client certificate chain as PEM.",
    default: null,
  }),
  "schema.registry.ssl.keystore.key": key.password({
    doc: "Unencrypted client key as PEM.",
    default: null,
  }),
  "schema.registry.ssl.endpoint.identification.algorithm": key.string({
    doc: "Set to an empty value to skip hostname verification.",
    default: "https",
  }),
  "schema.registry.ssl.truststore.location": key.unsupported(USE_PEM),
  "schema.registry.ssl.keystore.location": key.unsupported(USE_PEM),
  "schema.registry.ssl.enabled.protocols": key.unsupported(USE_DEFAULT_TLS, "TLSv1.2,TLSv1.3"),
  "schema.registry.ssl.cipher.suites": key.unsupported(USE_DEFAULT_TLS),
  "schema.registry.ssl.protocol": key.unsupported(USE_DEFAULT_TLS, "TLS", "TLSv1.2", "TLSv1.3"),
  "schema.registry.ssl.truststore.type": key.unsupported(USE_PEM, "PEM", "JKS", "PKCS12"),
  "schema.registry.ssl.keystore.type": key.unsupported(USE_PEM, "PEM", "JKS", "PKCS12"),
  "schema.registry.basic.auth.credentials.source": key.unsupported(
    "Use basic.auth.credentials.source.",
    "URL",
    "USER_INFO",
  ),
  "ssl.endpoint.identification.algorithm": key.unsupported(
    "Add the prefix schema.registry.",
    "https",
  ),
  "ssl.truststore.location": key.unsupported(USE_PEM),
  "ssl.keystore.location": key.unsupported(USE_PEM),
  "ssl.truststore.certificates": key.unsupported("Add the prefix schema.registry."),
  "proxy.host": key.unsupported("Connect to the registry directly."),
  "schema.registry.proxy.host": key.unsupported("Connect to the registry directly."),
};
type Config = Parsed<typeof EXTERNAL_REGISTRY_CONFIG>;

const basic = (credentials: string) => `Basic ${new TextEncoder().encode(credentials).toBase64()}`;

function authorizationOf(config: Config, url: URL): string | null {
  const token = config["bearer.auth.token"];
  if (token) return `Bearer ${token}`;
  const prefersUrl = config["basic.auth.credentials.source"] === "URL";
  if (prefersUrl && url.username !== "") {
    return basic(decodeURIComponent(`${url.username}:${url.password}`));
  }
  const credentials = config["basic.auth.user.info"] ||
    config["schema.registry.basic.auth.user.info"];
  if (credentials) return basic(credentials);
  if (prefersUrl) return null;
  throw new ConfigError("basic.auth.user.info", "USER_INFO requires basic.auth.user.info");
}

function headersOf(config: Config, url: URL, raw: RawConfig): Record<string, string> {
  try {
    const headers = new Headers(withoutPrefix(raw, "request.header."));
    headers.set("accept", `${REGISTRY_MEDIA_TYPE}, application/json`);
    headers.set("content-type", REGISTRY_MEDIA_TYPE);
    const authorization = authorizationOf(config, url);
    if (authorization !== null) headers.set("authorization", authorization);
    if (raw["bearer.auth.credentials.source"]?.trim() && !headers.has("authorization")) {
      throw new ConfigError("bearer.auth.token", "STATIC_TOKEN requires bearer.auth.token");
    }
    return Object.fromEntries(headers);
  } catch (error) {
    if (error instanceof ConfigError) throw error;
    // The runtime's message would quote the value, which may be a secret.
    throw new ConfigError(
      URL_KEY,
      "The registry's credentials or a request.header key are malformed",
    );
  }
}

function tlsOf(config: Config, url: URL): HttpRequest["tls"] {
  const key = config["schema.registry.ssl.keystore.key"];
  const certificates = config["schema.registry.ssl.keystore.certificate.chain"];
  if (!key !== !certificates) {
    const name = "schema.registry.ssl.keystore.key";
    throw new ConfigError(name, `Set both ${name} and its certificate chain, or neither`);
  }
  const authorities = config["schema.registry.ssl.truststore.certificates"] || null;
  if (url.protocol !== "https:" && (authorities || key)) {
    const message =
      `The schema.registry.ssl keys have no effect without TLS. Use https:// in ${URL_KEY}, or remove them`;
    throw new ConfigError(URL_KEY, message);
  }
  return {
    authorities,
    identity: key && certificates ? { key, certificates } : null,
    checksHost: config["schema.registry.ssl.endpoint.identification.algorithm"] !== "",
  };
}

export class ExternalRegistry {
  private readonly servers: { readonly url: string; readonly request: HttpRequest }[];

  /** Returns null if the config names no registry. Throws `ConfigError`. */
  static of(raw: RawConfig, part: string): ExternalRegistry | null {
    const config = parseConfig(EXTERNAL_REGISTRY_CONFIG, raw);
    return config[URL_KEY].length === 0 ? null : new ExternalRegistry(config, raw, part);
  }

  private constructor(config: Config, raw: RawConfig, private readonly part: string) {
    this.servers = config[URL_KEY].map((url) => ({
      url: url.origin + url.pathname.replace(/\/+$/, ""),
      request: {
        headers: headersOf(config, url, raw),
        tls: tlsOf(config, url),
        timeoutMs: config["http.read.timeout.ms"],
        bodyBytesMax: REGISTRY_RESPONSE_BYTES_MAX,
      },
    }));
  }

  /** Tries each URL once, starting with the one that last worked. Rejects with `RetriableError`. */
  async send(path: string, body: string | null, options?: HttpRequest): Promise<RegistryResponse> {
    let reason = "";
    for (let left = this.servers.length; left > 0; left--) {
      const { url, request } = this.servers[0];
      try {
        const content = body === null ? {} : { method: "POST", body } as const;
        const response = await httpRequest(url + path, { ...request, ...options, ...content });
        const { status } = response;
        if (status < 500 || left === 1) return { status, body: await response.text() };
      } catch (error) {
        if (!(error instanceof HttpClientError)) throw error;
        reason = error.message;
      }
      this.servers.push(this.servers.shift()!);
    }
    throw new RetriableError(
      `The schema registry is unreachable: ${reason}. To use Takhin's built-in registry, remove ` +
        `${this.part}.converter.${URL_KEY} from the connector's config.`,
    );
  }

  /** Only warns, because a connector may be created before its registry is up. */
  async probe(): Promise<ConfigProblem[]> {
    let message: string;
    try {
      const { status } = await this.send("/schemas/types", null, { timeoutMs: PROBE_TIMEOUT_MS });
      if (status !== 401) return [];
      message = "The schema registry rejected the credentials (401). Check the basic.auth keys.";
    } catch (error) {
      if (!(error instanceof RetriableError)) throw error;
      message = error.message;
    }
    return [{ key: URL_KEY, severity: "warning", message }];
  }
}
