/** Selects and configures how a client obtains its OAUTHBEARER token. */
import type { ListenerConfig } from "../../../config/listener_config.ts";
import { STRIMZI_LOGIN, TOKEN_ENDPOINT_LOGINS } from "../../../config/security/sasl_classes.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import type { FileSystem } from "../../../lib/fs/files.ts";
import type { SaslCredentials } from "../client_authentication.ts";
import { EXTENSION_RULE, isValidExtension } from "../exchange.ts";
import { fetchToken, unsecuredToken } from "../token_source.ts";
import { Endpoint, parseEndpointUrl, readDocument } from "./endpoint.ts";
import {
  type Environment,
  KAFKA_LOGIN_OPTION,
  OAuthOptions,
  STRIMZI_COMMON_OPTIONS,
  STRIMZI_LOGIN_OPTIONS,
  systemEnvironment,
} from "./options.ts";

const HANDLER = "sasl.login.callback.handler.class";
const CLIENT_SECRET = "sasl.oauthbearer.client.credentials.client.secret";
const TOKEN_URL = "sasl.oauthbearer.token.endpoint.url";

/** Options that are claims of an unsigned token. */
const CLAIM = /^unsecuredLogin(String|Number|List)Claim_(.+)$/;

const STRIMZI_OPTIONS: readonly string[] = [...STRIMZI_LOGIN_OPTIONS, ...STRIMZI_COMMON_OPTIONS];
const STRIMZI_EXTENSION = "oauth.sasl.extension.";

/** Strimzi's other grants. Ignoring one would authenticate as the client instead of the intended user. */
const UNSUPPORTED_GRANTS: readonly string[] = [
  "oauth.refresh.token",
  "oauth.refresh.token.location",
  "oauth.password.grant.username",
  "oauth.password.grant.password",
  "oauth.client.assertion",
  "oauth.client.assertion.location",
];

export interface RetrieverSources {
  readonly config: ListenerConfig;
  readonly files: FileSystem;
  readonly clock: Clock;
  /** The default is the environment of this process. */
  readonly environment?: Environment;
  /** Whether the options are a mirror's, which an earlier release may have stored. */
  readonly isStored?: boolean;
}

type RetrieveToken = () => string | Promise<string>;

/** Returns null if the options have no claims. */
function unsecuredRetriever(options: OAuthOptions, clock: Clock): RetrieveToken | null {
  const claims = [...options.values].flatMap(([key, value]): [string, unknown][] => {
    const [, type, name] = CLAIM.exec(key) ?? [];
    if (name === undefined) return [];
    // The first character of a list is its delimiter.
    if (type === "List") return [[name, value.length < 2 ? [] : value.slice(1).split(value[0])]];
    return [[name, type === "Number" ? Number(value) : value]];
  });
  if (claims.length === 0) return null;
  const lifetimeSeconds = options.integer("unsecuredLoginLifetimeSeconds", 3600);
  return () => {
    const exp = Math.floor(clock.now() / 1000) + lifetimeSeconds;
    return unsecuredToken({ exp, ...Object.fromEntries(claims) }, clock);
  };
}

async function kafkaRetriever(options: OAuthOptions, files: FileSystem): Promise<RetrieveToken> {
  const { config } = options;
  const text = config.text(TOKEN_URL) ??
    config.reject(TOKEN_URL, "it must be set to the identity provider's token endpoint");
  const url = parseEndpointUrl(text, (problem) => config.reject(TOKEN_URL, problem));
  const endpoint = Endpoint.fromKafkaOptions(url, options, files);
  await endpoint.readTls();
  const setting = (key: Parameters<typeof config.text>[0], option: string) =>
    config.text(key) ?? options.values.get(option);
  const secret = setting(CLIENT_SECRET, "clientSecret") ?? config.valueOf(CLIENT_SECRET);
  if (secret?.trim() === "" && !endpoint.isFile) {
    config.reject(CLIENT_SECRET, "the client secret is blank; set it, or remove it");
  }
  // `URLSearchParams` encodes exactly as Java's `URLEncoder` does.
  const encode = (text: string) =>
    config.boolean("sasl.oauthbearer.header.urlencode")
      ? new URLSearchParams({ "": text.trim() }).toString().slice(1)
      : text;
  const grant = {
    clientId: encode(setting("sasl.oauthbearer.client.credentials.client.id", "clientId") ?? ""),
    clientSecret: encode(secret ?? ""),
    scope: setting("sasl.oauthbearer.scope", "scope") ?? null,
  };
  return () => fetchToken(endpoint, grant);
}

