/** A Takhin node with an HTTP listener. */
import { freePort } from "../../tests/support/processes/ports.ts";
import { Broker, type BrokerKind } from "../brokers/broker.ts";
import { createEmptyDirectory, inRounds, type PartContext } from "../parts/part.ts";
import { KAFKA } from "../results.ts";

export interface HttpRequest {
  /** The default is POST with a body and GET without. */
  readonly method?: string;
  /** A string must already be JSON. */
  readonly body?: object | string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The error statuses that the request must fail with. */
  readonly failsWith?: readonly number[];
}

export class HttpNode implements AsyncDisposable {
  private constructor(
    private readonly kind: BrokerKind,
    readonly url: string,
    public broker: Broker,
  ) {}

  static async start(context: PartContext, plain: BrokerKind): Promise<HttpNode> {
    const address = `127.0.0.1:${freePort()}`;
    const kind = plain.with(() => ({
      "takhin.http.address": address,
      "takhin.registry.address": "",
      "takhin.proxy.address": "",
      "takhin.connect.address": "",
    }));
    const broker = await Broker.start(kind, await createEmptyDirectory(context, kind));
    return new HttpNode(kind, `http://${address}`, broker);
  }

  async restart(): Promise<void> {
    await this.broker.stop();
    this.broker = await Broker.start(this.kind, this.broker.directory);
  }

  /** Returns the response body. Throws if the status is not the expected one. */
  async request(path: string, options: HttpRequest = {}): Promise<string> {
    const { body, method = body === undefined ? "GET" : "POST", headers, failsWith } = options;
    const response = await fetch(`${this.url}${path}`, {
      method,
      headers: { ...body !== undefined && { "content-type": "application/json" }, ...headers },
      body: typeof body === "object" ? JSON.stringify(body) : body,
    });
    const text = await response.text();
    if (failsWith?.includes(response.status) ?? response.ok) return text;
    throw new Error(`${method} ${path} returned ${response.status}: ${text.slice(0, 500)}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.broker.stop();
    await Deno.remove(this.broker.directory, { recursive: true });
  }
}

/**
 * Runs `measure` on a new node for each Takhin version in each round. Kafka is skipped because it
 * has no HTTP API.
 */
export function withHttpNodes(
  context: PartContext,
  measure: (node: HttpNode, name: string) => Promise<void>,
): Promise<void> {
  const kinds = context.brokers.filter(({ name }) => name !== KAFKA);
  return inRounds({ ...context, warmupRounds: 0 }, kinds, async (kind) => {
    await using node = await HttpNode.start(context, kind);
    await measure(node, kind.name);
  });
}
