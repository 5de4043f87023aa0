/**
 * An HTTP server on one address, with a handler for each path.
 *
 * Another site must not be able to reach a node through a user's browser. A request must therefore
 * use an allowed hostname or an IP address, because the owner of any other name could point it at
 * this machine (DNS rebinding). It must also come from an allowed origin (`cors.ts`).
 */
import type { Clock } from "../../lib/async/clock.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { listenError } from "../../broker/network/server.ts";
import { BodyLimiter, type BodyRejection } from "./bodies.ts";
import { corsHeaders, disallowedOrigin, preflight } from "./cors.ts";
import { type Encrypt, type HttpConnection, HttpConnections } from "./http_connections.ts";
import type { HttpPolicy } from "./http_policy.ts";
import { isAllowedHost, nameOf } from "./allowed_hosts.ts";
import { INNER_HOST } from "./loopback_relay.ts";
import {
  type Exchange,
  INVALID_ORIGIN_MESSAGE,
  type RequestOrigin,
  resolveRequestOrigin,
} from "./request_origin.ts";
import { errorResponse } from "./responses.ts";

/** How long shutdown waits for in-flight responses. */
const CLOSE_MS_MAX = 1_000;

/** Handles the requests for a path and, if the path ends with a slash, for all paths below it. */
export interface HttpHandler {
  (request: Request, context: RequestOrigin): Response | Promise<Response>;
  /** Matches the paths whose bodies may be endless. The handler limits those itself. */
  readonly takesStreams?: RegExp;
  /** Matches the paths whose POST bodies may have any size. The handler bounds its memory and reports aborted bodies. */
  readonly takesUploads?: RegExp;
}

export type HttpRoutes = ReadonlyMap<string, HttpHandler>;

export interface HttpAddress {
  /** An IPv6 address has no brackets here. */
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
}

