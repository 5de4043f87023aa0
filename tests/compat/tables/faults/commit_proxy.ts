/** An HTTP proxy for the catalog or S3. It buffers each request, which can then outlive its sender. */
import { once } from "node:events";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

/** A pattern matches the method, the path and the body. The first match applies. */
const STEP_PATTERNS = {
  "table creation": /^POST \S+\/tables /,
  "data file upload": /^PUT \S+\.parquet /,
  "manifest list upload": /^PUT \S+\/snap-\S+\.avro /,
  "manifest upload": /^PUT \S+\.avro /,
  "schema change": /^POST .*"add-schema"/,
  "catalog commit": /^POST .*"add-snapshot"/,
};

export type Step = keyof typeof STEP_PATTERNS;
export const STEPS = Object.keys(STEP_PATTERNS) as readonly Step[];

export interface Exchange {
  readonly step: Step | undefined;
  readonly path: string;
  /** Sends the request to the server, and returns the status without responding. */
  apply(): Promise<number>;
  /** Sends the request to the server, and its response to the client. */
  forward(): Promise<void>;
  /** Responds with the status, or closes the connection if there is none. */
  fail(status?: number): void;
}

export class CommitProxy implements AsyncDisposable {
  /** If set, every request gets 503. */
  isDown = false;
  private readonly server = createServer((incoming, response) => {
    this.accept(incoming, response).catch((error) => response.destroy(error));
  });

  private constructor(
    private readonly upstream: URL,
    private readonly intercepts: (exchange: Exchange) => boolean,
  ) {}

  /** It forwards each request for which `intercepts` returns false. */
  static async start(
    upstream: string,
    intercepts: (exchange: Exchange) => boolean,
  ): Promise<CommitProxy> {
    const proxy = new CommitProxy(new URL(upstream), intercepts);
    await once(proxy.server.listen(0, "127.0.0.1"), "listening");
    return proxy;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    this.server.closeAllConnections();
    await closed;
  }

  private async accept(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { hostname, port } = this.upstream;
    const { method, url: path, headers } = incoming;
    const body = await buffer(incoming);
    const send = async () => {
      const outgoing = request({ agent: false, hostname, port, method, path, headers }).end(body);
      const [head] = await once(outgoing, "response") as IncomingMessage[];
      return { head, content: await buffer(head) };
    };
    const exchange: Exchange = {
      step: STEPS.find((step) => STEP_PATTERNS[step].test(`${method} ${path} ${body}`)),
      path: path!,
      apply: async () => (await send()).head.statusCode!,
      async forward() {
        const { head, content } = await send();
        response.writeHead(head.statusCode!, head.headers).end(content);
      },
      fail: (status) =>
        status === undefined ? response.destroy() : response.writeHead(status).end(),
    };
    if (this.isDown) exchange.fail(503);
    else if (!this.intercepts(exchange)) await exchange.forward();
  }
}
