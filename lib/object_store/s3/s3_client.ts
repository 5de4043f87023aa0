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
import { ConnectionPool } from "../../net/keep_alive/connection_pool.ts";
import { type Credentials, type CredentialSource, credentialSource } from "./credentials.ts";
import { CREDENTIAL_CODES, diagnose } from "./errors.ts";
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
  readAuthorities,
} from "./settings.ts";
import { Signer, uriEncode } from "./signer.ts";
import { textOf } from "./xml.ts";

/** A request fails if it neither connects, sends nor receives for this long. */
export const INACTIVITY_TIMEOUT_MS = 30_000;

/** How much of a server's error message is quoted. */
const DETAIL_CHARACTERS_MAX = 400;

export interface S3ClientOptions {
  readonly observer?: RequestObserver;
  readonly env?: Environment;
  readonly clock?: Clock;
  readonly inactivityTimeoutMs?: number;
}

export interface S3Request extends Pick<ExchangeRequest, "target" | "bodyBytesMax"> {
  readonly operation: Parameters<RequestObserver>[0];
  /** The full key. For a LIST or DELETE, which address the bucket, it appears only in errors. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | StreamedBody;
}

export interface S3Response extends ExchangeResponse {
  readonly request: S3Request;
  readonly credentials: Credentials;
  /** Whether the request was sent twice. The first attempt may have taken effect. */
  readonly wasRetried: boolean;
}

const HTTP_METHODS = { GET: "GET", PUT: "PUT", LIST: "GET", DELETE: "POST" } as const;

export const bodyText = ({ body }: ExchangeResponse): string =>
  body === null ? "" : new TextDecoder().decode(body);

export class S3Client {
  private readonly settings: BucketSettings;
  private readonly origin: URL;
  private readonly clock: Clock;
  private readonly credentials: CredentialSource;
  private readonly signer: Signer;
  private readonly pool: ConnectionPool;
  /** The functions that fail the requests in flight. */
  private readonly inFlight = new Set<(error: Error) => void>();
  private isClosed = false;

  constructor(location: BucketLocation, private readonly options: S3ClientOptions) {
    const { env = (name: string) => Deno.env.get(name), clock = systemClock } = options;
    this.clock = clock;
    this.settings = bucketSettings(location, env);
    this.origin = new URL("/", this.settings.url);
    this.credentials = credentialSource(env, this.settings.region, clock);
    this.signer = new Signer(this.settings.region);
    this.pool = new ConnectionPool(this.origin, () => readAuthorities(env), clock);
  }

  /** Resolves with a response of any status. */
  async send(request: S3Request): Promise<S3Response> {
    const { operation, key, body } = request;
    const { clock, options: { observer, inactivityTimeoutMs = INACTIVITY_TIMEOUT_MS } } = this;
    const unsigned = {
      method: HTTP_METHODS[operation],
      url: this.urlOf(request),
      headers: request.headers ?? {},
    };
    const credentials = await this.untilClosed(() => this.credentials.get());
    const headers = await this.signer.sign(unsigned, credentials, clock.now());
    headers["user-agent"] = "takhin";
    const isStreamed = body !== undefined && !(body instanceof Uint8Array);
    if (body !== undefined) headers["content-length"] = `${isStreamed ? body.size : body.length}`;
    const chunks = isStreamed ? markBodyErrors(verifiedChunks(key, body)) : body ? [body] : [];
    const signed = { ...request, ...unsigned, headers, body: chunks };
    for (let wasRetried = false;; wasRetried = true) {
      const exchange = new Exchange(signed, clock, inactivityTimeoutMs);
      try {
        const response = await this.untilClosed(() => exchange.run(this.pool));
        observer?.(operation, response.status);
        return { ...response, request, credentials, wasRetried };
      } catch (error) {
        exchange.cancel();
        observer?.(operation, 0);
        // A streamed body is partly consumed, so only its owner can send it again.
        if (exchange.wasConnectionStale && !wasRetried && !isStreamed) continue;
        throw this.transportError(request, error as Error);
      }
    }
  }

  close(): void {
    this.isClosed = true;
    for (const fail of this.inFlight) fail(closedError());
    this.pool.close();
  }

  error({ operation, key }: S3Request, failure: StoreFailure, problem: string): StoreError {
    const url = `s3://${this.settings.bucket}/${key}`;
    return new StoreError(failure, `${operation} ${url} failed: ${problem}`);
  }

  /** Explains an error response, or one `Error` element of a successful response. */
  responseError(response: S3Response, xml: string = bodyText(response)): StoreError {
    const { status, headers, credentials } = response;
    const code = textOf(xml, "Code");
    if (CREDENTIAL_CODES.includes(code)) this.credentials.invalidate(credentials);
    const bucketRegion = headers["x-amz-bucket-region"];
    const { failure, problem } = diagnose(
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

  private urlOf({ operation, key, query = {} }: S3Request): URL {
    const isForObject = operation === "GET" || operation === "PUT";
    const path = isForObject ? `/${key.split("/").map(uriEncode).join("/")}` : "";
    const url = new URL(this.settings.url + path);
    url.search = Object.entries(query).map((pair) => pair.map(uriEncode).join("=")).join("&");
    return url;
  }

  private transportError(request: S3Request, error: Error): unknown {
    if (error instanceof BodyError) return error.cause;
    if (error instanceof StoreError) return error;
    const { origin } = this.origin;
    if (error instanceof TlsError && /certificate/i.test(error.message)) {
      const advice = "for a private CA, set AWS_CA_BUNDLE to its PEM file";
      return this.error(request, "misconfigured", `${origin}: ${error.message} (${advice})`);
    }
    const problem = `${origin} is unreachable or not responding (${error.message}); ` +
      "check the endpoint and the network";
    return this.error(request, "unavailable", problem);
  }
}
