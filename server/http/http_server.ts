/**
 * Everything that is not Kafka's protocol: HTTP on an address of its own, with a handler for each path.
 *
 * A page from elsewhere that a browser shows must not reach a node through that browser. So a request must name
 * this node as one of its names, or by an address: others may have been pointed at this machine by their owner
 * (DNS rebinding). And it must not come from a page that is not the node's own (`cors.ts`).
 */
import type { Clock } from "../../lib/async/clock.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { listenError } from "../../broker/network/server.ts";
import { Bodies, type BodyRefusal } from "./bodies.ts";
import { foreignPage, preflight, sharingHeaders } from "./cors.ts";
import { type Encrypt, type HttpConnection, HttpConnections } from "./http_connections.ts";
import type { HttpRules } from "./http_policy.ts";
import { isOwnName, nameOf } from "./allowed_hosts.ts";
import { INNER_HOST } from "./loopback_relay.ts";
import { type Exchange, INVALID_PLACE, type Place, placeOf } from "./request_origin.ts";
import { refusal } from "./responses.ts";

/** How long answers may take when the server ends, in milliseconds. */
const CLOSE_MS_MAX = 1_000;

/** Answers the requests for a path and, where that ends with a slash, for everything below it. */
export interface HttpHandler {
  (request: Request, place: Place): Response | Promise<Response>;
  /** Matches the paths whose bodies may be endless. The handler limits those itself. */
  readonly takesStreams?: RegExp;
  /** Matches the paths whose POST bodies may have any size. The handler bounds its memory and reports aborted bodies. */
  readonly takesUploads?: RegExp;
}

export type HttpRoutes = ReadonlyMap<string, HttpHandler>;

export interface HttpAddress {
  /** As it stands in a URL: an IPv6 address has no brackets here. */
  readonly host: string;
  /** 0 for any that is free. */
  readonly port: number;
}

