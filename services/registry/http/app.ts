/** The registry's HTTP API, compatible with Confluent Schema Registry. */
import { Hono } from "hono";
import type { HttpServiceHandler, ServiceHost } from "../../host.ts";
import { BodyAbortedError } from "../../../lib/net/body_aborted.ts";
import { VERSION } from "../../../lib/version.ts";
import { JSON_TYPE, requestType, responseType } from "../../http/media_types.ts";
import { addOperations } from "../../http/router.ts";
import { RegistryError } from "../core/errors.ts";
import { sharedRegistry } from "../registry.ts";
import { parseContextPath } from "./context_path.ts";
import { type Bindings, type RegistryOperation, respond } from "./routing.ts";
import { SCHEMA_OPERATIONS } from "./schema_routes.ts";
import { SETTING_OPERATIONS } from "./setting_routes.ts";
import { SUBJECT_OPERATIONS } from "./subject_routes.ts";

/** The cluster name of the registries that share the topic. */
const GROUP = "schema-registry";

const DEFAULT_TYPE = "application/vnd.schemaregistry.v1+json";

/** In order of preference. */
const RESPONSE_TYPES = [DEFAULT_TYPE, "application/vnd.schemaregistry+json", JSON_TYPE];

/** Some clients label every body as `application/octet-stream`. */
const BODY_TYPES = [...RESPONSE_TYPES, "application/octet-stream"];

const OPERATIONS: readonly RegistryOperation[] = [
  { method: "get", path: "/", run: (c) => respond(c, {}) },
  { method: "post", path: "/", run: (c) => respond(c, {}) },
  ...SUBJECT_OPERATIONS,
  ...SCHEMA_OPERATIONS,
  ...SETTING_OPERATIONS,
  {
    method: "get",
    path: "/v1/metadata/id",
    run(c, { serviceHost }) {
      const clusters = { "kafka-cluster": serviceHost.clusterId, "schema-registry-cluster": GROUP };
      return respond(c, { scope: { path: [], clusters } });
    },
  },
  { method: "get", path: "/v1/metadata/version", run: (c) => respond(c, { version: VERSION }) },
  { method: "get", path: "/v1/metadata/deployment", run: (c) => respond(c, { attributes: [] }) },
];

function errorResponse(error: RegistryError, type: string | null): Response {
  const body = JSON.stringify({ error_code: error.code, message: error.message });
  return new Response(body, {
    status: error.status,
    headers: { "content-type": type ?? DEFAULT_TYPE },
  });
}

export interface RegistryApp extends HttpServiceHandler {
  /** The route table, for tests that must cover every route. */
  readonly routes: readonly { readonly method: string; readonly path: string }[];
}

export function openRegistryApp(serviceHost: ServiceHost): RegistryApp {
  const registry = sharedRegistry(serviceHost);
  const app = new Hono<{ Bindings: Bindings }>({
    getPath: (_, options) => (options?.env as Bindings).path,
  });
  const service = { serviceHost, registry };
  addOperations(app, OPERATIONS, {
    run: (operation, c) => operation.run(c, service),
    otherMethod: (_, c) =>
      errorResponse(new RegistryError(405, "HTTP 405 Method Not Allowed"), c.env.type),
  });
  app.notFound((c) => errorResponse(new RegistryError(404, "HTTP 404 Not Found"), c.env.type));
  app.onError((error, c) => {
    if (error instanceof RegistryError) return errorResponse(error, c.env.type);
    if (error instanceof BodyAbortedError) {
      return errorResponse(new RegistryError(400, error.message), c.env.type);
    }
    serviceHost.logger.error("failed to handle schema registry request", {
      path: c.env.path,
      error: error.stack ?? String(error),
    });
    return errorResponse(new RegistryError(500, "Internal Server Error"), c.env.type);
  });

  return {
    routes: app.routes.filter(({ method }) => method !== "ALL"),
    async handle(request, { caller, base, url }) {
      const type = responseType(request.headers.get("accept"), RESPONSE_TYPES, "server");
      try {
        if (type === null) throw new RegistryError(406, "HTTP 406 Not Acceptable");
        const route = parseContextPath(url.pathname.slice(base.length) || "/");
        const hasBody = request.method === "POST" || request.method === "PUT";
        if (hasBody && requestType(request.headers.get("content-type"), BODY_TYPES) === null) {
          throw new RegistryError(415, "HTTP 415 Unsupported Media Type");
        }
        return await app.fetch(request, { caller, type, ...route });
      } catch (error) {
        if (error instanceof RegistryError) return errorResponse(error, type);
        throw error;
      }
    },
    close: () => registry.close(),
  };
}
