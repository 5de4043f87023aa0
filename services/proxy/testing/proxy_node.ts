/** A test node with the REST proxy, and an HTTP client for it. */
import { type Configs, TestBroker } from "../../../tests/support/test_broker.ts";
import type { HttpService, Role } from "../../host.ts";
import { PROXY } from "../mount.ts";

export interface ProxyResponse {
  readonly status: number;
  // deno-lint-ignore no-explicit-any -- tests inspect arbitrary JSON.
  readonly body: any;
  readonly headers: Headers;
}

export interface RequestOptions {
  /** Serialized as JSON unless it is a string. */
  readonly body?: unknown;
  /** The body's Content-Type (default: `application/json`). Null omits the header. */
  readonly type?: string | null;
  readonly accept?: string;
}

export class ProxyNode implements AsyncDisposable {
  private constructor(readonly node: TestBroker, private readonly caller: { role: Role }) {}

  static async start(configs: Configs = {}): Promise<ProxyNode> {
    const overrides: { role: Role } = { role: "admin" };
    const service: HttpService = {
      ...PROXY,
      async open(serviceHost) {
        const proxy = await PROXY.open(serviceHost);
        return {
          handle: (request, httpContext) =>
            proxy.handle(request, {
              ...httpContext,
              caller: { ...httpContext.caller, ...overrides },
            }),
          close: () => proxy.close(),
        };
      },
    };
    const options = { httpAddress: "127.0.0.1:0", mounts: [service] };
    return new ProxyNode(await TestBroker.start(configs, options), overrides);
  }

  /** Sets the caller's role for subsequent requests. */
  set role(role: Role) {
    this.caller.role = role;
  }

  get url(): string {
    return `${this.node.broker.httpUrl}/proxy`;
  }

  /** The v3 path of the cluster. */
  get cluster(): string {
    return `/v3/clusters/${this.node.broker.serviceHost.clusterId}`;
  }

  async request(
    method: string,
    path: string,
    options: RequestOptions = {},
  ): Promise<ProxyResponse> {
    const { body, type = "application/json", accept } = options;
    const headers = new Headers(accept === undefined ? {} : { accept });
    if (body !== undefined && type !== null) headers.set("content-type", type);
    const response = await fetch(path.startsWith("http") ? path : this.url + path, {
      method,
      headers,
      body: body === undefined
        ? undefined
        : new TextEncoder().encode(typeof body === "string" ? body : JSON.stringify(body)),
    });
    const text = await response.text();
    const isJson = /json/.test(response.headers.get("content-type") ?? "") && text !== "";
    const lines = text.trimEnd().split("\r\n");
    return {
      status: response.status,
      body: !isJson
        ? text
        : lines.length > 1
        ? lines.map((line) => JSON.parse(line))
        : JSON.parse(text),
      headers: response.headers,
    };
  }

  async createTopic(name: string, partitions = 1): Promise<void> {
    const body = { topic_name: name, partitions_count: partitions, replication_factor: 1 };
    const { status } = await this.request("POST", `${this.cluster}/topics`, { body });
    if (status !== 201) throw new Error(`failed to create topic ${name}: HTTP ${status}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
  }
}
