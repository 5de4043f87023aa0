/** Runs a producer's transactions one at a time. */
import { AsyncLocalStorage } from "node:async_hooks";
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import type { Transaction } from "../api.d.ts";
import type { Transact, TransactionLink } from "../consumer/transaction_link.ts";
import { ClientError, detailsOf } from "../errors.ts";
import { TIMEOUT_MS_MAX } from "./settings.ts";
import { TransactionCall, type TransactionEnvironment } from "./transaction_call.ts";

/** Each queued call retains its callback and its consumed records. */
const QUEUED_CALLS_MAX = 10_000;

type Callback<R> = (transaction: Transaction) => R | PromiseLike<R>;

export class Transactions {
  private readonly queue = new SerialQueue();
  private queuedCount = 0;
  private readonly scope = new AsyncLocalStorage<TransactionCall>();
  /** The call whose callback is running. */
  private running: TransactionCall | null = null;
  /** When a started transaction last ended. Waiting for one does not count against the next one's timeout. */
  private progressMs = -Infinity;
  private readonly transact: Transact = (link) => this.run(() => {}, link, undefined);

  constructor(private readonly environment: TransactionEnvironment) {}

  /** Throws `TypeError` if the operation would wait for the transaction that called it. */
  requireOutside(operation: string): void {
    if (this.running === null || this.scope.getStore() !== this.running) return;
    throw new TypeError(
      `${operation}() was called inside a transaction of the same producer, and would wait for it: ` +
        "call it after the transaction",
    );
  }

  async run<R>(
    callback: Callback<R>,
    link: TransactionLink | null,
    signal: AbortSignal | undefined,
  ): Promise<R> {
    const { context } = this.environment;
    const call = new TransactionCall(this.environment, link);
    const calledMs = context.clock.monotonic();
    let openLink = link;
    const fail = (error: unknown): never => {
      openLink?.failed(error);
      openLink = null;
      throw error;
    };
    // The consumer must rewind before the next transaction starts, which could commit later offsets.
    const execute = () => this.execute(call, callback, calledMs).catch(fail);
    if (this.queuedCount >= QUEUED_CALLS_MAX) {
      const message =
        `${QUEUED_CALLS_MAX} transactions are already queued: await transaction() in your loop`;
      fail(new ClientError("BUFFER_FULL", message, detailsOf("failed", true, undefined)));
    }
    try {
      // An error of the callback is passed as a value, so that it is not translated.
      const [result] = await context.call("transaction", {
        signal,
        timeoutMs: TIMEOUT_MS_MAX,
        start: () => {
          this.queuedCount++;
          return Promise.allSettled([this.queue.run(execute)]);
        },
        abandon: () => {
          this.delayClose();
          return call.abandon();
        },
      });
      if (result.status === "rejected") throw result.reason;
      link?.committed(this.transact);
      return result.value;
    } catch (error) {
      return fail(error);
    }
  }

  /** Makes `close` wait for the abort of an interrupted transaction, which would otherwise block consumers. */
  private delayClose(): void {
    const { context, session } = this.environment;
    if (context.isClosed) return;
    const start = () => this.queue.run(() => session.settled());
    context.call("abort", { start, abandon: () => "repeatable" }).catch((error) =>
      context.reportRetry(error)
    );
  }

  private async execute<R>(
    call: TransactionCall,
    callback: Callback<R>,
    calledMs: number,
  ): Promise<R> {
    this.queuedCount--;
    const leave = () => {
      if (this.running !== call) return;
      this.running = null;
      // Before Node.js 24, an enabled storage slows down every promise in the process.
      this.scope.disable();
    };
    const run = async (transaction: Transaction): Promise<R> => {
      this.running = call;
      try {
        return await this.scope.run(call, callback, transaction);
      } finally {
        leave();
      }
    };
    try {
      return await call.execute(run, Math.max(calledMs, this.progressMs));
    } finally {
      leave();
      if (call.producer !== null) this.progressMs = this.environment.context.clock.monotonic();
    }
  }
}
