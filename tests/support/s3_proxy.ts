/** A loopback HTTP proxy in front of an S3 server, which counts requests and injects faults. */
import { once } from "node:events";
import { Agent, createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { RequestObserver } from "../../lib/object_store/object_store.ts";

type Method = Parameters<RequestObserver>[0];

/** "unavailable" responds with 503. "hang" accepts the request and never responds. */
export type ProxyMode = "forward" | "unavailable" | "hang";

const SLOW_DOWN = "<Error><Code>SlowDown</Code><Message>Injected fault</Message></Error>";

function methodOf({ method, url = "" }: IncomingMessage): Method {
  if (method === "PUT") return "PUT";
  if (method === "POST" || method === "DELETE") return "DELETE";
  return /[?&]list-type=/.test(url) ? "LIST" : "GET";
}

export class S3Proxy implements AsyncDisposable {
  readonly counts: Record<Method, number> = { GET: 0, PUT: 0, LIST: 0, DELETE: 0 };
  /** The delay before each request is handled. */
  latencyMs = 0;
  /** Applies to new requests. A function chooses the mode per request. */
  mode: ProxyMode | ((method: Method, path: string) => ProxyMode) = "forward";

  private readonly agent = new Agent({ keepAlive: true });
  private readonly server = createServer((incoming, response) => this.accept(incoming, response));

  private constructor(private readonly upstream: URL) {}

  /** `upstream` is the `http://` endpoint of the S3 server. */
  static async start(upstream: string): Promise<S3Proxy> {
    const proxy = new S3Proxy(new URL(upstream));
    await once(proxy.server.listen(0, "127.0.0.1"), "listening");
    return proxy;
  }

  get endpoint(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  get requestCount(): number {
    return Object.values(this.counts).reduce((sum, count) => sum + count);
  }

  /** Fails the requests in flight, including those that hang. */
  dropConnections(): void {
    this.server.closeAllConnections();
  }

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    this.dropConnections();
    this.agent.destroy();
    await closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private accept(incoming: IncomingMessage, response: ServerResponse): void {
    const method = methodOf(incoming);
    this.counts[method]++;
    const mode = typeof this.mode === "string" ? this.mode : this.mode(method, incoming.url!);
    const handle = () => {
      if (mode === "forward") return this.forward(incoming, response);
      incoming.resume();
      if (mode === "unavailable") incoming.on("end", () => response.writeHead(503).end(SLOW_DOWN));
    };
    if (this.latencyMs === 0) return handle();
    const timer = setTimeout(handle, this.latencyMs);
    response.on("close", () => clearTimeout(timer));
  }

  /** The Host header is passed on unchanged, because it is signed. */
  private forward(incoming: IncomingMessage, response: ServerResponse): void {
    const { hostname, port } = this.upstream;
    const { method, url: path, headers } = incoming;
    const outgoing = request({ agent: this.agent, hostname, port, method, path, headers });
    outgoing.on("response", (upstream) => {
      upstream.on("error", () => response.destroy());
      upstream.pipe(response.writeHead(upstream.statusCode!, upstream.headers));
    });
    outgoing.on("error", () => response.destroy());
    response.on("close", () => {
      if (!response.writableFinished) outgoing.destroy();
    });
    incoming.pipe(outgoing);
  }
}
