/**
 * Sends the HTTP requests of one bucket, for S3, Google Cloud Storage and Azure alike. It has the
 * connections, the proxy, the timeout and the retry on a stale connection. The caller signs each
 * request, and interprets its response.
 */
import { type Clock, sleepKeepingAlive, systemClock } from "../../async/clock.ts";
import { basicCredentials, type Environment } from "../../net/http_proxy.ts";
import {
  Exchange,
  type ExchangeRequest,
  type ExchangeResponse,
} from "../../net/keep_alive/exchange.ts";
import { printable } from "../../text/printable.ts";
import { TlsError } from "../../tls/tls_settings.ts";
import { type RequestObserver, StoreError, type StoreFailure } from "../object_store.ts";
import { BodyError, closedError } from "../store_rules.ts";
import type { Diagnosis } from "./diagnosis.ts";
import { isRepeatable, type Payload } from "./payload.ts";
import { DEFAULT_TRUST, type Route, routeTo, type Trust } from "./route.ts";

/** A request fails if it neither connects, sends nor receives for this long. */
export const INACTIVITY_TIMEOUT_MS = 30_000;

/** How much of a server's error message is quoted. */
const DETAIL_CHARACTERS_MAX = 400;

export interface TransportOptions {
  readonly observer?: RequestObserver;
  readonly env?: Environment;
  readonly clock?: Clock;
}

export interface Destination {
  /** Names the bucket in errors, such as `s3://logs`. */
  readonly name: string;
  /** The URL that all requests start with, without a trailing slash. */
  readonly url: string;
  readonly trust?: Trust;
}

export interface StoreRequest extends Pick<ExchangeRequest, "target" | "bodyBytesMax"> {
  readonly operation: Parameters<RequestObserver>[0];
  /** The key with the store's prefix. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  /** The names are in lowercase. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Payload;
}

/** The request line and the headers of a request, including its credentials. */
export interface SignedHead extends Pick<ExchangeRequest, "method" | "url" | "headers"> {
  /** The strings that an error must not quote from the response. */
  readonly secrets: readonly (string | undefined)[];
}

export interface StoreResponse<Head extends SignedHead = SignedHead> extends ExchangeResponse {
  readonly request: StoreRequest;
  readonly head: Head;
  /** Whether the request was sent twice. The first attempt may have taken effect. */
  readonly wasRetried: boolean;
}

export const bodyText = ({ body }: ExchangeResponse): string =>
  body === null ? "" : new TextDecoder().decode(body);

/** Makes a server's text safe to log. It also limits the length. */
export function quotable(text: string, secrets: SignedHead["secrets"]): string {
  for (const secret of secrets) {
    if (secret) text = text.replaceAll(secret, "[redacted]");
  }
  return printable(text.slice(0, DETAIL_CHARACTERS_MAX));
}

function outgoingRequest(route: Route, request: StoreRequest, head: SignedHead): ExchangeRequest {
  const { body, target, bodyBytesMax } = request;
  const { method, url } = head;
  const headers: Record<string, string> = { ...head.headers, host: url.host };
  headers["user-agent"] = "takhin";
  if (route.proxy?.username) headers["proxy-authorization"] = basicCredentials(route.proxy);
  if (body !== undefined) headers["content-length"] = String(body.length);
  const chunks = isRepeatable(body) ? (body === undefined ? [] : [body]) : body.chunks;
  const isProxied = route.proxy !== null;
  return { method, url, headers, body: chunks, isProxied, target, bodyBytesMax };
}

export class Transport {
  readonly env: Environment;
  readonly clock: Clock;
  private readonly observer?: RequestObserver;
  private readonly trust: Trust;
  private route: Route;
  /** The functions that fail the requests in flight. */
  private readonly inFlight = new Set<(error: Error) => void>();
  private isClosed = false;

  constructor(private readonly destination: Destination, options: TransportOptions) {
    this.env = environmentOf(options);
    this.clock = options.clock ?? systemClock;
    this.observer = options.observer;
    this.trust = destination.trust ?? DEFAULT_TRUST;
    this.route = routeTo(destination.url, this.trust, this.env, this.clock);
  }

  /** Sends later requests to another URL. */
  reroute(url: string): void {
    if (url === this.route.url) return;
    this.route.pool.close();
    this.route = routeTo(url, this.trust, this.env, this.clock);
  }

  /** Resolves with a response of any status. `sign` receives the URL that the request starts with. */
  async send<Head extends SignedHead>(
    request: StoreRequest,
    sign: (baseUrl: string) => Promise<Head>,
  ): Promise<StoreResponse<Head>> {
    const { route, observer } = this;
    const head = await this.untilClosed(() => sign(route.url));
    const outgoing = outgoingRequest(route, request, head);
    for (let wasRetried = false;; wasRetried = true) {
      const exchange = new Exchange(outgoing, this.clock, INACTIVITY_TIMEOUT_MS);
      try {
        const response = await this.untilClosed(() => exchange.run(route.pool));
        observer?.(request.operation, response.status);
        return { ...response, request, head, wasRetried };
      } catch (error) {
        exchange.cancel();
        observer?.(request.operation, 0);
        // A streamed body is partly consumed, so only its owner can send it again.
        if (exchange.wasConnectionStale && !wasRetried && isRepeatable(request.body)) continue;
        throw this.transportError(route, request, error as Error);
      }
    }
  }

  /** Waits between two attempts, and rejects as soon as the transport is closed. */
  async backOff(ms: number): Promise<void> {
    const end = new AbortController();
    const waited = this.untilClosed(() => sleepKeepingAlive(this.clock, ms, end.signal));
    await waited.finally(() => end.abort());
  }

  /** Settles as the started work does, but rejects as soon as the transport is closed. */
  async untilClosed<T>(start: () => Promise<T>): Promise<T> {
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

  close(): void {
    this.isClosed = true;
    for (const fail of this.inFlight) fail(closedError());
    this.route.pool.close();
  }

  error({ operation, key }: StoreRequest, failure: StoreFailure, problem: string): StoreError {
    const url = `${this.destination.name}/${key}`;
    return new StoreError(failure, `${operation} ${url} failed: ${problem}`);
  }

  /** Explains an error response, and quotes its status and the details that the server sent. */
  rejection(
    { request, status, head }: StoreResponse,
    { failure, problem }: Diagnosis,
    details: readonly string[],
  ): StoreError {
    const detail = [`HTTP ${status}`, ...details].filter(Boolean).join(", ");
    return this.error(
      request,
      failure,
      `${printable(problem)} (${quotable(detail, head.secrets)})`,
    );
  }

  private transportError(route: Route, request: StoreRequest, error: Error): unknown {
    if (error instanceof BodyError) return error.cause;
    if (error instanceof StoreError) return error;
    const { origin } = route.proxy ?? new URL(route.url);
    if (error instanceof TlsError && /certificate/i.test(error.message)) {
      const advice = `for a private CA, set ${this.trust.variable} to its PEM file`;
      return this.error(request, "misconfigured", `${origin}: ${error.message} (${advice})`);
    }
    const problem = `${origin} is unreachable or not responding (${error.message}); ` +
      "check the endpoint and the network";
    return this.error(request, "unavailable", problem);
  }
}

export function environmentOf({ env }: TransportOptions): Environment {
  return env ?? ((name) => Deno.env.get(name));
}
