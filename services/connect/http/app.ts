/** Serves Kafka Connect's REST API: routing, content negotiation and error responses. */
import { Hono } from "hono";
import { isRetriableError } from "../../../client/cluster.ts";
import { BodyAbortedError } from "../../../lib/net/body_aborted.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type HttpContext, type HttpServiceHandler, pathOf, type ServiceHost } from "../../host.ts";
import { JSON_TYPE, requestType, responseType } from "../../http/media_types.ts";
import { addOperations } from "../../http/router.ts";
import { connectContext } from "../core/context.ts";
import { ConnectError } from "../core/errors.ts";
import { ROUTES } from "./routes.ts";

function errorResponse(status: number, message: string, headers?: HeadersInit): Response {
  return Response.json({ error_code: status, message }, { status, headers });
}

/** Returns null for an unexpected error. */
function statusOf(error: Error): number | null {
  if (error instanceof ConnectError) return error.status;
  if (error instanceof BodyAbortedError) return 400;
  if (error instanceof KafkaError) {
    if (error.errorName === "SASL_AUTHENTICATION_FAILED") return 401;
    if (error.errorName.endsWith("_AUTHORIZATION_FAILED")) return 403;
    if (!isRetriableError(error)) return 500;
  }
  return isRetriableError(error) ? 503 : null;
}

function requireJson({ method, headers }: Request): void {
  if (method !== "GET" && requestType(headers.get("content-type"), [JSON_TYPE]) === null) {
    throw new ConnectError(415, "HTTP 415 Unsupported Media Type");
  }
  if (responseType(headers.get("accept"), [JSON_TYPE], "server") === null) {
    throw new ConnectError(406, "HTTP 406 Not Acceptable");
  }
}

export function openConnectApp(host: ServiceHost): HttpServiceHandler {
  const app = new Hono<{ Bindings: HttpContext }>({
    // The path stays encoded, so a connector name may contain a slash.
    getPath: (_, options) => pathOf(options!.env as HttpContext).replace(/(?<=.)\/$/, ""),
  });
  // Configs and traces may contain passwords, which a browser or a proxy must not store.
  app.use(async (context, next) => {
    await next();
    context.res.headers.set("cache-control", "no-store");
  });
  addOperations(app, ROUTES, {
    run(route, { req, env: { caller, url, base } }) {
      requireJson(req.raw);
      return route.run(connectContext(host, caller), {
        request: req.raw,
        root: url.origin + base,
        query: url.searchParams,
        params: req.param(),
      });
    },
    otherMethod(allowed, { req }) {
      const headers = { allow: allowed.join(", ") };
      if (req.method === "OPTIONS") return new Response(null, { headers });
      return errorResponse(405, "HTTP 405 Method Not Allowed", headers);
    },
  });
  app.notFound(() => errorResponse(404, "HTTP 404 Not Found"));
  app.onError((error, { req }) => {
    const status = statusOf(error);
    if (status !== null) return errorResponse(status, error.message);
    host.logger.error("failed to handle Connect request", {
      path: req.path,
      error: error.stack ?? String(error),
    });
    return errorResponse(500, "Internal Server Error. See the node's log for details.");
  });
  return {
    handle: (request, { caller, base, url }) => app.fetch(request, { caller, base, url }),
    // The node closes the shared state.
    close() {},
  };
}
