/** The HTTP routes for metrics, health checks and connected clients. */
import { shareLeaderModule } from "../../broker/share/leader/lazy_share_leader.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { LazyModule } from "../../lib/os/lazy_module.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { completeProblem } from "../../protocol/problems/problem.ts";
import type { TextFormat } from "../../metrics/metrics_text.ts";
import type { NodeView } from "./node_view.ts";
import type { Chunks, Scrapes } from "./scrapes.ts";
import type { ReportCollector } from "../host/report_collector.ts";
import type { HttpAuthenticator } from "../http/authentication/authenticator.ts";
import { connectHealthInput } from "./connect_health.ts";
import { healthInput, notReadyReason, withoutNames } from "./health_input.ts";
import { findHealthProblems, mirrorProblems } from "./health_problems.ts";
import type { HttpRoutes } from "../http/http_server.ts";
import { InSyncProbe } from "./in_sync_probe.ts";
import type { RequestOrigin } from "../http/request_origin.ts";
import { errorResponse, textResponse } from "../http/responses.ts";
import type {
  MonitoringHandler,
  MonitoringRoutes,
} from "../http/authentication/monitoring_access.ts";

export const scrapesModule = new LazyModule(() => import("./scrapes.ts"), [
  shareLeaderModule,
  new LazyModule(() => import("./generated/scrapes_1_imports.js")),
  new LazyModule(() => import("./generated/scrapes_2_imports.js")),
  new LazyModule(() => import("./generated/scrapes_3_imports.js")),
  new LazyModule(() => import("./generated/scrapes_4_imports.js")),
  new LazyModule(() => import("./generated/scrapes_5_imports.js")),
]);

/** Rejects every method except GET and HEAD. */
function readOnly<Rest extends unknown[]>(
  handler: (request: Request, origin: RequestOrigin, ...rest: Rest) => Response | Promise<Response>,
): typeof handler {
  return (request, origin, ...rest) => {
    if (request.method === "GET" || request.method === "HEAD") {
      return handler(request, origin, ...rest);
    }
    const response = textResponse(405, `${origin.url.pathname} only supports GET and HEAD.`);
    response.headers.set("allow", "GET, HEAD");
    return response;
  };
}

/** Pollers need current data, and the runtime must not compress responses on the event loop. */
const HEADERS = { "cache-control": "no-store, no-transform" };

/** The number of chunks that are sent before yielding to the event loop. */
const CHUNKS_PER_SLICE = 4;

/**
 * The runtime sends everything that it is given without yielding, so this yields between chunks.
 */
async function* paced(chunks: Chunks, scheduler: Scheduler): AsyncGenerator<Uint8Array> {
  for (const [i, chunk] of chunks.entries()) {
    if (i > 0 && i % CHUNKS_PER_SLICE === 0) await scheduler.yield();
    yield chunk;
  }
}

/** The minimum time between two warnings about scrapes that may not see names. */
const RESTRICTED_WARNING_MS = 60 * 60 * 1000;

export function metricsRoutes(view: NodeView): MonitoringRoutes {
  let scrapes: Scrapes | undefined;
  const { clock, logger, scheduler, authorizer } = view.services;
  let warnedMs = -Infinity;
  const metrics = readOnly(async (request, { url, remote }, showsNames: boolean) => {
    if (!showsNames && clock.monotonic() - warnedMs >= RESTRICTED_WARNING_MS) {
      warnedMs = clock.monotonic();
      logger.warn("omitted the metrics of topics and groups, including consumer lag", {
        client: remote.host,
        remedy: "scrape with an API key, which needs DESCRIBE on the cluster if there is an " +
          "authorizer (docs/operate/monitoring.md)",
      });
    }
    const isOpenMetrics = /application\/openmetrics-text/.test(request.headers.get("accept") ?? "");
    const format: TextFormat = isOpenMetrics ? "openmetrics" : "prometheus";
    const { CONTENT_TYPES, parseSelection, Scrapes } = await scrapesModule.load();
    scrapes ??= new Scrapes(view);
    const chunks = await scrapes.text(format, parseSelection(url.searchParams, showsNames));
    return new Response(ReadableStream.from(paced(chunks, scheduler)), {
      headers: { ...HEADERS, "content-type": CONTENT_TYPES[format] },
    });
  });
  return { authorizer, handlers: new Map([["/metrics", metrics]]) };
}

function json(value: unknown): Response {
  return new Response(`${JSON.stringify(value, null, 2)}\n`, {
    headers: { ...HEADERS, "content-type": "application/json" },
  });
}

/** Lists the connected clients. Requires DESCRIBE on the cluster. */
export function clientRoutes(
  reports: ReportCollector,
  authenticator: HttpAuthenticator,
): HttpRoutes {
  const clients = readOnly(async (request, origin) => {
    const caller = await authenticator.authenticate(request, origin);
    if (caller instanceof Response) return caller;
    try {
      return json(await reports.localClients(caller));
    } catch (error) {
      if (error instanceof KafkaError) return errorResponse(403, `${error.detail}.`);
      throw error;
    }
  });
  return new Map([["/clients", clients]]);
}

export function healthRoutes(view: NodeView): MonitoringRoutes {
  const inSync = new InSyncProbe(view);
  const handlers = new Map<string, MonitoringHandler>([
    ["/health/live", readOnly(() => textResponse(200, "alive"))],
    [
      "/health/ready",
      readOnly(() => {
        const reason = notReadyReason(view);
        return reason === null ? textResponse(200, "ready") : textResponse(503, reason);
      }),
    ],
    [
      "/health/in-sync",
      readOnly(async () => {
        const reason = await inSync.pendingReason();
        return reason === null ? textResponse(200, "in sync") : textResponse(503, reason);
      }),
    ],
    [
      "/health",
      readOnly(async (_request, _origin, showsNames: boolean) => {
        const { tasks, isComplete } = await view.connect.remoteTasks();
        const local = await view.services.scheduler.run(healthInput(view));
        const all = { ...local, connect: connectHealthInput(view.connect.localTasks(), tasks) };
        const facts = showsNames ? all : withoutNames(all);
        const problems = [
          ...findHealthProblems(facts),
          ...await view.services.scheduler.run(mirrorProblems(view, showsNames)),
          ...isComplete ? [] : [completeProblem({ code: "connectTasksUnknown" })],
        ];
        return json({ ...facts, problems });
      }),
    ],
  ]);
  return { authorizer: view.services.authorizer, handlers };
}
