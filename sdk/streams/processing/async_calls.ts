/** The calls of one `mapAsync` operator in one task. */
import type { Clock, Timer } from "../../../lib/async/clock.ts";
import { type AsyncNode, type Message, message } from "../model/plan.ts";
import { Fifo } from "./fifo.ts";

export class Call {
  outcome: { readonly value: unknown } | { readonly error: unknown } | null = null;
  readonly controller = new AbortController();
  timeout: Timer | undefined;
  /** In monotonic time. */
  startMs = Infinity;

  constructor(readonly input: Message) {}
}

export class AsyncCalls {
  /** Calls whose result has not been taken, oldest first. There are at most `concurrency`. */
  private readonly started = new Fifo<Call>();
  /** The pipeline pauses while the operator is full, so these all stem from one step. */
  private readonly waiting = new Fifo<Call>();

  constructor(
    private readonly node: AsyncNode,
    private readonly clock: Clock,
    private readonly wake: () => void,
  ) {}

  get isFull(): boolean {
    return this.started.length >= this.node.concurrency;
  }

  add(input: Message): Call {
    const call = new Call(input);
    if (this.isFull) this.waiting.push(call);
    else this.start(call);
    return call;
  }

  /** Returns the result of the oldest call, which must have an outcome, or throws its error. */
  take(): Message {
    const { input, outcome } = this.started.shift()!;
    if ("error" in outcome!) throw outcome.error;
    const next = this.waiting.shift();
    if (next !== undefined) this.start(next);
    return message(input.key, outcome!.value, input.timestamp, input.headers, input.window);
  }

  close(): void {
    for (let call = this.started.shift(); call; call = this.started.shift()) {
      this.abort(call, new DOMException("The task was closed", "AbortError"));
    }
  }

  private start(call: Call): void {
    const { node } = this;
    this.started.push(call);
    call.startMs = this.clock.monotonic();
    new Promise((resolve) => resolve(node.map(call.input, call.controller.signal))).then(
      (value) => this.settle(call, { value }),
      (error) => this.settle(call, { error }),
    );
    call.timeout = this.clock.schedule(node.timeoutMs, () => {
      const text = `The call timed out after ${node.timeoutMs} ms: ` +
        "make it faster, or increase the timeout option of mapAsync";
      this.abort(call, new DOMException(text, "TimeoutError"));
    });
  }

  private abort(call: Call, error: DOMException): void {
    if (call.outcome !== null) return;
    this.settle(call, { error });
    call.controller.abort(error);
  }

  /** Only the first outcome applies: an aborted call has already failed. */
  private settle(call: Call, outcome: Call["outcome"]): void {
    if (call.outcome !== null) return;
    call.outcome = outcome;
    call.timeout?.cancel();
    if (call === this.started.peek()) this.wake();
  }
}
