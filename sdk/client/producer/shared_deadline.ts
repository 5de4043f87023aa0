/** Lets consecutive sends share one timer and one abort listener, which cost more than a record. */
import type { ClientContext } from "../context.ts";
import type { CallObserver, SendCall } from "./send_call.ts";

/** The precision of a send's deadline. */
const WINDOW_MS = 2;

export class SharedDeadline implements CallObserver {
  private readonly calls: SendCall[] = [];
  private readonly done = Promise.withResolvers<void>();
  private settledCount = 0;
  private hasEnded = false;

  constructor(
    context: Pick<ClientContext, "call">,
    private readonly signal: AbortSignal | undefined,
    private readonly startMs: number,
    onInterrupted: (calls: readonly SendCall[], error: unknown) => void,
  ) {
    context.call("send", {
      signal,
      start: () => this.done.promise,
      abandon: () => {
        this.hasEnded = true;
        // Each call determines its own outcome.
        return "failed";
      },
    }).catch((error) => onInterrupted(this.calls, error));
  }

  accepts(signal: AbortSignal | undefined, nowMs: number): boolean {
    return !this.hasEnded && signal === this.signal && nowMs < this.startMs + WINDOW_MS;
  }

  add(call: SendCall): void {
    call.observer = this;
    this.calls.push(call);
  }

  onSettled(): void {
    if (++this.settledCount < this.calls.length) return;
    this.hasEnded = true;
    this.done.resolve();
  }
}
