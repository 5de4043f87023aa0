/**
 * A test node that serves the console API over HTTP and validates every response against its
 * schema.
 */
import type { Role } from "../../../host.ts";
import { type Configs, TestBroker } from "../../../../tests/support/test_broker.ts";
import type { ClusterClient } from "../../../../client/cluster.ts";
import type { StartOptions } from "../../../../server/start_broker.ts";
import { CONSOLE } from "../../mount.ts";
import type { Operation } from "../operation.ts";
import { openConsole } from "../app.ts";

export interface ApiResponse {
  readonly status: number;
  // deno-lint-ignore no-explicit-any -- each test knows the shape that it expects.
  readonly body: any;
  readonly headers: Headers;
}

/** Throws if a response violates its schema or has undeclared fields. */
function requireDeclared({ method, path, response }: Operation, actual: unknown): void {
  const parsed = response.safeParse(actual);
  const problem = parsed.success ? undeclared(actual, parsed.data, "") : parsed.error.message;
  if (problem !== null) {
    throw new Error(`the response of ${method} ${path} does not match its schema: ${problem}`);
  }
}

/** Finds undeclared fields by comparing with the parsed value, from which zod strips them. */
function undeclared(actual: unknown, stripped: unknown, path: string): string | null {
  if (typeof actual !== "object" || actual === null || actual === stripped) return null;
  for (const [name, value] of Object.entries(actual)) {
    const inner = (stripped as Record<string, unknown>)[name];
    if (value !== undefined && inner === undefined) return `${path}/${name} is not declared`;
    const found = undeclared(value, inner, `${path}/${name}`);
    if (found !== null) return found;
  }
  return null;
}

export class ConsoleNode implements AsyncDisposable {
  private constructor(readonly node: TestBroker, private readonly role: { current: Role }) {}

  static async start(
    configs: Configs = {},
    options: Pick<StartOptions, "objectStore" | "clock"> = {},
  ): Promise<ConsoleNode> {
    const role: { current: Role } = { current: "admin" };
    const node = await TestBroker.start(configs, {
      ...options,
      httpAddress: "127.0.0.1:0",
      mounts: [{
        ...CONSOLE,
        http2: undefined,
        open(serviceHost) {
          const app = openConsole(serviceHost, { onResponse: requireDeclared });
          return {
            handle: (request, httpContext) =>
              app.handle(request, {
                ...httpContext,
                caller: { ...httpContext.caller, role: role.current },
              }),
            close: () => app.close(),
          };
        },
      }],
    });
    return new ConsoleNode(node, role);
  }

  /** Sends a request with the given role. */
  async request(
    method: string,
    path: string,
    body?: unknown,
    role: Role = "admin",
  ): Promise<ApiResponse> {
    this.role.current = role;
    const response = await fetch(`${this.node.broker.httpUrl}/api/v1${path}`, {
      method,
      ...(body === undefined
        ? {}
        : { body: JSON.stringify(body), headers: { "content-type": "application/json" } }),
    });
    const text = await response.text();
    const isJson = /^application\/json(?:;|$)/.test(response.headers.get("content-type") ?? "");
    return {
      status: response.status,
      body: isJson ? JSON.parse(text) : text,
      headers: response.headers,
    };
  }

  /** Returns a client with full permissions. */
  client(): ClusterClient {
    return this.node.broker.serviceHost.internalClient("test");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
  }
}
