/**
 * The stored form of a mirror's client properties. It is self-contained: a broker reads no file, environment
 * variable or config provider for it, because it would send their content to the source.
 */
import { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import type { TlsClientSettings } from "../../lib/tls/tls_settings.ts";
import type { SaslCredentials } from "../../security/sasl/client_authentication.ts";
import type { ClientSecurity } from "../../security/secure_connect.ts";

export const PASSWORD_MECHANISMS: readonly string[] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];

export interface OAuthLogin {
  /** The `sasl.*` properties, without `sasl.jaas.config`. */
  readonly properties: Readonly<Record<string, string>>;
  readonly jaasOptions: Readonly<Record<string, string>>;
}

export interface SourceCredentials {
  readonly clientId?: string;
  readonly requestTimeoutMs?: number;
  readonly tls?: TlsClientSettings;
  readonly sasl?: Pick<SaslCredentials, "mechanism" | "user" | "password" | "isToken">;
  readonly oauth?: OAuthLogin;
}

const NO_FILES = new Proxy({} as FileSystem, {
  get: () => () => {
    throw new Error("brokers read no files for a mirror; put the value in the properties instead");
  },
});

/** Escapes `$`, so that no password looks like a config provider's variable. */
export function encodeCredentials(credentials: SourceCredentials): string {
  return JSON.stringify(credentials).replaceAll("$", "\\u0024");
}

/** Returns null if the text is invalid. The parser's error is dropped, because it would quote a secret. */
export function decodeCredentials(text: string): SourceCredentials | null {
  let parsed: SourceCredentials | null;
  try {
    parsed = parsePlainJson(text);
  } catch {
    return null;
  }
  if (parsed === null || typeof parsed !== "object") return null;
  // GSSAPI would use the broker's own keytab or ticket cache.
  return !parsed.sasl || PASSWORD_MECHANISMS.includes(parsed.sasl.mechanism) ? parsed : null;
}

async function retrieveToken(login: OAuthLogin, clock: Clock): Promise<SaslCredentials> {
  const { oauthCredentials } = await import("../../security/sasl/oauth/retriever.ts");
  const retrieve = await oauthCredentials(new Map(Object.entries(login.jaasOptions)), {
    config: ListenerConfig.ofClient(new BrokerConfig(new Map(Object.entries(login.properties)))),
    files: NO_FILES,
    environment: () => undefined,
    clock,
    isStored: true,
  });
  return await retrieve();
}

export function securityOf({ tls, sasl, oauth }: SourceCredentials, clock: Clock): ClientSecurity {
  if (oauth) return { tls: tls ?? null, credentials: () => retrieveToken(oauth, clock) };
  return { tls: tls ?? null, credentials: sasl ? () => sasl : null };
}
