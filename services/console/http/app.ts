/** The console's HTTP service: the REST API, its OpenAPI document, and the web console's files. */
import { type Context, Hono } from "hono";
import {
  type ExchangeContext,
  type HttpServiceHandler,
  pathOf,
  type ServiceHost,
} from "../../host.ts";
import { addOperations } from "../../http/router.ts";
import { API_DOCS_DIRECTORY, swaggerUiFiles } from "../assets.ts";
import { Assets } from "./assets.ts";
import type { GrpcHandlers } from "../grpc/handlers.ts";
import type { Live } from "../live/live.ts";
import { getImports } from "../records/imports.ts";
import { closeSearches } from "../search/searches.ts";
import { closeState, getClusterState } from "../state/cluster_state.ts";
import { ApiContext } from "./context.ts";
import { consoleDocument } from "./openapi.ts";
import type { Operation } from "./operation.ts";
import { servePage } from "./page.ts";
import { ConsoleError, errorBody, problemOrInternalError } from "./console_error.ts";
import { parseQuery, readJsonBody } from "./request.ts";
import { OPERATIONS } from "./routes/mod.ts";
import { runOperation } from "./run_operation.ts";

const API = "/api/v1";

/** The route of Connect and gRPC-web calls. */
const GRPC = "/:service{(?:takhin\\.console|grpc\\.reflection)\\.[\\w.]+}/:method";

/** API responses describe live state, so they must not be cached. */
const CACHE_CONTROL = "no-store";

type Env = { Bindings: ExchangeContext };

export interface ConsoleOptions {
  /** Called with each response, so that tests can validate it against the declared schema. */
  readonly onResponse?: (operation: Operation, response: unknown) => void;
}

class ConsoleApp implements HttpServiceHandler {
  private readonly app = new Hono<Env>({
    getPath: (_, options) => pathOf(options!.env as ExchangeContext),
  });
  private readonly apiDocs = new Assets(API_DOCS_DIRECTORY, swaggerUiFiles);
  /** Created on first use. */
  private live: Live | null = null;
  private grpc: GrpcHandlers | null = null;

  /** The route table, for tests that must cover every route. */
  get routes(): readonly { readonly method: string; readonly path: string }[] {
    return this.app.routes;
  }

  constructor(private readonly serviceHost: ServiceHost, private readonly options: ConsoleOptions) {
    const { app } = this;
    app.get(`${API}/openapi.json`, (c) => c.json(consoleDocument(OPERATIONS, c.env.base + API)));
    const docs = async (c: Context<Env>, next: () => Promise<void>) =>
      await this.apiDocs.serve(c.req.raw, `/${c.req.param("file") ?? ""}`) ?? await next();
    app.get(`${API}/docs`, docs).get(`${API}/docs/:file`, docs);
    // The page's links are relative to the address without a slash.
    app.get(`${API}/docs/`, (c) => c.redirect(`${c.env.base}${API}/docs`, 308));
    addOperations(app, OPERATIONS, {
      prefix: API,
      run: (operation, c) => this.run(operation, c),
      otherMethod: (allowed, c) => this.otherMethod(allowed, c),
    });
    app.get(`${API}/live`, async (c) => {
      const { connectLive, openLive } = await import("./open_live.ts");
      this.live ??= openLive(serviceHost, OPERATIONS);
      return connectLive(this.live, c.req.raw, c.env);
    });
    app.all(GRPC, async (c) => {
      const { openGrpc } = await import("../grpc/handlers.ts");
      this.grpc ??= openGrpc(serviceHost);
      const response = await this.grpc.respond(c.req.path, c.req.raw, c.env.caller);
      return response ?? this.errorResponse(c, pathNotFound(c.req.path));
    });
    app.get("*", async (c, next) => {
      // Warm the slow cache of consumer groups while the page loads.
      if (c.req.path === "/") getClusterState(serviceHost).consumers.get().catch(() => {});
      return await servePage(c.req.raw, c.env) ?? await next();
    });
    app.notFound((c) => this.errorResponse(c, pathNotFound(c.req.path)));
    app.onError((error, c) => this.errorResponse(c, error));
  }

  private async run(operation: Operation, c: Context<Env>): Promise<Response> {
    using context = new ApiContext(this.serviceHost, c.env.caller, c.req.raw);
    const input = {
      params: c.req.param(),
      query: parseQuery(c.env.url),
      body: () => readJsonBody(c.req.raw),
    };
    const result = await runOperation(operation, input, context);
    if (result instanceof Response) {
      // The body of a HEAD response is never read, so an export would otherwise wait forever.
      if (c.req.method === "HEAD") await result.body?.cancel();
      return result;
    }
    this.options.onResponse?.(operation, result);
    return c.json(result as object, operation.status ?? 200, { "cache-control": CACHE_CONTROL });
  }

  /** Responds to OPTIONS, or with 405, and lists the path's methods. */
  private otherMethod(methods: readonly string[], c: Context<Env>): Response {
    const allow = [...(methods.includes("GET") ? ["HEAD"] : []), "OPTIONS", ...methods].join(", ");
    c.header("allow", allow);
    if (c.req.method === "OPTIONS") return c.body(null, 204);
    const message = `Method ${c.req.method} is not allowed for this path. Use ${
      methods.join(", ")
    }.`;
    return this.errorResponse(c, new ConsoleError(405, "INVALID_REQUEST", message));
  }

  private errorResponse(c: Context<Env>, error: unknown): Response {
    const { logger } = this.serviceHost;
    const { path } = c.req;
    const problem = problemOrInternalError(error, logger, "console API request", { path });
    if (problem.status === 503) c.header("retry-after", "1");
    c.header("cache-control", CACHE_CONTROL);
    return c.json(errorBody(problem), problem.status as 400);
  }

  handle(request: Request, context: ExchangeContext): Response | Promise<Response> {
    return this.app.fetch(request, context);
  }

  close(): void {
    this.live?.close();
    this.grpc?.close();
    getImports(this.serviceHost).close();
    closeSearches(this.serviceHost);
    closeState(this.serviceHost);
  }
}

function pathNotFound(path: string): ConsoleError {
  const remedy = path.startsWith("/api/") ? ` See ${API}/docs for the available routes.` : "";
  return new ConsoleError(404, "RESOURCE_NOT_FOUND", `Path ${path} not found.${remedy}`);
}

export function openConsole(serviceHost: ServiceHost, options: ConsoleOptions = {}): ConsoleApp {
  return new ConsoleApp(serviceHost, options);
}