async function strimziRetriever(options: OAuthOptions, files: FileSystem): Promise<RetrieveToken> {
  // A node shares the entry with its listener, whose validator has checked the remaining options.
  const isShared = options.config.listener !== null;
  options.rejectUnknown(
    (name) =>
      STRIMZI_OPTIONS.includes(name) || KAFKA_LOGIN_OPTION.test(name) ||
      (isShared && !UNSUPPORTED_GRANTS.includes(name)),
    () => "is not supported; use oauth.client.id with oauth.client.secret, or oauth.access.token",
  );
  const path = options.text("oauth.access.token.location");
  if (path !== null) return () => readDocument(path, files).trim();
  const token = options.text("oauth.access.token");
  if (token !== null) return () => token;
  const endpoint = Endpoint.fromStrimziOptions("oauth.token.endpoint.uri", options, files);
  await endpoint.readTls();
  const required = (name: string) => options.text(name) ?? options.reject(name, "is required");
  const grant = {
    type: options.text("oauth.client.credentials.grant.type"),
    clientId: required("oauth.client.id"),
    clientSecret: required("oauth.client.secret"),
    scope: options.text("oauth.scope"),
    audience: options.text("oauth.audience"),
    acceptsJson: !/^(false|no|n|0)$/i.test(options.text("oauth.include.accept.header") ?? ""),
  };
  return () => fetchToken(endpoint, grant);
}

/** Returns a function that obtains a token, with the handler's SASL extensions. Rejects with `ConfigError`. */
export async function oauthCredentials(
  jaasOptions: ReadonlyMap<string, string>,
  { config, files, clock, environment = systemEnvironment, isStored }: RetrieverSources,
): Promise<() => Promise<SaslCredentials>> {
  let options = new OAuthOptions(config, jaasOptions);
  const namesWith = (prefix: string) => [...jaasOptions.keys()].filter((n) => n.startsWith(prefix));
  const withExtensions = (prefix: string, retrieve: RetrieveToken) => {
    const extensions: Record<string, string> = {};
    for (const option of namesWith(prefix)) {
      const name = option.slice(prefix.length);
      const value = options.values.get(option)!;
      if (isValidExtension(name, value)) extensions[name] = value;
      // Earlier releases ignored extensions, so an invalid one must not stop a node or a running mirror.
      else if (config.listener === null && !isStored) {
        options.reject(option, `is not a valid SASL extension; ${EXTENSION_RULE}`);
      }
    }
    const login = { mechanism: "OAUTHBEARER", user: "", extensions };
    return async () => ({ ...login, password: await retrieve() });
  };
  const handler = config.text(HANDLER) ?? "";
  if (handler === STRIMZI_LOGIN) {
    const names = [...STRIMZI_OPTIONS, ...UNSUPPORTED_GRANTS, ...namesWith(STRIMZI_EXTENSION)];
    options = options.withEnvironment(names, environment);
    return withExtensions(STRIMZI_EXTENSION, await strimziRetriever(options, files));
  }
  if (config.listener === null) {
    options.rejectUnknown(
      (name) => !name.startsWith("oauth."),
      () => `would be ignored; set ${HANDLER}=${STRIMZI_LOGIN}`,
    );
  }
  const unsecured = !TOKEN_ENDPOINT_LOGINS.includes(handler) && unsecuredRetriever(options, clock);
  if (unsecured) return withExtensions("unsecuredLoginExtension_", unsecured);
  return withExtensions("extension_", await kafkaRetriever(options, files));
}
