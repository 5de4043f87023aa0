/**
 * HTTP/2 on an address of its own, for what needs all of it and not only requests and answers: gRPC. The
 * runtime's server has no trailers. Connections are passed on to it as to that one (`http_connections.ts`).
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
import type { Http2Mount, Http2Mounted, ServiceHost } from "../../services/host.ts";
import type { Admission } from "./authentication/authenticator.ts";
import { type Encrypt, HttpConnections } from "./http_connections.ts";
import type { HttpAddress } from "./http_server.ts";
import type { HttpRules } from "./http_policy.ts";
import { OpenedOnce } from "./lazy_resource.ts";
import { INNER_HOST } from "./loopback_relay.ts";
import { type Exchange, INVALID_PLACE, placeOf } from "./request_origin.ts";

export interface Http2ServerOptions {
  readonly address: HttpAddress;
  /** Null where nothing is encrypted. */
  readonly encrypt: Encrypt | null;
  readonly mount: Http2Mount;
  readonly surface: ServiceHost;
  readonly admission: Admission;
  readonly rules: HttpRules;
  /** Whether the node serves clients. */
  readonly isServing: () => boolean;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

/** Ends a request before it comes to the mount; gRPC's clients know what the status stands for. */
function refuse(response: Http2ServerResponse, status: number, message: string): void {
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8" });
  response.end(`${message}\n`);
}

/** The HTTP/2 error code for a stream that is no longer needed (RFC 9113, section 7). */
const CANCEL = 8;

function exchangeOf({ stream }: Http2ServerResponse): Exchange {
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
  private readonly mounted: OpenedOnce<Http2Mounted>;
  private isClosed = false;

  /** Begins to serve. Throws `ListenError` where the address cannot be had. */
  constructor(private readonly options: Http2ServerOptions) {
    const { address, mount, surface } = options;
    this.mounted = new OpenedOnce(() => mount.open(surface));
    try {
      this.listener = Deno.listen({ hostname: address.host, port: address.port });
    } catch (error) {
      throw listenError(mount.key, address, error);
    }
    void this.open();
  }

  private async open(): Promise<void> {
    // Most nodes have no such address, and start faster without it.
    const { createServer } = await import("node:http2");
    if (this.isClosed) return;
    const server = this.server = createServer();
    server.on("request", (request, response) => void this.answer(request, response));
    server.listen(0, INNER_HOST, () => this.connect(server.address() as AddressInfo));
  }

  get address(): string {
    const { hostname, port } = this.listener.addr;
    return hostPort(hostname, port);
  }

  private connect({ port: serverPort }: AddressInfo): void {
    if (this.isClosed) return;
    const { rules: { limits, idleMsMax }, encrypt, clock, logger } = this.options;
    const { listener } = this;
    const own = { listener, serverPort, limits, idleMsMax, encrypt, clock, logger };
    this.connections = new HttpConnections(own);
  }

  private async answer(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
    const { admission, rules, isServing, logger } = this.options;
    try {
      const { remoteAddress, remotePort } = request.socket;
      const connection = this.connections?.find(remoteAddress, remotePort);
      if (connection === undefined) {
        return refuse(response, 403, "This port is for the node itself.");
      }
      await connection.requestStarted();
      if (!isServing()) return refuse(response, 503, "The node does not serve clients.");
      const headers = Object.entries(request.headers)
        .filter(([name]) => !name.startsWith(":"))
        .map(([name, value]): [string, string] => [name, String(value)]);
      const url = URL.parse(`http://${request.authority || "localhost"}/`);
      if (url === null) return refuse(response, 400, INVALID_PLACE);
      const asked = new Request(url, { headers });
      // A browser that asks for a page says so with each request that could do something here.
      if (asked.headers.has("origin")) return refuse(response, 403, "Pages cannot use this port.");
      const origin = placeOf(asked, connection.peer, rules.proxies, []);
      if (origin === null) return refuse(response, 400, INVALID_PLACE);
      const place = { ...origin, exchange: exchangeOf(response) };
      const asker = await admission.admit(asked, place);
      if (asker instanceof Response) return refuse(response, asker.status, await asker.text());
      (await this.mounted.get()).handle(request, response, asker);
    } catch (error) {
      logger.error("gRPC request failed unexpectedly", {
        error: error instanceof Error ? error.stack : String(error),
      });
      refuse(response, 500, "Something unexpected failed; the log says what.");
    }
  }

  /** Has streams end, and takes no further connections. */
  async close(): Promise<void> {
    this.abandon();
    await this.mounted.close();
  }

  /** Ends at once. */
  abandon(): void {
    this.isClosed = true;
    if (this.connections === null) this.listener.close();
    this.connections?.stopListening();
    this.connections?.closeAll();
    this.server?.close();
  }
}
