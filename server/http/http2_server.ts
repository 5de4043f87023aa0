/**
 * An HTTP/2 server on a dedicated address, for gRPC, which needs trailers that the runtime's server
 * does not support. Connections are relayed to it in the same way (`http_connections.ts`).
 */
import type {
  Http2Server as RuntimeServer,
  Http2ServerRequest,
  Http2ServerResponse,
  ServerHttp2Stream,
} from "node:http2";
import type { AddressInfo } from "node:net";
import type { Clock } from "../../lib/async/clock.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { listenError } from "../../broker/network/server.ts";
import type { ServiceRunner } from "../service_process/service_runner.ts";
import type { HttpAuthenticator } from "./authentication/authenticator.ts";
import { type Encrypt, HttpConnections } from "./http_connections.ts";
import { isGone, requestBody, sendResponse } from "./http2_bodies.ts";
import type { HttpAddress } from "./http_server.ts";
import type { HttpPolicy } from "./http_policy.ts";
import { INNER_HOST } from "./loopback_relay.ts";
import { type Exchange, INVALID_ORIGIN_MESSAGE, resolveRequestOrigin } from "./request_origin.ts";
import { Http2Streams, STREAMS_PER_CONNECTION_MAX, TOO_MANY_CALLS } from "./http2_streams.ts";
import { principalText } from "../../security/principal.ts";

export interface Http2ServerOptions {
  readonly address: HttpAddress;
  /** Null for plaintext. */
  readonly encrypt: Encrypt | null;
  /** The config key of the address, for error messages. */
  readonly key: string;
  /** The `HttpService.path` of the service. */
  readonly path: string;
  readonly runner: Pick<ServiceRunner, "handle">;
  readonly authenticator: Pick<HttpAuthenticator, "authenticate">;
  readonly policy: HttpPolicy;
  readonly isServing: () => boolean;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

/** How long a client has to accept the body of a rejection before its stream is reset. */
const REJECTION_MS_MAX = 1_000;

const HEADER_LIST_BYTES_MAX = 64 * 1024;

/** The HTTP/2 error code for a stream that is no longer needed (RFC 9113, section 7). */
const CANCEL = 8;

function reset(stream: ServerHttp2Stream): void {
  stream.close(CANCEL);
  stream.destroy();
}

function createExchange({ stream }: Http2ServerResponse): Exchange {
  return {
    ended: new Promise((resolve) => stream.once("close", () => resolve())),
    abort: () => reset(stream),
  };
}

export class Http2Server {
  private server: RuntimeServer | null = null;
  private readonly listener: Deno.TcpListener;
  private connections: HttpConnections | null = null;
  private readonly streams: Http2Streams;
  private isClosed = false;

  /** Starts listening. Throws `ListenError` if the address cannot be bound. */
  constructor(private readonly options: Http2ServerOptions) {
    const { address, key, clock, logger } = options;
    this.streams = new Http2Streams(clock, logger);
    try {
      this.listener = Deno.listen({ hostname: address.host, port: address.port });
    } catch (error) {
      throw listenError(key, address, error);
    }
    void this.open();
  }

  private async open(): Promise<void> {
    // Most nodes do not enable gRPC, and start faster without this module.
    const { createServer } = await import("node:http2");
    if (this.isClosed) return;
    const server = this.server = createServer({
      settings: {
        maxConcurrentStreams: STREAMS_PER_CONNECTION_MAX,
        maxHeaderListSize: HEADER_LIST_BYTES_MAX,
      },
    });
    server.on("request", (request, response) => void this.handleRequest(request, response));
    server.listen(0, INNER_HOST, () => this.connect(server.address() as AddressInfo));
  }

  get address(): string {
    const { hostname, port } = this.listener.addr;
    return hostPort(hostname, port);
  }

  private connect({ port: serverPort }: AddressInfo): void {
    if (this.isClosed) return;
    const { policy: { limits, idleMsMax }, encrypt, clock, logger } = this.options;
    const { listener } = this;
    const connectionOptions = { listener, serverPort, limits, idleMsMax, encrypt, clock, logger };
    this.connections = new HttpConnections(connectionOptions);
  }

  private async handleRequest(
    request: Http2ServerRequest,
    response: Http2ServerResponse,
  ): Promise<void> {
    const { authenticator, policy, isServing, runner, path, logger } = this.options;
    const exchange = createExchange(response);
    this.streams.add(exchange);
    try {
      const { remoteAddress, remotePort } = request.socket;
      const connection = this.connections?.find(remoteAddress, remotePort);
      if (connection === undefined) {
        return this.reject(response, 403, "This port is for the node's internal use.");
      }
      const reject = (status: number, message: string) => {
        this.reject(response, status, message);
        this.streams.recordRejection(exchange, connection);
      };
      await connection.requestStarted();
      if (isGone(response.stream)) return;
      if (!isServing()) return reject(503, "The node is not serving clients.");
      const headers = Object.entries(request.headers)
        .filter(([name]) => !name.startsWith(":"))
        .map(([name, value]): [string, string] => [name, String(value)]);
      const root = URL.parse(`http://${request.authority || "localhost"}/`);
      const url = root && URL.parse(root.origin + request.url);
      if (root === null || url === null) return reject(400, INVALID_ORIGIN_MESSAGE);
      const webRequest = new Request(root, { method: "POST", headers, body: requestBody(request) });
      // The constructor rejects some methods that clients can send.
      Object.defineProperty(webRequest, "method", { value: request.method });
      // Browsers send Origin with every request that could have an effect here.
      if (webRequest.headers.has("origin")) {
        return reject(403, "Browser requests are not allowed on this port.");
      }
      const origin = resolveRequestOrigin(webRequest, connection.peer, policy.proxies, []);
      if (origin === null) return reject(400, INVALID_ORIGIN_MESSAGE);
      const caller = await authenticator.authenticate(webRequest, { ...origin, exchange });
      if (caller instanceof Response) return reject(caller.status, await caller.text());
      if (!this.streams.startCall(exchange, connection, principalText(caller.principal))) {
        return reject(503, TOO_MANY_CALLS);
      }
      const trailers = new Headers();
      const service = { path, isHttp2: true };
      const context = { service, url, base: "", caller, trailers, ended: exchange.ended };
      await sendResponse(response, await runner.handle(webRequest, context), trailers);
    } catch (error) {
      logger.error("gRPC request failed unexpectedly", {
        error: error instanceof Error ? error.stack : String(error),
      });
      if (response.headersSent) return exchange.abort();
      this.reject(response, 500, "Internal server error. See the node's log for details.");
    }
  }

  /**
   * Rejects a request before it reaches the service. gRPC clients map the HTTP status to a gRPC
   * status. A client could keep the stream open by not ending its request or through flow control.
   */
  private reject(response: Http2ServerResponse, status: number, message: string): void {
    const { stream } = response;
    if (isGone(stream)) return;
    response.writeHead(status, { "content-type": "text/plain; charset=utf-8" });
    response.end(`${message}\n`);
    const timer = this.options.clock.schedule(REJECTION_MS_MAX, () => reset(stream));
    stream.once("close", () => timer.cancel());
  }

  /** Closes all connections immediately. */
  abandon(): void {
    this.isClosed = true;
    if (this.connections === null) this.listener.close();
    this.connections?.stopListening();
    this.connections?.closeAll();
    this.server?.close();
  }
}
