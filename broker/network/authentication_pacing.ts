/** Limits the number of requests before authentication, and their time on the event loop. */
import type { Clock } from "../../lib/async/clock.ts";
import { schedulerOf } from "../../lib/async/scheduler.ts";
import { CloseConnectionError, type RequestProcessor } from "./connection.ts";

/** No SASL mechanism needs nearly as many, including ApiVersions and SaslHandshake. */
const REQUESTS_MAX = 32;

/** All unauthenticated requests share one queue in the scheduler. */
const OWNER = {};

/** Wraps one connection's `RequestProcessor`. Requests after authentication pass straight through. */
export function paceAuthentication(process: RequestProcessor, clock: Clock): RequestProcessor {
  const scheduler = schedulerOf(clock);
  let requests = 0;
  return (frame, start, end, client) => {
    if (client.pendingAuthentication === null) return process(frame, start, end, client);
    if (++requests > REQUESTS_MAX) {
      throw new CloseConnectionError(`more than ${REQUESTS_MAX} requests before authentication`);
    }
    if (!scheduler.hasTime("connection")) {
      const copy = frame.slice(start, end);
      return scheduler.admit("connection", OWNER)
        .then(() => client.isDisconnected ? null : process(copy, 0, copy.length, client));
    }
    const startMs = clock.monotonic();
    try {
      return process(frame, start, end, client);
    } finally {
      scheduler.charge("connection", clock.monotonic() - startMs);
    }
  };
}
