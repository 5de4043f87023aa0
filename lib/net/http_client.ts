/** Outgoing HTTP and HTTPS requests, with a verified server, a timeout and a bounded response. */
import { Buffer } from "node:buffer";
import { gunzip } from "node:zlib";
import { systemClock } from "../async/clock.ts";
import { basicCredentials, isSocks, openSocksTunnel, openTunnel, proxyFor } from "./http_proxy.ts";
import type { ConnectionPool } from "./keep_alive/connection_pool.ts";
import type { HttpResponse } from "./keep_alive/response_reader.ts";
import type { Socket } from "./sockets.ts";
import { secureAsClient, type TlsClientSettings } from "../tls/tls_client.ts";
import { CertificateRejectedError } from "../tls/tls_settings.ts";
import { closeSocket } from "../tls/tls_stream.ts";

export interface HttpRequest {
  readonly method?: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array<ArrayBuffer>;
  /** The CAs that may sign the server's certificate, as PEM. They replace the default CAs. */
  readonly truststore?: string | null;
  /** Overrides `truststore`. */
  readonly tls?: TlsClientSettings;
  /** For the whole exchange, including redirects and the body. */
  readonly timeoutMs?: number;
  readonly bodyBytesMax?: number;
  /** Whether a body over `bodyBytesMax` is dropped, instead of failing the request. */
  readonly dropsLargeBody?: boolean;
  /** With false, a redirect is returned like any other response. */
  readonly followsRedirects?: boolean;
  /** Whether a request without TLS ignores the proxy of the environment. */
  readonly isDirect?: boolean;
  readonly signal?: AbortSignal;
}

/** No complete response arrived. The message has the URL, without credentials and query. */
export class HttpClientError extends Error {
  override name = "HttpClientError";
}

/** The server's certificate was rejected. */
export class HttpCertificateError extends HttpClientError {}

const DEFAULT_TIMEOUT_MS = 10_000;
const DEFAULT_BODY_BYTES_MAX = 1024 * 1024;
const LINE_BYTES_MAX = 128 * 1024;
const REDIRECTS_MAX = 5;
const SOCKS_PORT = 1080;

const DEFAULT_TLS: TlsClientSettings = { authorities: null, identity: null, checksHost: true };

const REDIRECTS = [301, 302, 303, 307, 308];
const WITHOUT_BODY = [204, 205, 304];

/** A request with any other header may carry credentials, and is not redirected. */
const PUBLIC_HEADERS = ["accept", "user-agent"];

/** Object stores send a compressed file as is, even if the request does not accept gzip. Returns null if it is too large. */
function decompress(body: Uint8Array, maxOutputLength: number): Promise<Uint8Array | null> {
  return new Promise((resolve, reject) =>
    gunzip(body, { maxOutputLength }, (error, result) => {
      if (!error || error instanceof RangeError) resolve(error ? null : result);
      else reject(new Error(`the response is incomplete or corrupt (${error.message})`));
    })
  );
}

async function responseOf(
  { status, headers, body }: HttpResponse,
  bodyBytesMax: number,
  dropsLargeBody = false,
): Promise<Response> {
  const isGzip = headers["content-encoding"]?.toLowerCase() === "gzip";
  if (isGzip && body?.length) body = await decompress(body, bodyBytesMax);
  if (body === null && !dropsLargeBody) {
    throw new Error(`the response is larger than ${bodyBytesMax} bytes`);
  }
  const content = WITHOUT_BODY.includes(status) ? null : body as Uint8Array<ArrayBuffer> | null;
  return new Response(content, { status, headers: headers as Record<string, string> });
}

