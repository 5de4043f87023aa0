/** The registry's HTTP interface, as Confluent's registry has it. */
import { Hono } from "hono";
import type { Mounted, ServiceHost } from "../../host.ts";
import { BodyAbortedError } from "../../../lib/net/body_aborted.ts";
import { VERSION } from "../../../lib/version.ts";
import { RegistryError } from "../core/errors.ts";
import { sharedRegistry } from "../registry.ts";
import { answerType, DEFAULT_TYPE, isTaken } from "./negotiation.ts";
import { placeOf } from "./place.ts";
import { answer, answering, type Bindings } from "./routing.ts";
import { addSchemaRoutes } from "./schema_routes.ts";
import { addSettingRoutes } from "./setting_routes.ts";
import { addSubjectRoutes } from "./subject_routes.ts";

/** What other registries that share the topic are called together. */
const GROUP = "schema-registry";

function refusal(error: RegistryError, type: string | null): Response {
  const body = JSON.stringify({ error_code: error.code, message: error.message });
  return new Response(body, {
    status: error.status,
    headers: { "content-type": type ?? DEFAULT_TYPE },
  });
}

export interface RegistryApp extends Mounted {
  /** The route table, for tests that must cover every route. */
  readonly routes: readonly { readonly method: string; readonly path: string }[];
}

export function openRegistryApp(surface: ServiceHost): RegistryApp {
  const registry = sharedRegistry(surface);
  const app = new Hono<{ Bindings: Bindings }>({
    getPath: (_, options) => (options?.env as Bindings).path,
  });
  const service = answering({ surface, registry });
  app.get("/", (c) => answer(c, {}));
  app.post("/", (c) => answer(c, {}));
  addSubjectRoutes(app, service);
  addSchemaRoutes(app, service);
  addSettingRoutes(app, service);
  app.get("/v1/metadata/id", (c) => {
    const clusters = { "kafka-cluster": surface.clusterId, "schema-registry-cluster": GROUP };
    return answer(c, { scope: { path: [], clusters } });
  });
  app.get("/v1/metadata/version", (c) => answer(c, { version: VERSION }));
  app.get("/v1/metadata/deployment", (c) => answer(c, { attributes: [] }));

  app.notFound((c) => {
    const others = ["GET", "POST", "PUT", "DELETE"].filter((method) =>
      method !== c.req.method && app.router.match(method, c.env.path)[0].length > 0
    );
    return refusal(
      others.length > 0
        ? new RegistryError(405, "HTTP 405 Method Not Allowed")
        : new RegistryError(404, "HTTP 404 Not Found"),
      c.env.type,
    );
  });
  app.onError((error, c) => {
    if (error instanceof RegistryError) return refusal(error, c.env.type);
    if (error instanceof BodyAbortedError) {
      return refusal(new RegistryError(400, error.message), c.env.type);
    }
    surface.logger.error("the schema registry failed", {
      path: c.env.path,
      error: error.stack ?? String(error),
    });
    return refusal(new RegistryError(500, "Internal Server Error"), c.env.type);
  });

  return {
    routes: app.routes,
    async handle(request, { asker, base, url }) {
      const type = answerType(request.headers.get("accept"));
      try {
        if (type === null) throw new RegistryError(406, "HTTP 406 Not Acceptable");
        const place = placeOf(url.pathname.slice(base.length) || "/");
        const hasBody = request.method === "POST" || request.method === "PUT";
        if (hasBody && !isTaken(request.headers.get("content-type"))) {
          throw new RegistryError(415, "HTTP 415 Unsupported Media Type");
        }
        return await app.fetch(request, { asker, type, ...place });
      } catch (error) {
        if (error instanceof RegistryError) return refusal(error, type);
        throw error;
      }
    },
    close: () => registry.close(),
  };
}
