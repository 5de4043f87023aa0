/**
 * An HTTP/2 server on a dedicated address, for gRPC, which needs trailers that the runtime's server
 * does not support. Connections are relayed to it in the same way (`http_connections.ts`).
 */
import type {
  Http2Server as RuntimeServer,
  Http2ServerRequest,
  Http2ServerResponse,
} from "node:http2";
import type { AddressInfo } from "node:net";
import type { Clock } from "../../lib/async/clock.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { listenError } from "../../broker/network/server.ts";
import type { ServiceRunner } from "../service_process/service_runner.ts";
import type { HttpAuthenticator } from "./authentication/authenticator.ts";
import { type Encrypt, HttpConnections } from "./http_connections.ts";
import { requestBody, sendResponse } from "./http2_bodies.ts";
import type { HttpAddress } from "./http_server.ts";
import type { HttpPolicy } from "./http_policy.ts";
import { INNER_HOST } from "./loopback_relay.ts";
import { type Exchange, INVALID_ORIGIN_MESSAGE, resolveRequestOrigin } from "./request_origin.ts";

export interface Http2ServerOptions {
  readonly address: HttpAddress;
  /** Null for plaintext. */
  readonly encrypt: Encrypt | null;
  /** The config key of the address, for error messages. */
  readonly key: string;
  /** The `HttpService.path` of the service. */
  readonly path: string;
  readonly runner: Pick<ServiceRunner, "handle">;
  readonly authenticator: HttpAuthenticator;
  readonly policy: HttpPolicy;
  readonly isServing: () => boolean;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

/**
 * Rejects a request before it reaches the service. gRPC clients map the HTTP status to a gRPC
 * status.
 */
function reject(response: Http2ServerResponse, status: number, message: string): void {
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8" });
  response.end(`${message}\n`);
}

/** The HTTP/2 error code for a stream that is no longer needed (RFC 9113, section 7). */
const CANCEL = 8;

function createExchange({ stream }: Http2ServerResponse): Exchange {
  return {
    ended: new Promise((resolve) => stream.once("close", () => resolve())),
    abort() {
      stream.close(CANCEL);
      stream.destroy();
    },
  };
}

export class Http2Server {
  private server: RuntimeServer | null = null;
  private readonly listener: Deno.TcpListener;
  private connections: HttpConnections | null = null;
  private isClosed = false;

  /** Starts listening. Throws `ListenError` if the address cannot be bound. */
  constructor(private readonly options: Http2ServerOptions) {
    const { address, key } = options;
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
    const server = this.server = createServer();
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
    try {
      const { remoteAddress, remotePort } = request.socket;
      const connection = this.connections?.find(remoteAddress, remotePort);
      if (connection === undefined) {
        return reject(response, 403, "This port is for the node's internal use.");
      }
      await connection.requestStarted();
      if (!isServing()) return reject(response, 503, "The node is not serving clients.");
      const headers = Object.entries(request.headers)
        .filter(([name]) => !name.startsWith(":"))
        .map(([name, value]): [string, string] => [name, String(value)]);
      const root = URL.parse(`http://${request.authority || "localhost"}/`);
      const url = root && URL.parse(root.origin + request.url);
      if (root === null || url === null) return reject(response, 400, INVALID_ORIGIN_MESSAGE);
      const webRequest = new Request(root, { method: "POST", headers, body: requestBody(request) });
      // The constructor rejects some methods that clients can send.
      Object.defineProperty(webRequest, "method", { value: request.method });
      // Browsers send Origin with every request that could have an effect here.
      if (webRequest.headers.has("origin")) {
        return reject(response, 403, "Browser requests are not allowed on this port.");
      }
      const origin = resolveRequestOrigin(webRequest, connection.peer, policy.proxies, []);
      if (origin === null) return reject(response, 400, INVALID_ORIGIN_MESSAGE);
      const caller = await authenticator.authenticate(webRequest, { ...origin, exchange });
      if (caller instanceof Response) return reject(response, caller.status, await caller.text());
      const trailers = new Headers();
      const service = { path, isHttp2: true };
      const context = { service, url, base: "", caller, trailers, ended: exchange.ended };
      await sendResponse(response, await runner.handle(webRequest, context), trailers);
    } catch (error) {
      logger.error("gRPC request failed unexpectedly", {
        error: error instanceof Error ? error.stack : String(error),
      });
      if (response.headersSent) return exchange.abort();
      reject(response, 500, "Internal server error. See the node's log for details.");
    }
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
