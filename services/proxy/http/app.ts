/** Routes a request to its operation and writes the response. */
import { type Context, Hono } from "hono";
import type { HttpContext, ServiceHost } from "../../host.ts";
import { JSON_TYPE, requestType, responseType } from "../../http/media_types.ts";
import type { Operation } from "../../http/operation.ts";
import { addOperations } from "../../http/router.ts";
import { Call } from "./call.ts";
import { HttpError, httpErrorOf, internalError, notFound } from "./errors.ts";
import { jsonBody } from "./json_text.ts";

export interface ProxyOperation extends Operation {
  readonly summary: string;
  readonly contentTypes: readonly string[];
  /** Validates the request, and returns JSON, nothing (204), a `Reply` or a `Response`. */
  run(call: Call): unknown;
}

interface Bindings {
  readonly httpContext: HttpContext;
}

type RequestContext = Context<{ Bindings: Bindings }>;

/** An operation's result with an explicit status or headers. */
export class Reply {
  constructor(
    readonly status: number,
    readonly value?: unknown,
    readonly headers: Readonly<Record<string, string>> = {},
  ) {}
}

function httpError(status: number, reason: string): HttpError {
  return new HttpError(status, status, `HTTP ${status} ${reason}`);
}

/**
 * Returns the body's media type, or null if it is unsupported. GET and DELETE accept any
 * Content-Type.
 */
function bodyTypeOf(
  { method, headers }: Request,
  supported: readonly string[] = [""],
): string | null {
  const type = requestType(headers.get("content-type"), supported);
  return method === "GET" || method === "DELETE" ? type ?? supported[0] : type;
}

/** Returns the path relative to the proxy's base path, without a trailing slash. */
function pathOf(request: Request, options?: { readonly env?: Bindings }): string {
  const { pathname } = options?.env?.httpContext.url ?? new URL(request.url);
  const path = pathname.slice(options?.env?.httpContext.base.length ?? 0).replace(/\/+$/, "");
  return path === "" ? "/" : path;
}

export class App {
  private readonly hono = new Hono<{ Bindings: Bindings }>({ getPath: pathOf });

  constructor(private readonly serviceHost: ServiceHost, operations: readonly ProxyOperation[]) {
    addOperations(this.hono, operations, {
      run: (operation, context) => this.run(operation, context),
      otherMethod: (allowed, context) => this.otherMethod(allowed, context.req.method),
    });
    this.hono.notFound(() => this.failure(notFound(), JSON_TYPE));
  }

  async handle(request: Request, httpContext: HttpContext): Promise<Response> {
    return await this.hono.fetch(request, { httpContext });
  }

  private async run(operation: ProxyOperation, context: RequestContext): Promise<Response> {
    const { req: { raw: request }, env: { httpContext } } = context;
    const { bodyTypes, contentTypes } = operation;
    const bodyType = bodyTypeOf(request, bodyTypes);
    if (bodyType === null) {
      return this.failure(httpError(415, "Unsupported Media Type"), contentTypes[0]);
    }
    const acceptedType = responseType(request.headers.get("accept"), contentTypes, "named");
    if (acceptedType === null) return this.failure(httpError(406, "Not Acceptable"), JSON_TYPE);
    using call = new Call({
      serviceHost: this.serviceHost,
      httpContext,
      request,
      path: context.req.param(),
      bodyType,
      responseType: acceptedType,
    });
    try {
      return this.respond(await operation.run(call), acceptedType);
    } catch (error) {
      return this.failure(this.toHttpError(error, request), acceptedType);
    }
  }

  private otherMethod(allowed: readonly string[], method: string): Response {
    const allow = ["OPTIONS", ...allowed].join(", ");
    if (method === "OPTIONS") return new Response(null, { status: 204, headers: { allow } });
    const response = this.failure(httpError(405, "Method Not Allowed"), JSON_TYPE);
    response.headers.set("allow", allow);
    return response;
  }

  private respond(value: unknown, type: string): Response {
    if (value instanceof Response) return value;
    const { status, headers, value: result } = value instanceof Reply
      ? value
      : new Reply(value === undefined ? 204 : 200, value);
    if (result === undefined) return new Response(null, { status, headers });
    const body = jsonBody(result, this.serviceHost.scheduler);
    return new Response(body, { status, headers: { ...headers, "content-type": type } });
  }

  private toHttpError(error: unknown, request: Request): HttpError {
    const result = httpErrorOf(error);
    if (result !== null) return result;
    this.serviceHost.logger.error("unexpected error in REST proxy request", {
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