export interface HttpServerOptions {
  /** The config key of the address, for error messages. */
  readonly key: string;
  readonly address: HttpAddress;
  /** Null for plaintext. */
  readonly encrypt: Encrypt | null;
  readonly routes: HttpRoutes;
  readonly policy: HttpPolicy;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class HttpServer {
  /** Listens on a private loopback port. `connections` relays client connections to it. */
  private readonly server: Deno.HttpServer<Deno.NetAddr>;
  private readonly connections: HttpConnections;
  private readonly bodies: BodyLimiter;
  private readonly abort = new AbortController();
  private readonly port: number;

  /** Starts listening. Throws `ListenError` if the address cannot be bound. */
  constructor(private readonly options: HttpServerOptions) {
    const { key, address: { host, port }, encrypt, policy, clock, logger } = options;
    let listener: Deno.TcpListener;
    try {
      listener = Deno.listen({ hostname: host, port });
    } catch (error) {
      throw listenError(key, options.address, error);
    }
    this.port = listener.addr.port;
    this.server = Deno.serve(
      { hostname: INNER_HOST, port: 0, signal: this.abort.signal, onListen() {} },
      (request, info) => this.handleRequest(request, info),
    );
    const { limits, idleMsMax, bodyBytesMax, bodyBytesKey } = policy;
    const serverPort = this.server.addr.port;
    const shared = { limits, idleMsMax, encrypt, clock, logger };
    this.connections = new HttpConnections({ listener, serverPort, ...shared });
    this.bodies = new BodyLimiter(bodyBytesMax, bodyBytesKey, clock);
  }

  /** The base URL with the bound port, such as `http://127.0.0.1:8080`. */
  get url(): string {
    const { address: { host }, encrypt } = this.options;
    const scheme = encrypt === null ? "http" : "https";
    return `${scheme}://${hostPort(host, this.port)}`;
  }

  private async handleRequest(
    request: Request,
    info: Deno.ServeHandlerInfo<Deno.NetAddr>,
  ): Promise<Response> {
    const connection = this.connections.find(info.remoteAddr.hostname, info.remoteAddr.port);
    if (connection === undefined) {
      return errorResponse(403, "This port is for the node's internal use.");
    }
    const pacing = connection.requestStarted();
    // The headers of a request cannot be read after a WebSocket upgrade.
    const mayHaveBody = hasBody(request);
    try {
      if (pacing !== null) await pacing;
      return await this.respond(request, info, connection);
    } finally {
      // The runtime discards an unread body. Many clients read the response only after they have sent all of it.
      if (mayHaveBody) connection.allowBody();
    }
  }

  private async respond(
    request: Request,
    info: Deno.ServeHandlerInfo,
    connection: HttpConnection,
  ): Promise<Response> {
    const { policy, logger } = this.options;
    const origin = resolveRequestOrigin(request, connection.peer, policy.proxies, policy.names());
    if (origin === null) return errorResponse(400, INVALID_ORIGIN_MESSAGE);
    const status = Promise.withResolvers<number>();
    const context = { ...origin, exchange: createExchange(connection, info, status.promise) };
    const earlyResponse = this.checkHostAndOrigin(request, context) ??
      preflight(request, policy.cors);
    if (earlyResponse !== null) return earlyResponse;
    try {
      const response = await this.handle(request, context, connection);
      status.resolve(response.status);
      const cors = response.status === 101 ? null : corsHeaders(request.headers, policy.cors);
      if (cors === null) return response;
      const withCors = new Response(response.body, response);
      for (const [name, value] of Object.entries(cors)) withCors.headers.append(name, value);
      return withCors;
    } catch (error) {
      status.resolve(500);
      logger.error("HTTP request failed unexpectedly", {
        path: context.url.pathname,
        error: error instanceof Error ? error.stack : String(error),
      });
      return errorResponse(500, "Internal server error. See the node's log for details.");
    }
  }

  private checkHostAndOrigin(request: Request, { url }: RequestOrigin): Response | null {
    const { policy } = this.options;
    if (!isAllowedHost(url.host, policy.names())) {
      const name = nameOf(url.host);
      const message =
        `The host ${name} is not allowed. If it refers to this node, add it to takhin.http.names.`;
      return errorResponse(403, message);
    }
    const origin = disallowedOrigin(request, url, policy.cors);
    if (origin === null) return null;
    const message = `Cross-origin requests from ${origin} are not allowed. Add the origin to ` +
      "takhin.http.origins or, if a proxy exposes this node under that name, to " +
      "takhin.http.names.";
    return errorResponse(403, message);
  }

  private async handle(
    received: Request,
    context: RequestOrigin,
    connection: HttpConnection,
  ): Promise<Response> {
    const { url, base } = context;
    const path = url.pathname.slice(base.length);
    // Relative links in the page need a trailing slash.
    if (path === "") return new Response(null, { status: 308, headers: { location: `${base}/` } });
    const handler = findHandler(this.options.routes, path);
    if (handler === undefined) return errorResponse(404, `Path not found: ${url.pathname}.`);
    const request = withClientUrl(received, context);
    if (handler.takesStreams?.test(path) || !hasBody(request)) {
      return await handler(request, context);
    }
    if (request.method === "POST" && handler.takesUploads?.test(path)) {
      const upload = this.bodies.admitUpload(request, connection.allowBody);
      try {
        return await handler(upload.request, context);
      } finally {
        upload.done();
      }
    }
    const bounded = this.bodies.admit(request, connection.allowBody);
    if ("status" in bounded) return bodyRejectionResponse(bounded);
    try {
      const response = await handler(bounded.request, context);
      if (bounded.failure() === null) return response;
      await response.body?.cancel();
    } catch (error) {
      if (bounded.failure() === null) throw error;
    } finally {
      bounded.done();
    }
    return bodyRejectionResponse(bounded.failure()!);
  }

  /** Shuts down gracefully, waiting at most `CLOSE_MS_MAX` for in-flight responses. */
  async close(): Promise<void> {
    this.connections.stopListening();
    // A server cannot be aborted once it is shutting down, but it stops when its connections close.
    const deadline = this.options.clock.schedule(CLOSE_MS_MAX, () => this.connections.closeAll());
    await this.server.shutdown();
    deadline.cancel();
    this.connections.closeAll();
  }

  /** Closes all connections immediately. */
  abandon(): void {
    this.connections.stopListening();
    this.abort.abort();
    this.connections.closeAll();
  }
}

function createExchange(
  connection: HttpConnection,
  info: Deno.ServeHandlerInfo,
  status: Promise<number>,
): Exchange {
  // The runtime rejects `completed` if the client has disconnected, which also ends the exchange.
  const completed = info.completed.catch(() => {});
  const ended = status.then((code) => code === 101 ? connection.closed : completed);
  const { disconnected, limitInput, close: abort } = connection;
  return { ended, disconnected, limitInput, abort };
}

function bodyRejectionResponse({ status, message, retryAfterS }: BodyRejection): Response {
  return errorResponse(status, message, retryAfterS ? { "retry-after": String(retryAfterS) } : {});
}

/** Whether the request may have a body. In HTTP/2, no header has to announce one. */
const hasBody = ({ method, headers }: Request) =>
  headers.has("content-length") || (method !== "GET" && method !== "HEAD");

/**
 * Sets the request's URL to the one that the client used. It modifies the request, because a copy
 * would lose the signal and the body of a GET.
 */
function withClientUrl(request: Request, { url, base }: RequestOrigin): Request {
  return base === "" ? request : Object.defineProperty(request, "url", { value: url.href });
}

/**
 * Returns the handler for the exact path, or else for its longest prefix that ends with a slash.
 */
function findHandler(routes: HttpRoutes, path: string): HttpHandler | undefined {
  const exact = routes.get(path);
  if (exact !== undefined) return exact;
  for (let end = path.lastIndexOf("/"); end >= 0; end = path.lastIndexOf("/", end - 1)) {
    const parent = routes.get(path.slice(0, end + 1));
    if (parent !== undefined || end === 0) return parent;
  }
  return undefined;
}
