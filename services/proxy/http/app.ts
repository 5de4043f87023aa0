/** Finds the operation that a request asks for, and writes its answer. */
import { type Context, Hono } from "hono";
import type { ServiceHost, Visit } from "../../host.ts";
import { Call } from "./call.ts";
import { HttpError, httpErrorOf, internalError, notFound } from "./errors.ts";
import { jsonBody } from "./json_text.ts";
import { answerType, bodyType, JSON_TYPE, type Offered } from "./media_types.ts";
import type { Schema } from "./schemas.ts";

export interface Operation {
  /** What it is for, in the OpenAPI document. */
  readonly summary: string;
  /** What the query may say. */
  readonly query?: Readonly<Record<string, Schema>>;
  /** The body; none where there is none. */
  readonly takes?: Schema;
  /** The answer; none for 204. */
  readonly gives?: Schema;
  /** Of an answer when all is well: 200, or 204 without contents, unless given. */
  readonly status?: number;
  /** Answers that it may give instead, by their status. */
  readonly orGives?: Readonly<Record<number, Schema>>;
  /** The forms of a body that it understands, the most likely one first; none where it has no body. */
  readonly understands?: Offered;
  /** The forms of its answer, the one first that is given when none is asked for. */
  readonly answers: Offered;
  /** Returns what is answered: JSON, nothing (204), or a response of its own. */
  run(call: Call): unknown;
}

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

/** A path in hono's notation, and what it can be asked. */
export type Route = readonly [path: string, operations: Partial<Record<Method, Operation>>];

interface Bindings {
  readonly visit: Visit;
}

type RequestOf = Context<{ Bindings: Bindings }>;

/** An answer that has a status of its own, or headers. */
export class Answer {
  constructor(
    readonly status: number,
    readonly value?: unknown,
    readonly headers: Readonly<Record<string, string>> = {},
  ) {}
}

function httpError(status: number, reason: string): HttpError {
  return new HttpError(status, status, `HTTP ${status} ${reason}`);
}

/** The form of the body; null for one that is not understood. Requests that need none may say anything. */
function sentType({ method, headers }: Request, understands: Offered = [""]): string | null {
  const type = bodyType(headers.get("content-type"), understands);
  return method === "GET" || method === "DELETE" ? type ?? understands[0] : type;
}

/** The path below the proxy, without a slash at its end. */
function pathOf(request: Request, options?: { readonly env?: Bindings }): string {
  const { pathname } = options?.env?.visit.url ?? new URL(request.url);
  const path = pathname.slice(options?.env?.visit.base.length ?? 0).replace(/\/+$/, "");
  return path === "" ? "/" : path;
}

export class App {
  private readonly hono = new Hono<{ Bindings: Bindings }>({ getPath: pathOf });

  constructor(private readonly surface: ServiceHost, routes: readonly Route[]) {
    for (const [path, operations] of routes) {
      this.hono.all(path, (context) => this.run(context, operations));
    }
    this.hono.notFound(() => this.failure(notFound(), JSON_TYPE));
  }

  async handle(request: Request, visit: Visit): Promise<Response> {
    return await this.hono.fetch(request, { visit });
  }

  private async run(context: RequestOf, operations: Route[1]): Promise<Response> {
    const { req: { raw: request }, env: { visit } } = context;
    const method = request.method === "HEAD" ? "GET" : request.method;
    const operation = operations[method as Method];
    if (operation === undefined) return this.wrongMethod(operations, method);
    const { understands, answers } = operation;
    const sent = sentType(request, understands);
    if (sent === null) return this.failure(httpError(415, "Unsupported Media Type"), answers[0]);
    const wanted = answerType(request.headers.get("accept"), answers);
    if (wanted === null) return this.failure(httpError(406, "Not Acceptable"), JSON_TYPE);
    using call = new Call({
      surface: this.surface,
      visit,
      request,
      path: context.req.param(),
      bodyType: sent,
      answerType: wanted,
    });
    try {
      return this.respond(await operation.run(call), wanted);
    } catch (error) {
      return this.failure(this.toldError(error, request), wanted);
    }
  }

  private wrongMethod(operations: Route[1], method: string): Response {
    const allow = ["OPTIONS", ...Object.keys(operations)].join(", ");
    if (method === "OPTIONS") return new Response(null, { status: 204, headers: { allow } });
    const response = this.failure(httpError(405, "Method Not Allowed"), JSON_TYPE);
    response.headers.set("allow", allow);
    return response;
  }

  private respond(value: unknown, type: string): Response {
    if (value instanceof Response) return value;
    const { status, headers, value: told } = value instanceof Answer
      ? value
      : new Answer(value === undefined ? 204 : 200, value);
    if (told === undefined) return new Response(null, { status, headers });
    const body = jsonBody(told, this.surface.pacer);
    return new Response(body, { status, headers: { ...headers, "content-type": type } });
  }

  private toldError(error: unknown, request: Request): HttpError {
    const told = httpErrorOf(error);
    if (told !== null) return told;
    this.surface.logger.error("a request to the REST proxy failed unexpectedly", {
      request: `${request.method} ${new URL(request.url).pathname}`,
      error: error instanceof Error ? error.stack : String(error),
    });
    return internalError();
  }

  private failure(error: HttpError, type: string): Response {
    return new Response(JSON.stringify(error.body()), {
      status: error.status,
      headers: { "content-type": type },
    });
  }
}
