/** Limits how long the requests of unauthenticated connections, all together, may block the event loop. */
import { afterIoPoll, type Clock } from "../../lib/async/clock.ts";
import { STEP_MS_MAX } from "../../lib/async/pacer.ts";
import { CloseConnectionError, type Outcome, type RequestProcessor } from "./connection.ts";

/** No SASL mechanism needs nearly as many, including ApiVersions and SaslHandshake. */
const REQUESTS_MAX = 32;

export class AuthenticationPacer {
  /** Holds at most one request per unauthenticated connection. */
  private readonly queue: (() => void)[] = [];
  /** Time spent since other sockets were last served. */
  private spentMs = 0;

  constructor(private readonly clock: Clock) {}

  /** Wraps the processor of one connection. Requests after authentication pass straight through. */
  wrap(process: RequestProcessor): RequestProcessor {
    let requests = 0;
    return (frame, start, end, client) => {
      if (client.pendingAuthentication === null) return process(frame, start, end, client);
      if (++requests > REQUESTS_MAX) {
        throw new CloseConnectionError(`more than ${REQUESTS_MAX} requests before authentication`);
      }
      if (this.spentMs < STEP_MS_MAX) return this.timed(() => process(frame, start, end, client));
      const copy = frame.slice(start, end);
      const run = () =>
        client.isDisconnected ? null : this.timed(() => process(copy, 0, copy.length, client));
      return new Promise<Outcome>((resolve) => this.queue.push(() => resolve(Promise.try(run))));
    };
  }

  private timed<T>(work: () => T): T {
    const startMs = this.clock.monotonic();
    try {
      return work();
    } finally {
      this.spentMs += this.clock.monotonic() - startMs;
      if (this.spentMs >= STEP_MS_MAX) afterIoPoll(this.clock, () => this.resume());
    }
  }

  private resume(): void {
    this.spentMs = 0;
    while (this.queue.length > 0 && this.spentMs < STEP_MS_MAX) this.queue.shift()!();
  }
}
