/** Delays a request until its handler is loaded. */
import type { RequestProcessor } from "../network/connection.ts";
import type { HandlerModule } from "./api_handler.ts";
import { apiEntry } from "./api_table.ts";
import { holdingFrame } from "./incremental.ts";
import { undefer } from "../../lib/async/maybe_promise.ts";

/** The connection's later requests wait too, so they keep their order. */
export function withHandlerLoading(process: RequestProcessor): RequestProcessor {
  const processLater: RequestProcessor = (frame, start, end, client) =>
    holdingFrame(
      client,
      moduleAt(frame, start)!.load(),
      () => undefer(process(frame, start, end, client)),
    );
  return (frame, start, end, client) =>
    moduleAt(frame, start)?.isLoaded === false
      ? processLater(frame, start, end, client)
      : process(frame, start, end, client);
}

/** A request starts with its API key. */
function moduleAt(frame: Uint8Array, start: number): HandlerModule | null {
  return apiEntry(frame[start] << 8 | frame[start + 1])?.module ?? null;
}