/** `Headers` rejects line breaks, and the caller's headers cannot change how the body is framed. */
function headersFor(
  url: URL,
  { method = "GET", headers, body }: HttpRequest,
): Record<string, string> {
  const all = new Headers({ accept: "*/*", "user-agent": "takhin", host: url.host });
  if (url.username + url.password !== "") all.set("authorization", basicCredentials(url));
  for (const [name, value] of Object.entries(headers ?? {})) all.set(name, value);
  all.delete("transfer-encoding");
  if (body === undefined && (method === "GET" || method === "DELETE")) all.delete("content-length");
  else all.set("content-length", String(Buffer.byteLength(body ?? "")));
  return Object.fromEntries(all);
}

const addressOf = ({ hostname, port, protocol }: URL) => ({
  hostname: hostname.replace(/^\[|\]$/g, ""),
  port: Number(port || (protocol === "https:" ? 443 : protocol === "http:" ? 80 : SOCKS_PORT)),
});

/**
 * Connects to the server of a URL. For HTTPS, it uses the proxy of the environment and verifies the
 * server. `plain` is the TCP connection under `socket`. The signal applies only until this resolves.
 */
export async function connectTo(
  url: URL,
  settings: TlsClientSettings,
  signal: AbortSignal,
  plainProxy: URL | null = null,
): Promise<{ readonly socket: Socket; readonly plain: Deno.TcpConn }> {
  const { hostname, port } = addressOf(url);
  const isSecure = url.protocol === "https:";
  const proxy = isSecure ? proxyFor(hostname) : plainProxy;
  const plain = await Deno.connect({ ...addressOf(proxy ?? url), signal });
  // Closing the connection aborts whichever step is in progress.
  const abort = () => closeSocket(plain);
  signal.addEventListener("abort", abort);
  let socket: Socket = plain;
  try {
    signal.throwIfAborted();
    if (proxy?.protocol === "https:") {
      socket = await secureAsClient(socket, proxy.hostname, DEFAULT_TLS);
    }
    if (proxy !== null && isSocks(proxy)) await openSocksTunnel(socket, proxy, hostname, port);
    else if (proxy !== null && isSecure) await openTunnel(socket, proxy, `${url.hostname}:${port}`);
    if (isSecure) socket = await secureAsClient(socket, hostname, settings);
    return { socket, plain };
  } catch (error) {
    closeSocket(socket);
    throw error;
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

/** Throws if the request must not follow the redirect. */
function redirectTarget(from: URL, location: string, request: HttpRequest): URL {
  const to = new URL(location, from);
  const isPublic = (request.method ?? "GET") === "GET" && from.username === "" &&
    Object.keys(request.headers ?? {}).every((name) => PUBLIC_HEADERS.includes(name.toLowerCase()));
  if (!isPublic) {
    throw new Error(
      `it redirects to ${redactedUrl(to)}, and credentials are not sent on redirects; use that URL`,
    );
  }
  if (to.protocol !== "https:" && to.protocol !== from.protocol) {
    throw new Error(`it redirects to ${redactedUrl(to)}, which does not use TLS`);
  }
  return to;
}

const redactedUrl = (url: URL) => `${url.protocol}//${url.host}${url.pathname}`;

type TlsOptions = Pick<HttpRequest, "tls" | "truststore">;

/** Loaded on first use, so that it does not slow down broker startup. */
const loadKeepAlive = () =>
  Promise.all([import("./keep_alive/connection_pool.ts"), import("./keep_alive/exchange.ts")]);

/**
 * Keeps its connections alive until it is closed. If the server closes a reused connection without a response, the
 * request is sent again, so it must be safe to repeat. The runtime's `fetch` accepts invalid certificates (ADR 15).
 */
export class HttpClient {
  /** By origin. They are not shared with other clients, whose TLS settings may differ. */
  private readonly pools = new Map<string, ConnectionPool>();
  private readonly tls: TlsClientSettings;
  private keepAlive: ReturnType<typeof loadKeepAlive> | undefined;

  constructor({ tls, truststore = null }: TlsOptions) {
    this.tls = tls ?? { ...DEFAULT_TLS, authorities: truststore };
  }

  /** Resolves with the buffered response. Rejects with `HttpClientError`. */
  async request(
    url: string | URL,
    request: Omit<HttpRequest, keyof TlsOptions>,
  ): Promise<Response> {
    const target = URL.parse(url);
    if (target === null) throw new HttpClientError("request failed: the URL is invalid");
    const { timeoutMs = DEFAULT_TIMEOUT_MS, signal } = request;
    const end = new AbortController();
    const abort = (reason: string) => end.abort(new Error(reason));
    const timer = systemClock.schedule(timeoutMs, () => abort(`timed out after ${timeoutMs} ms`));
    const cancel = () => {
      const { name, message } = signal!.reason ?? {};
      abort(name !== "AbortError" && message || "the request was canceled");
    };
    signal?.addEventListener("abort", cancel);
    if (signal?.aborted) cancel();
    try {
      return await this.follow(target, request, end.signal);
    } catch (error) {
      const { message } = end.signal.reason ?? error;
      const text = `request to ${redactedUrl(target)} failed: ${message}`;
      throw error instanceof CertificateRejectedError
        ? new HttpCertificateError(text)
        : new HttpClientError(text);
    } finally {
      timer.cancel();
      signal?.removeEventListener("abort", cancel);
    }
  }

  close(): void {
    for (const pool of this.pools.values()) pool.close();
  }

  private async follow(url: URL, request: HttpRequest, signal: AbortSignal): Promise<Response> {
    if (!/^https?:$/.test(url.protocol)) throw new Error("the URL must start with http: or https:");
    for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
      const response = await this.send(url, request, signal);
      if (request.followsRedirects === false) return response;
      const location = response.headers.get("location");
      if (!REDIRECTS.includes(response.status) || location === null) return response;
      url = redirectTarget(url, location, request);
    }
    throw new Error(`more than ${REDIRECTS_MAX} redirects`);
  }

  private async send(url: URL, request: HttpRequest, signal: AbortSignal): Promise<Response> {
    const [{ ConnectionPool }, { Exchange }] = await (this.keepAlive ??= loadKeepAlive());
    const { method = "GET", body = "", bodyBytesMax = DEFAULT_BODY_BYTES_MAX } = request;
    const proxy = url.protocol === "http:" && !request.isDirect
      ? proxyFor(addressOf(url).hostname, undefined, "HTTP_PROXY", { allowsSocks: true })
      : null;
    const connect = (signal: AbortSignal) => connectTo(url, this.tls, signal, proxy);
    const pool = this.pools.get(url.origin) ??
      new ConnectionPool(connect, systemClock, LINE_BYTES_MAX);
    this.pools.set(url.origin, pool);
    const headers = headersFor(url, request);
    const isProxied = proxy !== null && !isSocks(proxy);
    if (isProxied && proxy.username !== "") {
      headers["proxy-authorization"] = basicCredentials(proxy);
    }
    const chunks = [typeof body === "string" ? Buffer.from(body) : body];
    const options = { bodyBytesMax, errorBodyBytesMax: bodyBytesMax, encoding: "latin1" } as const;
    const outgoing = { method, url, headers, isProxied, body: chunks, ...options };
    // Each stale connection is closed, so this ends with a new one at the latest.
    for (;;) {
      signal.throwIfAborted();
      const exchange = new Exchange(outgoing, systemClock, Infinity);
      signal.onabort = () => exchange.cancel();
      try {
        return await responseOf(await exchange.run(pool), bodyBytesMax, request.dropsLargeBody);
      } catch (error) {
        if (!exchange.wasConnectionStale) throw error;
      }
    }
  }
}

/** Sends one request on a new connection, so it is never repeated. Rejects with `HttpClientError`. */
export function httpRequest(url: string | URL, request: HttpRequest = {}): Promise<Response> {
  const client = new HttpClient(request);
  return client.request(url, request).finally(() => client.close());
}
