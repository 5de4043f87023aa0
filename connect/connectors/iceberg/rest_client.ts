/** Sends authenticated JSON requests to a REST catalog, with retries and with errors that contain no secret. */
import { backoffMs } from "../../../lib/async/backoff.ts";
import { type Clock, sleepUntilAborted } from "../../../lib/async/clock.ts";
import { HttpClientError, type HttpRequest, httpRequest } from "../../../lib/net/http_client.ts";
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import { redactor } from "../../config/redactor.ts";
import { RetriableError } from "../../data/errors.ts";
import { AccessToken, parseToken, type Token } from "../http/access_token.ts";
import { isRetriable, type Reply, retryAfterMs } from "../http/endpoint.ts";
import type { Properties } from "./catalog.ts";
import type { IcebergConfig } from "./config_keys.ts";
import { type SigV4, sigV4Of } from "./sigv4.ts";

const TIMEOUT_MS = 30_000;
/** Each snapshot adds about 500 bytes to a table's metadata. */
const RESPONSE_BYTES_MAX = 32 * 1024 * 1024;
/** A commit's result repeats the table's whole history, and only an error's body is needed. */
const COMMIT_LIMITS = { bodyBytesMax: 256 * 1024, dropsLargeBody: true };
const ATTEMPTS_MAX = 3;
const FIRST_BACKOFF_MS = 200;
const RETRY_AFTER_MS_MAX = 30_000;
const MESSAGE_LENGTH_MAX = 500;
const TOKEN_REJECTED = [401, 419];

export interface CatalogResponse {
  /** Null if no response arrived. */
  readonly status: number | null;
  /** Whether the content type is JSON, even if the body was dropped. */
  readonly isJson?: boolean;
  /** Null unless the body is JSON. Numbers are those of `parseExactJson`. */
  readonly json: { readonly [field: string]: unknown } | null;
  /** Describes the response for an error message. */
  readonly reason: string;
}

type TypedReply = Reply & Pick<CatalogResponse, "isJson">;

