/** The WebSocket `/live`, which tells of changes to what the REST API answers. */
import type { Caller, ServiceHost } from "../../host.ts";
import type { Subscribe } from "../api/live.ts";
import { Live } from "../live/live.ts";
import { ApiContext } from "./context.ts";
import type { Operation } from "./operation.ts";
import { errorBody, Problem, toldProblem } from "./problem.ts";
import { operationAt, runOperation } from "./run_operation.ts";

export function openLive(surface: ServiceHost, operations: readonly Operation[]): Live {
  const get = async (path: string, query: Subscribe["query"], asker: Caller) => {
    const { operation, params } = operationAt(operations, "get", path);
    using context = new ApiContext(surface, asker);
    const given = { params, query: query ?? {}, body: () => Promise.resolve(undefined) };
    return await runOperation(operation, given, context) as { [field: string]: unknown };
  };
  const errorOf = (error: unknown, channel: string) =>
    errorBody(toldProblem(error, surface.logger, "a live page's channel", { channel })).error;
  return new Live({ surface, get, errorOf });
}

/** Answers a request for it. Throws `Problem`. */
export function connectLive(live: Live, request: Request, asker: Caller): Response {
  if (request.headers.get("upgrade")?.toLowerCase() !== "websocket") {
    throw new Problem(
      426,
      "INVALID_REQUEST",
      "This is a WebSocket; connect to it with ws:// or wss://.",
    );
  }
  if (live.isFull) {
    const message = "As many live pages are connected as there may be. Close some first.";
    throw new Problem(503, "THROTTLING_QUOTA_EXCEEDED", message);
  }
  return live.connect(request, asker);
}
