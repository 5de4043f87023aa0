/** Outgoing HTTP and HTTPS requests, with a verified server, a timeout and a bounded response. */
import { Buffer } from "node:buffer";
import type { IncomingMessage } from "node:http";
import { pipeline } from "node:stream";
import { createGunzip } from "node:zlib";
import { basicCredentials, openTunnel, proxyFor } from "./http_proxy.ts";
import type { Socket } from "./sockets.ts";
import { secureAsClient, type TlsClientSettings } from "../tls/tls_client.ts";
import { closeSocket, streamOver } from "../tls/tls_stream.ts";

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
  /** Whether a body is truncated at `bodyBytesMax`, instead of failing the request. */
  readonly truncatesBody?: boolean;
  /** With false, a redirect is returned like any other response. */
  readonly followsRedirects?: boolean;
  readonly signal?: AbortSignal;
}

/** No complete response arrived. The message has the URL, without credentials and query. */
export class HttpClientError extends Error {
  override name = "HttpClientError";
}

const DEFAULT_TIMEOUT_MS = 10_000;
const DEFAULT_BODY_BYTES_MAX = 1024 * 1024;
const HEADER_BYTES_MAX = 128 * 1024;
const REDIRECTS_MAX = 5;

const DEFAULT_TLS: TlsClientSettings = { authorities: null, identity: null, checksHost: true };

const REDIRECTS = [301, 302, 303, 307, 308];
const WITHOUT_BODY = [204, 205, 304];

/** A request with any other header may carry credentials, and is not redirected. */
const PUBLIC_HEADERS = ["accept", "user-agent"];

async function bufferResponse(
  body: AsyncIterable<Uint8Array> | null,
  init: ResponseInit & { readonly status: number },
  { bodyBytesMax = DEFAULT_BODY_BYTES_MAX, truncatesBody = false }: HttpRequest,
): Promise<Response> {
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  let length = 0;
  for await (const chunk of body ?? []) {
    chunks.push(new Uint8Array(chunk.subarray(0, bodyBytesMax - length)));
    length += chunk.length;
    if (length <= bodyBytesMax) continue;
    if (truncatesBody) break;
    throw new Error(`the response is larger than ${bodyBytesMax} bytes`);
  }
  return new Response(WITHOUT_BODY.includes(init.status) ? null : new Blob(chunks), init);
}

async function sendPlain(url: URL, request: HttpRequest, signal: AbortSignal): Promise<Response> {
  const { method, headers, body } = request;
  const response = await fetch(url, { method, headers, body, signal, redirect: "manual" });
  const { status, statusText } = response;
  return await bufferResponse(
    response.body,
    { status, statusText, headers: response.headers },
    request,
  );
}

export function headersFor(url: URL, { headers, body }: HttpRequest): Record<string, string> {
  const all = new Headers({ accept: "*/*", "user-agent": "takhin", host: url.host });
  if (url.username !== "") all.set("authorization", basicCredentials(url));
  for (const [name, value] of Object.entries(headers ?? {})) all.set(name, value);
  if (body !== undefined) all.set("content-length", String(Buffer.byteLength(body)));
  return Object.fromEntries(all);
}

const addressOf = ({ hostname, port, protocol }: URL) => ({
  hostname: hostname.replace(/^\[|\]$/g, ""),
  port: Number(port || (protocol === "https:" ? 443 : 80)),
});

/** Object stores send a compressed file as is, even if the request does not accept gzip. */
async function* bodyOf(response: IncomingMessage): AsyncGenerator<Uint8Array> {
  const isGzip = response.headers["content-encoding"]?.toLowerCase() === "gzip";
  try {
    // The pipeline's errors are thrown by its last stream.
    yield* isGzip ? pipeline(response, createGunzip(), () => {}) : response;
  } catch (error) {
    throw new Error(`the response is incomplete or corrupt (${(error as Error).message})`);
  }
}

/**
 * Connects to the server of a URL. For HTTPS, it uses the proxy of the environment and verifies the
 * server. `plain` is the TCP connection under `socket`. The signal applies only until this resolves.
 */
