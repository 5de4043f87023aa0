/** A node with the console's API, asked by HTTP; each answer is held against what is declared. */
import type { Role } from "../../../host.ts";
import { type Configs, TestBroker } from "../../../../tests/support/test_broker.ts";
import type { ClusterClient } from "../../../../client/cluster.ts";
import { CONSOLE } from "../../mount.ts";
import type { Operation } from "../operation.ts";
import { openConsole } from "../app.ts";

export interface Answer {
  readonly status: number;
  // deno-lint-ignore no-explicit-any -- tests look at what they expect.
  readonly body: any;
  readonly headers: Headers;
}

/** Throws where an answer has other fields than its schema, or others than those. */
function requireDeclared({ method, path, response }: Operation, given: unknown): void {
  const parsed = response.safeParse(given);
  const problem = parsed.success ? undeclared(given, parsed.data, "") : parsed.error.message;
  if (problem !== null) throw new Error(`${method} ${path} answers otherwise: ${problem}`);
}

/** Schemas drop fields that they do not know. */
function undeclared(given: unknown, known: unknown, path: string): string | null {
  if (typeof given !== "object" || given === null || given === known) return null;
  for (const [name, value] of Object.entries(given)) {
    const inner = (known as Record<string, unknown>)[name];
    if (value !== undefined && inner === undefined) return `${path}/${name} is not declared`;
    const found = undeclared(value, inner, `${path}/${name}`);
    if (found !== null) return found;
  }
  return null;
}

export class ConsoleNode implements AsyncDisposable {
  private constructor(readonly node: TestBroker, private readonly role: { current: Role }) {}

  static async start(configs: Configs = {}): Promise<ConsoleNode> {
    const role: { current: Role } = { current: "admin" };
    const node = await TestBroker.start(configs, {
      httpAddress: "127.0.0.1:0",
      mounts: [{
        ...CONSOLE,
        http2: undefined,
        open(surface) {
          const app = openConsole(surface, { onAnswer: requireDeclared });
          return {
            handle: (request, visit) =>
              app.handle(request, { ...visit, asker: { ...visit.asker, role: role.current } }),
            close: () => app.close(),
          };
        },
      }],
    });
    return new ConsoleNode(node, role);
  }

  /** Asks as a role, `admin` unless given. */
  async ask(method: string, path: string, body?: unknown, role: Role = "admin"): Promise<Answer> {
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

  /** A client with all rights. */
  client(): ClusterClient {
    return this.node.broker.surface.ownClient("test");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
  }
}
