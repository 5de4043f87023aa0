/** Sets up the WebSocket `/live`, which pushes changes to REST API resources. */
import type { Caller, ExchangeContext, ServiceHost } from "../../host.ts";
import type { Subscribe } from "../api/live.ts";
import { Live } from "../live/live.ts";
import { ApiContext } from "./context.ts";
import type { Operation } from "./operation.ts";
import { ConsoleError, errorBody, problemOrInternalError } from "./console_error.ts";
import { matchOperation, runOperation } from "./run_operation.ts";

export function openLive(serviceHost: ServiceHost, operations: readonly Operation[]): Live {
  const get = async (path: string, query: Subscribe["query"], caller: Caller) => {
    const { operation, params } = matchOperation(operations, "get", path);
    using context = new ApiContext(serviceHost, caller);
    const input = { params, query: query ?? {}, body: () => Promise.resolve(undefined) };
    return await runOperation(operation, input, context) as { [field: string]: unknown };
  };
  const errorOf = (error: unknown, channel: string) =>
    errorBody(problemOrInternalError(error, serviceHost.logger, "live channel", { channel })).error;
  return new Live({ serviceHost, get, errorOf });
}

/** Upgrades a request to the WebSocket. Throws `ConsoleError`. */
export function connectLive(live: Live, request: Request, context: ExchangeContext): Response {
  if (request.headers.get("upgrade")?.toLowerCase() !== "websocket") {
    throw new ConsoleError(
      426,
      "INVALID_REQUEST",
      "This is a WebSocket endpoint. Connect with ws:// or wss://.",
    );
  }
  if (live.isFull) {
    const message =
      "Too many live connections. Close some console tabs or WebSocket clients and try again.";
    throw new ConsoleError(503, "THROTTLING_QUOTA_EXCEEDED", message);
  }
  return live.connect(context);
}