export async function connectTo(
  url: URL,
  settings: TlsClientSettings,
  signal: AbortSignal,
): Promise<{ readonly socket: Socket; readonly plain: Deno.TcpConn }> {
  const { hostname, port } = addressOf(url);
  const isSecure = url.protocol === "https:";
  const proxy = isSecure ? proxyFor(hostname) : null;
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
    if (proxy !== null) await openTunnel(socket, proxy, `${url.hostname}:${port}`);
    if (isSecure) socket = await secureAsClient(socket, hostname, settings);
    return { socket, plain };
  } catch (error) {
    closeSocket(socket);
    throw error;
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

/** The runtime's `fetch` ignores key usage, and cannot be limited to a truststore (ADR 15). */
async function sendOverTls(url: URL, request: HttpRequest, signal: AbortSignal): Promise<Response> {
  // Loaded on first use, so that it does not slow down broker startup.
  const { request: nodeRequest } = await import("node:http");
  const { method = "GET", truststore = null } = request;
  const settings = request.tls ?? { ...DEFAULT_TLS, authorities: truststore };
  const headers = headersFor(url, request);
  const { socket, plain } = await connectTo(url, settings, signal);
  const abort = () => closeSocket(plain);
  signal.addEventListener("abort", abort);
  try {
    signal.throwIfAborted();
    const connection = streamOver(socket);
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const path = url.pathname + url.search;
      const options = { method, path, headers, maxHeaderSize: HEADER_BYTES_MAX };
      nodeRequest({ ...options, createConnection: () => connection }, resolve)
        .on("error", reject)
        .on("close", () => reject(new Error("the server closed the connection")))
        .end(request.body);
    });
    const received = Object.entries(response.headers)
      .map(([name, value]): [string, string] => [name, String(value)]);
    const init = {
      status: response.statusCode!,
      statusText: response.statusMessage,
      headers: received,
    };
    const complete = await bufferResponse(bodyOf(response), init, request);
    signal.throwIfAborted();
    return complete;
  } finally {
    signal.removeEventListener("abort", abort);
    closeSocket(socket);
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

async function follow(first: URL, request: HttpRequest, signal: AbortSignal): Promise<Response> {
  if (!/^https?:$/.test(first.protocol)) throw new Error("the URL must start with http: or https:");
  for (let url = first, redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    const send = url.protocol === "http:" ? sendPlain : sendOverTls;
    const response = await send(url, request, signal);
    if (request.followsRedirects === false) return response;
    const location = response.headers.get("location");
    if (!REDIRECTS.includes(response.status) || location === null) return response;
    url = redirectTarget(url, location, request);
  }
  throw new Error(`more than ${REDIRECTS_MAX} redirects`);
}

/** `fetch` reports the reason in the error's cause, which may repeat the full URL. */
function describeFailure(error: Error): string {
  const { message } = error instanceof TypeError && error.cause instanceof Error
    ? error.cause
    : error;
  return message.replace(/^error sending request.*? for (?:url )?\S+(?: \(\S+\))?:? /, "");
}

/** Sends a request, and resolves with the buffered response. Rejects with `HttpClientError`. */
export async function httpRequest(url: string | URL, request: HttpRequest = {}): Promise<Response> {
  const target = URL.parse(url);
  if (target === null) throw new HttpClientError("request failed: the URL is invalid");
  const { timeoutMs = DEFAULT_TIMEOUT_MS } = request;
  const timeout = new AbortController();
  const timer = setTimeout(
    () => timeout.abort(new Error(`timed out after ${timeoutMs} ms`)),
    timeoutMs,
  );
  const signal = AbortSignal.any([timeout.signal, ...request.signal ? [request.signal] : []]);
  try {
    return await follow(target, request, signal);
  } catch (error) {
    const reason = describeFailure(signal.aborted ? signal.reason : error);
    throw new HttpClientError(`request to ${redactedUrl(target)} failed: ${reason}`);
  } finally {
    clearTimeout(timer);
  }
}