export interface HttpServerOptions {
  /** The config key that names the address, for messages. */
  readonly key: string;
  readonly address: HttpAddress;
  /** Null where nothing is encrypted. */
  readonly encrypt: Encrypt | null;
  readonly routes: HttpRoutes;
  readonly rules: HttpRules;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class HttpServer {
  /** For this process alone: `connections` passes on what comes from outside. */
  private readonly server: Deno.HttpServer<Deno.NetAddr>;
  private readonly connections: HttpConnections;
  private readonly bodies: Bodies;
  private readonly abort = new AbortController();
  private readonly port: number;

  /** Begins to serve. Throws `ListenError` where the address cannot be had. */
  constructor(private readonly options: HttpServerOptions) {
    const { key, address: { host, port }, encrypt, rules, clock, logger } = options;
    let listener: Deno.TcpListener;
    try {
      listener = Deno.listen({ hostname: host, port });
    } catch (error) {
      throw listenError(key, options.address, error);
    }
    this.port = listener.addr.port;
    this.server = Deno.serve(
      { hostname: INNER_HOST, port: 0, signal: this.abort.signal, onListen() {} },
      (request, info) => this.answer(request, info),
    );
    const { limits, idleMsMax, bodyBytesMax, bodyBytesKey } = rules;
    const serverPort = this.server.addr.port;
    const shared = { limits, idleMsMax, encrypt, clock, logger };
    this.connections = new HttpConnections({ listener, serverPort, ...shared });
    this.bodies = new Bodies(bodyBytesMax, bodyBytesKey, clock);
  }

  /** `http://127.0.0.1:8080`, with the port that was bound. */
  get url(): string {
    const { address: { host }, encrypt } = this.options;
    const scheme = encrypt === null ? "http" : "https";
    return `${scheme}://${hostPort(host, this.port)}`;
  }

  private async answer(
    request: Request,
    info: Deno.ServeHandlerInfo<Deno.NetAddr>,
  ): Promise<Response> {
    const connection = this.connections.find(info.remoteAddr.hostname, info.remoteAddr.port);
    if (connection === undefined) return refusal(403, "This port is for the node itself.");
    const turn = connection.requestStarted();
    // The headers of a request cannot be read after a WebSocket upgrade.
    const mayHaveBody = hasBody(request);
    try {
      if (turn !== null) await turn;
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
    const { rules, logger } = this.options;
    const origin = placeOf(request, connection.peer, rules.proxies, rules.names());
    if (origin === null) return refusal(400, INVALID_PLACE);
    const status = Promise.withResolvers<number>();
    const place = { ...origin, exchange: exchangeOf(connection, info, status.promise) };
    const refused = this.refusalOf(request, place) ?? preflight(request, rules.pages);
    if (refused !== null) return refused;
    try {
      const response = await this.handle(request, place, connection);
      status.resolve(response.status);
      const shared = response.status === 101 ? null : sharingHeaders(request.headers, rules.pages);
      if (shared === null) return response;
      const open = new Response(response.body, response);
      for (const [name, value] of Object.entries(shared)) open.headers.append(name, value);
      return open;
    } catch (error) {
      status.resolve(500);
      logger.error("HTTP request failed unexpectedly", {
        path: place.url.pathname,
        error: error instanceof Error ? error.stack : String(error),
      });
      return refusal(500, "Something unexpected failed; the log says what.");
    }
  }

  private refusalOf(request: Request, { url }: Place): Response | null {
    const { rules } = this.options;
    if (!isOwnName(url.host, rules.names())) {
      const name = nameOf(url.host);
      const message = `This node is not called ${name}. If it is, add that to takhin.http.names.`;
      return refusal(403, message);
    }
    const page = foreignPage(request, url, rules.pages);
    if (page === null) return null;
    const message = `A page from ${page} may not use this node. If it may, add its origin to ` +
      "takhin.http.origins, or the name by which a proxy shows this node to takhin.http.names.";
    return refusal(403, message);
  }

  private async handle(
    received: Request,
    place: Place,
    connection: HttpConnection,
  ): Promise<Response> {
    const { url, base } = place;
    const path = url.pathname.slice(base.length);
    // Links within the page are relative to a folder.
    if (path === "") return new Response(null, { status: 308, headers: { location: `${base}/` } });
    const handler = handlerOf(this.options.routes, path);
    if (handler === undefined) return refusal(404, `There is nothing at ${url.pathname}.`);
    const request = asSent(received, place);
    if (handler.takesStreams?.test(path) || !hasBody(request)) return await handler(request, place);
    if (request.method === "POST" && handler.takesUploads?.test(path)) {
      const upload = this.bodies.admitUpload(request, connection.allowBody);
      try {
        return await handler(upload.request, place);
      } finally {
        upload.done();
      }
    }
    const bounded = this.bodies.admit(request, connection.allowBody);
    if ("status" in bounded) return bodyRefusal(bounded);
    try {
      const response = await handler(bounded.request, place);
      if (bounded.failure() === null) return response;
      await response.body?.cancel();
    } catch (error) {
      if (bounded.failure() === null) throw error;
    } finally {
      bounded.done();
    }
    return bodyRefusal(bounded.failure()!);
  }

  /** Sends the answers that are under way, and ends; at once where that takes long. */
  async close(): Promise<void> {
    this.connections.stopListening();
    // A server that shuts down cannot be aborted any more; without connections it ends.
    const late = this.options.clock.schedule(CLOSE_MS_MAX, () => this.connections.closeAll());
    await this.server.shutdown();
    late.cancel();
    this.connections.closeAll();
  }

  /** Ends at once. */
  abandon(): void {
    this.connections.stopListening();
    this.abort.abort();
    this.connections.closeAll();
  }
}

function exchangeOf(
  connection: HttpConnection,
  info: Deno.ServeHandlerInfo,
  status: Promise<number>,
): Exchange {
  // The runtime rejects `completed` if the client is gone, which also ends the exchange.
  const completed = info.completed.catch(() => {});
  const ended = status.then((code) => code === 101 ? connection.closed : completed);
  return { ended, abort: connection.close };
}

function bodyRefusal({ status, message, retryS }: BodyRefusal): Response {
  return refusal(status, message, retryS ? { "retry-after": String(retryS) } : {});
}

/** Whether there may be a body: by HTTP/2, nothing needs to say so. */
const hasBody = ({ method, headers }: Request) =>
  headers.has("content-length") || (method !== "GET" && method !== "HEAD");

/** The request with the URL that its sender knows. It stays the same one: a copy has no GET's body, and no signal. */
function asSent(request: Request, { url, base }: Place): Request {
  return base === "" ? request : Object.defineProperty(request, "url", { value: url.href });
}

/** That of the path itself, or of the nearest folder above. */
function handlerOf(routes: HttpRoutes, path: string): HttpHandler | undefined {
  const own = routes.get(path);
  if (own !== undefined) return own;
  for (let end = path.lastIndexOf("/"); end >= 0; end = path.lastIndexOf("/", end - 1)) {
    const above = routes.get(path.slice(0, end + 1));
    if (above !== undefined || end === 0) return above;
  }
  return undefined;
}
