/** Obtains the tokens with which a client authenticates over OAUTHBEARER. */
import { awaitWithTimeout, type Clock } from "../../lib/async/clock.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import type { SaslCredentials } from "./client_authentication.ts";
import { basicAuthorization, type Endpoint } from "./oauth/endpoint.ts";
import { REFRESH_WAIT_MS_MAX } from "./oauth/jwks_cache.ts";
import { decodePart } from "./tokens.ts";

export interface ClientCredentialsGrant {
  /** The default is `client_credentials`. */
  readonly type?: string | null;
  readonly clientId: string;
  readonly clientSecret: string;
  readonly scope: string | null;
  readonly audience?: string | null;
  readonly acceptsJson?: boolean;
}

/** Requests a token from an identity provider, or reads it from a `file:` endpoint. */
export async function fetchToken(
  endpoint: Endpoint,
  { type, clientId, clientSecret, scope, audience, acceptsJson = true }: ClientCredentialsGrant,
): Promise<string> {
  const form = new URLSearchParams({ grant_type: type ?? "client_credentials" });
  if (scope) form.set("scope", scope);
  if (audience) form.set("audience", audience);
  const text = await endpoint.read({
    method: "POST",
    headers: {
      "accept": acceptsJson ? "application/json" : "*/*",
      "authorization": basicAuthorization(clientId, clientSecret),
      "content-type": "application/x-www-form-urlencoded",
    },
    body: form.toString(),
  });
  if (endpoint.isFile) return text.trim();
  let token: unknown;
  try {
    token = parsePlainJson(text)?.access_token;
  } catch {
    // The parser's message would quote the response, which may contain a token.
    throw new Error(`the response of ${endpoint.location} is not valid JSON`);
  }
  if (typeof token === "string") return token;
  throw new Error(`the response of ${endpoint.location} has no access_token`);
}

/** A node's last token, with which it authenticates while the identity provider fails or hangs. */
export class LastToken {
  private retrieve!: () => SaslCredentials | Promise<SaslCredentials>;
  private token!: SaslCredentials;
  private expiresMs = 0;
  private loading: Promise<SaslCredentials> | null = null;
  /** Why the last retrieval failed, or null if it succeeded. */
  failure: string | null = null;

  constructor(private readonly clock: Clock) {}

  /** Also retries a failed retrieval, so that `failure` clears without a new connection. */
  setSource(retrieve: LastToken["retrieve"]): void {
    this.retrieve = retrieve;
    if (this.failure !== null) void Promise.allSettled([this.get()]);
  }

  async get(): Promise<SaslCredentials> {
    const loading = this.loading ??= this.load().finally(() => this.loading = null);
    await awaitWithTimeout(this.clock, REFRESH_WAIT_MS_MAX, Promise.allSettled([loading]));
    return this.clock.now() < this.expiresMs ? this.token : await loading;
  }

  private async load(): Promise<SaslCredentials> {
    try {
      const token = await this.retrieve();
      // Peers accept only JWTs, so anything else is an error page or an incomplete file.
      const expiresMs = 1000 * Number(decodePart(/\.(.*)\./.exec(token.password)?.[1] ?? "").exp);
      const nowMs = this.clock.now();
      if (expiresMs <= nowMs && nowMs < this.expiresMs) throw new Error("the token has expired");
      this.expiresMs = expiresMs;
      this.failure = null;
      return this.token = token;
    } catch (error) {
      this.failure = (error as Error).message;
      throw error;
    }
  }
}

/** Creates an unsigned token, for development only. */
export function unsecuredToken(claims: Readonly<Record<string, unknown>>, clock: Clock): string {
  const seconds = Math.floor(clock.now() / 1000);
  const part = (value: unknown) =>
    new TextEncoder().encode(JSON.stringify(value))
      .toBase64({ alphabet: "base64url", omitPadding: true });
  return `${part({ alg: "none" })}.${part({ iat: seconds, exp: seconds + 3600, ...claims })}.`;
}