function parseBody(body: Uint8Array): CatalogResponse["json"] {
  try {
    return parseExactJson(new TextDecoder().decode(body)) as CatalogResponse["json"];
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

const exactIntegers = (_: string, value: unknown): unknown =>
  typeof value === "bigint" ? parseExactJson(String(value)) : value;

export class RestClient {
  /** It has no trailing slash. */
  readonly uri: string;
  private readonly closed = new AbortController();
  private readonly token: AccessToken | null;
  private readonly sigV4: SigV4 | null;
  private readonly clientId: string;
  private readonly clientSecret: string;

  constructor(
    private readonly config: IcebergConfig,
    private readonly headers: Properties,
    private readonly clock: Clock,
  ) {
    this.uri = config["iceberg.catalog.uri"].replace(/\/+$/, "");
    this.sigV4 = sigV4Of(config);
    const credential = config["iceberg.catalog.credential"] ?? "";
    const colon = credential.indexOf(":");
    this.clientId = credential.slice(0, Math.max(colon, 0));
    this.clientSecret = credential.slice(colon + 1);
    this.token = credential === "" ? null : new AccessToken(() => this.requestToken(), clock);
  }

  /** Posts `content`, or sends a GET without it. Rejects with `RetriableError` if it gets no access token. */
  async send(
    url: string,
    content?: object,
    { isCommit = false } = {},
  ): Promise<CatalogResponse> {
    const body = content && JSON.stringify(content, exactIntegers);
    const method = body === undefined ? "GET" : "POST";
    const limits = isCommit ? COMMIT_LIMITS : { bodyBytesMax: RESPONSE_BYTES_MAX };
    const { signal } = this.closed;
    for (let attempt = 1;; attempt++) {
      const headers: Record<string, string> = { ...this.headers };
      if (body !== undefined) headers["content-type"] = "application/json";
      if (this.token !== null) headers.authorization = await this.token.header();
      const signed = await this.sign(method, url, headers, body);
      const reply = await this.exchange(url, { method, headers: signed, body, ...limits });
      const response = this.describe(reply, headers.authorization);
      const { status } = response;
      const needsToken = this.token !== null && status !== null && TOKEN_REJECTED.includes(status);
      if (needsToken) this.token.discard();
      const isTemporary = status === null || isRetriable(status);
      const mayRetry = needsToken || status === 429 || (!isCommit && isTemporary);
      if (!mayRetry || attempt === ATTEMPTS_MAX || signal.aborted) return response;
      const requestedMs = typeof reply === "string" ? 0 : retryAfterMs(reply, this.clock.now());
      const delayMs = Math.max(requestedMs, backoffMs(attempt - 1, FIRST_BACKOFF_MS, Infinity));
      await sleepUntilAborted(this.clock, Math.min(delayMs, RETRY_AFTER_MS_MAX), signal);
    }
  }

  /** Fails the requests in flight. */
  close(): void {
    this.closed.abort();
  }

  private async sign(
    method: string,
    url: string,
    all: Properties,
    payload = "",
  ): Promise<Properties> {
    if (this.sigV4 === null) return all;
    const { authorization, ...rest } = all;
    const headers = { ...rest, ...authorization && { "original-authorization": authorization } };
    const request = { method, url: new URL(url), headers, payload };
    return await this.sigV4.signer.sign(request, this.sigV4.credentials, this.clock.now());
  }

  /** Returns the reason if no response arrived. A pooled connection could repeat a commit, so each is new. */
  private async exchange(url: string, request: HttpRequest): Promise<TypedReply | string> {
    try {
      const response = await httpRequest(url, {
        ...request,
        truststore: this.config["iceberg.catalog.ssl.truststore.certificates"] || null,
        timeoutMs: TIMEOUT_MS,
        followsRedirects: false,
        signal: this.closed.signal,
      });
      const retryAfter = response.headers.get("retry-after");
      const isJson = response.headers.get("content-type")?.includes("json");
      return { status: response.status, retryAfter, isJson, body: await response.bytes() };
    } catch (error) {
      if (error instanceof HttpClientError) return error.message;
      throw error;
    }
  }

  private describe(reply: TypedReply | string, authorization = ""): CatalogResponse {
    if (typeof reply === "string") return { status: null, json: null, reason: reply };
    const json = parseBody(reply.body);
    // AWS rejects a signature without the API's error object, and quotes the signed headers.
    const { message } = (json?.error ?? json ?? {}) as { readonly message?: unknown };
    let reason = `the catalog responded with status ${reply.status}`;
    if (typeof message === "string") {
      const token = authorization.replace(/^\S+ /, "");
      const secrets = Object.values({ ...this.headers, ...this.sigV4?.credentials }) as string[];
      const redact = redactor([token, this.clientSecret, ...secrets]);
      reason += ` (${redact(message).slice(0, MESSAGE_LENGTH_MAX)})`;
    }
    return { status: reply.status, isJson: reply.isJson, json, reason };
  }

  private async requestToken(): Promise<Token> {
    const url = this.config["iceberg.catalog.oauth2-server-uri"] || `${this.uri}/v1/oauth/tokens`;
    const fields = Object.entries({
      grant_type: "client_credentials",
      client_id: this.clientId,
      client_secret: this.clientSecret,
      scope: this.config["iceberg.catalog.scope"],
      audience: this.config["iceberg.catalog.audience"],
      resource: this.config["iceberg.catalog.resource"],
    });
    const body = new URLSearchParams(fields.filter(([, value]) => value !== "")).toString();
    // Polaris selects its realm by a header, but another server must not see the catalog's headers.
    const { origin } = new URL(url);
    const shared = origin === new URL(this.uri).origin ? this.headers : {};
    const headers = { ...shared, "content-type": "application/x-www-form-urlencoded" };
    const reply = await this.exchange(url, { method: "POST", headers, body });
    const failure = "Failed to get an access token for the catalog";
    if (typeof reply === "string") throw new RetriableError(`${failure}: ${reply}`);
    const token = reply.status < 300 ? parseToken(reply.body, "access_token") : null;
    // Catalogs issue the type `bearer`, but some accept only `Bearer`.
    if (token !== null) return { ...token, header: token.header.replace(/^\S+/, "Bearer") };
    throw new RetriableError(
      `${failure}: ${origin} responded with status ${reply.status} and no token. Check ` +
        "iceberg.catalog.credential, iceberg.catalog.scope and iceberg.catalog.oauth2-server-uri.",
    );
  }
}
