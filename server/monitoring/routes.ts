/** What a node answers by HTTP: metrics, and how it is. */
import type { Pacer } from "../../lib/async/pacer.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { CONTENT_TYPES, type TextFormat } from "../../metrics/metrics_text.ts";
import type { NodeView } from "./node_view.ts";
import { type Pieces, Scrapes } from "./scrapes.ts";
import { selectionOf } from "./selection.ts";
import type { ReportCollector } from "../host/report_collector.ts";
import type { Admission } from "../http/authentication/authenticator.ts";
import { healthFacts, unreadiness, withoutNames } from "./health_facts.ts";
import { problemsOf } from "./health_problems.ts";
import type { HttpRoutes } from "../http/http_server.ts";
import { InSyncProbe } from "./in_sync_probe.ts";
import type { Place } from "../http/request_origin.ts";
import { refusal, textResponse } from "../http/responses.ts";
import type { ViewerHandler, ViewerRoutes } from "../http/authentication/monitoring_access.ts";

/** Refuses what would change something. */
function forReading<Rest extends unknown[]>(
  handler: (request: Request, place: Place, ...rest: Rest) => Response | Promise<Response>,
): typeof handler {
  return (request, place, ...rest) => {
    if (request.method === "GET" || request.method === "HEAD") {
      return handler(request, place, ...rest);
    }
    const response = textResponse(405, `${place.url.pathname} can only be read.`);
    response.headers.set("allow", "GET, HEAD");
    return response;
  };
}

/** Those that poll want the present, and the runtime is not to compress on the event loop. */
const HEADERS = { "cache-control": "no-store, no-transform" };

/** How many pieces are sent before others have their turn. */
const PIECES_AT_ONCE = 4;

/** The runtime sends what it is given at once, however much that is. */
async function* withPauses(pieces: Pieces, pacer: Pacer): AsyncGenerator<Uint8Array> {
  for (const [i, piece] of pieces.entries()) {
    if (i > 0 && i % PIECES_AT_ONCE === 0) await pacer.rest();
    yield piece;
  }
}

/** The minimum time between two warnings about scrapes that may not see names. */
const RESTRICTED_WARNING_MS = 60 * 60 * 1000;

export function metricsRoutes(view: NodeView): ViewerRoutes {
  const scrapes = new Scrapes(view);
  const { clock, logger, pacer, authorizer } = view.services;
  let warnedMs = -Infinity;
  const metrics = forReading(async (request, { url, visitor }, showsNames: boolean) => {
    if (!showsNames && clock.monotonic() - warnedMs >= RESTRICTED_WARNING_MS) {
      warnedMs = clock.monotonic();
      logger.warn("omitted the metrics of topics and groups, including consumer lag", {
        client: visitor.host,
        remedy: "scrape with an API key that has DESCRIBE on the cluster (docs/operations.md)",
      });
    }
    const isOpen = /application\/openmetrics-text/.test(request.headers.get("accept") ?? "");
    const format: TextFormat = isOpen ? "openmetrics" : "prometheus";
    const pieces = await scrapes.text(format, selectionOf(url.searchParams, showsNames));
    return new Response(ReadableStream.from(withPauses(pieces, pacer)), {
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

/** Who is connected is for those who may describe the cluster. */
export function clientRoutes(reports: ReportCollector, admission: Admission): HttpRoutes {
  const clients = forReading(async (request, place) => {
    const asker = await admission.admit(request, place);
    if (asker instanceof Response) return asker;
    try {
      return json(await reports.ownClients(asker));
    } catch (error) {
      if (error instanceof KafkaError) return refusal(403, `${error.detail}.`);
      throw error;
    }
  });
  return new Map([["/clients", clients]]);
}

export function healthRoutes(view: NodeView): ViewerRoutes {
  const inSync = new InSyncProbe(view);
  const handlers = new Map<string, ViewerHandler>([
    ["/health/live", forReading(() => textResponse(200, "alive"))],
    [
      "/health/ready",
      forReading(() => {
        const reason = unreadiness(view);
        return reason === null ? textResponse(200, "ready") : textResponse(503, reason);
      }),
    ],
    [
      "/health/in-sync",
      forReading(async () => {
        const reason = await inSync.pendingReason();
        return reason === null ? textResponse(200, "in sync") : textResponse(503, reason);
      }),
    ],
    [
      "/health",
      forReading(async (_request, _place, showsNames: boolean) => {
        const all = await view.services.pacer.run(healthFacts(view));
        const facts = showsNames ? all : withoutNames(all);
        return json({ ...facts, problems: problemsOf(facts) });
      }),
    ],
  ]);
  return { authorizer: view.services.authorizer, handlers };
}
