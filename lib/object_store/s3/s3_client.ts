/** Sends signed requests to one bucket, and turns their failures into `StoreError`. */
import { type Clock, systemClock } from "../../async/clock.ts";
import { printable } from "../../text/printable.ts";
import { TlsError } from "../../tls/tls_settings.ts";
import {
  type RequestObserver,
  StoreError,
  type StoreFailure,
  type StreamedBody,
} from "../object_store.ts";
import { BodyError, closedError, markBodyErrors, verifiedChunks } from "../store_rules.ts";
import { basicCredentials } from "../../net/http_proxy.ts";
import {
  type Authenticator,
  pathOf,
  type SignableRequest,
  unsignedRequest,
} from "./authenticator.ts";
import { type Credentials, type CredentialSource, credentialSource } from "./credentials.ts";
import { CREDENTIAL_CODES, diagnose, type Diagnosis } from "./errors.ts";
import {
  Exchange,
  type ExchangeRequest,
  type ExchangeResponse,
} from "../../net/keep_alive/exchange.ts";
import {
  type BucketLocation,
  type BucketSettings,
  bucketSettings,
  type Environment,
} from "./settings.ts";
import { redirectedUrl, type Route, routeTo } from "./route.ts";
import { Signer, type UnsignedRequest } from "./signer.ts";
import { textOf } from "./xml.ts";

/** A request fails if it neither connects, sends nor receives for this long. */
export const INACTIVITY_TIMEOUT_MS = 30_000;

const REDIRECTS_MAX = 3;

/** A temporary redirect applies to all requests for this long, so that uploads are not sent twice. */
const REDIRECT_LIFETIME_MS = 300_000;

/** How much of a server's error message is quoted. */
const DETAIL_CHARACTERS_MAX = 400;

export interface S3ClientOptions {
  readonly observer?: RequestObserver;
  readonly env?: Environment;
  /** Replaces the credentials of `env`. Redirects are then not followed. */
  readonly authenticator?: Authenticator;
  readonly clock?: Clock;
  readonly inactivityTimeoutMs?: number;
}

export interface S3Request
  extends SignableRequest, Pick<ExchangeRequest, "target" | "bodyBytesMax"> {
  readonly body?: Uint8Array | StreamedBody;
}

export interface S3Response extends ExchangeResponse {
  readonly request: S3Request;
  readonly credentials: Credentials;
  /** Whether the request was sent twice. The first attempt may have taken effect. */
  readonly wasRetried: boolean;
}

/** The credentials of an authenticator may have been rotated, so a retry can succeed. */
const REJECTED_SIGNATURE: Diagnosis = {
  failure: "unavailable",
  problem: "the server rejected the node's AWS credentials; if this persists, replace them",
};

export const bodyText = ({ body }: ExchangeResponse): string =>
  body === null ? "" : new TextDecoder().decode(body);

export class S3Client {
  private readonly settings: BucketSettings;
  private readonly env: Environment;
  private readonly clock: Clock;
  private readonly credentials: CredentialSource;
  private readonly signer: Signer;
  private route: Route;
  /** When the route returns to the configured URL, on the monotonic clock. */
  private redirectedUntilMs = 0;
  /** The functions that fail the requests in flight. */
  private readonly inFlight = new Set<(error: Error) => void>();
  private isClosed = false;

  constructor(location: BucketLocation, private readonly options: S3ClientOptions) {
    const { env = (name: string) => Deno.env.get(name), clock = systemClock } = options;
    this.clock = clock;
    this.settings = bucketSettings(location, env);
    this.env = env;
    this.credentials = credentialSource(env, this.settings.region, clock);
    this.signer = new Signer(this.settings.region);
    this.route = routeTo(this.settings.url, env, clock);
  }

  /** Resolves with a response of any status. */
  async send(request: S3Request): Promise<S3Response> {
    if (this.clock.monotonic() >= this.redirectedUntilMs) this.reroute(this.settings.url);
    const isRepeatable = request.body === undefined || request.body instanceof Uint8Array;
    for (let redirects = 0, wasRetried = false;; redirects++) {
      const { route } = this;
      const response = await this.sendTo(route, request);
      wasRetried ||= response.wasRetried;
      const { location } = response.headers;
      if (response.status !== 307 || location === undefined) return { ...response, wasRetried };
      if (this.options.authenticator !== undefined) {
        const problem = "the server redirects, but the node's AWS credentials are sent only to " +
          "its endpoint; check the region and the endpoint";
        throw this.error(request, "unavailable", problem);
      }
      const url = redirectedUrl(route.url, pathOf(request), location);
      if (url === null) {
        const problem = "the server redirects to another domain or object, or away from TLS; " +
          `check the endpoint (${URL.parse(location, route.url)?.origin ?? "invalid location"})`;
        throw this.error(request, "misconfigured", problem);
      }
      this.reroute(url);
      this.redirectedUntilMs = this.clock.monotonic() + REDIRECT_LIFETIME_MS;
      if (!isRepeatable || redirects === REDIRECTS_MAX) return response;
    }
  }

  private reroute(url: string): void {
    if (url === this.route.url) return;
    this.route.pool.close();
    this.route = routeTo(url, this.env, this.clock);
  }

  private async sign(
    { operation, key, query = {} }: S3Request,
    unsigned: UnsignedRequest,
  ): Promise<{ headers: Record<string, string>; credentials: Credentials }> {
    const { authenticator } = this.options;
    if (authenticator === undefined) {
      const credentials = await this.credentials.get();
      const headers = await this.signer.sign(unsigned, credentials, this.clock.now());
      return { headers, credentials };
    }
    const request = { operation, key, query, headers: unsigned.headers };
    const { headers, accessKeyId } = await authenticator.sign(request);
    const sessionToken = headers["x-amz-security-token"];
    return { headers, credentials: { accessKeyId, sessionToken, secretAccessKey: "" } };
  }

  private async sendTo(route: Route, request: S3Request): Promise<S3Response> {
    const { operation, key, body } = request;
    const { clock, options: { observer, inactivityTimeoutMs = INACTIVITY_TIMEOUT_MS } } = this;
    const unsigned = unsignedRequest(route.url, request);
    const { headers, credentials } = await this.untilClosed(() => this.sign(request, unsigned));
    headers["user-agent"] = "takhin";
    if (route.proxy?.username) headers["proxy-authorization"] = basicCredentials(route.proxy);
    const isStreamed = body !== undefined && !(body instanceof Uint8Array);
    if (body !== undefined) headers["content-length"] = `${isStreamed ? body.size : body.length}`;
    const chunks = isStreamed ? markBodyErrors(verifiedChunks(key, body)) : body ? [body] : [];
    const signed = {
      ...request,
      ...unsigned,
      headers,
      body: chunks,
      isProxied: route.proxy !== null,
    };
    for (let wasRetried = false;; wasRetried = true) {
      const exchange = new Exchange(signed, clock, inactivityTimeoutMs);
      try {
        const response = await this.untilClosed(() => exchange.run(route.pool));
        observer?.(operation, response.status);
        return { ...response, request, credentials, wasRetried };
      } catch (error) {
        exchange.cancel();
        observer?.(operation, 0);
        // A streamed body is partly consumed, so only its owner can send it again.
        if (exchange.wasConnectionStale && !wasRetried && !isStreamed) continue;
        this.redirectedUntilMs = 0;
        throw this.transportError(route, request, error as Error);
      }
    }
  }

  close(): void {
    this.isClosed = true;
    for (const fail of this.inFlight) fail(closedError());
    this.route.pool.close();
  }

  error({ operation, key }: S3Request, failure: StoreFailure, problem: string): StoreError {
    const url = `s3://${this.settings.bucket}/${key}`;
    return new StoreError(failure, `${operation} ${url} failed: ${problem}`);
  }

  /** Explains an error response, or one `Error` element of a successful response. */
  responseError(response: S3Response, xml: string = bodyText(response)): StoreError {
    const { status, headers, credentials } = response;
    const code = textOf(xml, "Code");
    const { authenticator } = this.options;
    const isRejected = CREDENTIAL_CODES.includes(code);
    if (isRejected && authenticator) authenticator.invalidate(credentials.accessKeyId);
    else if (isRejected) this.credentials.invalidate(credentials);
    const bucketRegion = headers["x-amz-bucket-region"];
    const { failure, problem } = isRejected && authenticator ? REJECTED_SIGNATURE : diagnose(
      { status, xml, bucketRegion },
      this.settings,
      this.credentials.isRenewable,
    );
    let detail = [`HTTP ${status}`, code, textOf(xml, "Message")].filter(Boolean).join(", ");
    const { accessKeyId, secretAccessKey, sessionToken } = credentials;
    for (const secret of [sessionToken, secretAccessKey, accessKeyId]) {
      if (secret) detail = detail.replaceAll(secret, "[redacted]");
    }
    detail = detail.slice(0, DETAIL_CHARACTERS_MAX);
    return this.error(response.request, failure, printable(`${problem} (${detail})`));
  }

  private async untilClosed<T>(start: () => Promise<T>): Promise<T> {
    if (this.isClosed) throw closedError();
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    this.inFlight.add(reject);
    try {
      start().then(resolve, reject);
      return await promise;
    } finally {
      this.inFlight.delete(reject);
    }
  }

  private transportError(route: Route, request: S3Request, error: Error): unknown {
    if (error instanceof BodyError) return error.cause;
    if (error instanceof StoreError) return error;
    const { origin } = route.proxy ?? new URL(route.url);
    if (error instanceof TlsError && /certificate/i.test(error.message)) {
      const advice = "for a private CA, set AWS_CA_BUNDLE to its PEM file";
      return this.error(request, "misconfigured", `${origin}: ${error.message} (${advice})`);
    }
    const problem = `${origin} is unreachable or not responding (${error.message}); ` +
      "check the endpoint and the network";
    return this.error(request, "unavailable", problem);
  }
}
