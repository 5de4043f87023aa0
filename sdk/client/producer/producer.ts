/** The public producer. `api.d.ts` documents it. */
import type * as api from "../api.d.ts";
import { linkConsumed } from "../consumer/transaction_link.ts";
import { ClientContext, signalOf } from "../context.ts";
import { traces, traceSend } from "../diagnostics.ts";
import { type Destination, Destinations } from "./destinations.ts";
import type { AnyRecord } from "./record_encoder.ts";
import { SendBuffer } from "./send_buffer.ts";
import { SendCall } from "./send_call.ts";
import { PRODUCER_OPTIONS, settingsOf } from "./settings.ts";
import { TransactionSession } from "./transaction_session.ts";
import { Transactions } from "./transactions.ts";

type TopicLike = Parameters<api.Producer["send"]>[0];
type DataOf<T, Part extends string> = T extends Record<Part, api.Codec<infer D>> ? D : string;
type RecordFor<T> = api.ProducerRecord<DataOf<T, "key">, DataOf<T, "value">>;
type Sent = api.Position | api.Position[];

export class Producer implements api.Producer {
  readonly #context: ClientContext<api.ProducerOptions>;
  readonly #destinations = new Destinations();
  readonly #transactionalId: string | undefined;
  readonly #buffer: SendBuffer | null = null;
  readonly #transactions: Transactions | null = null;

  constructor(options: api.ProducerOptions = {}) {
    const context = this.#context = new ClientContext("Producer", options, PRODUCER_OPTIONS);
    const settings = settingsOf(options, context.timeoutMs);
    this.#transactionalId = settings.transactionalId;
    if (settings.transactionalId === undefined) this.#buffer = new SendBuffer(context, settings);
    else {
      if (settings.lingerMs > 0) context.warnIgnored("linger", "with transactionalId");
      // An abort waits for the writes before it, so their retries must end.
      const session = new TransactionSession(
        context.connect({ retryTimeoutMs: context.timeoutMs }),
        settings,
      );
      this.#transactions = new Transactions({
        context,
        settings,
        session,
        destinations: this.#destinations,
      });
    }
  }

  send<T extends TopicLike>(
    topic: T,
    record: RecordFor<T>,
    options?: api.CallOptions,
  ): Promise<api.Position>;
  send<T extends TopicLike>(
    topic: T,
    records: readonly RecordFor<T>[],
    options?: api.CallOptions,
  ): Promise<api.Position[]>;
  send(topic: unknown, records: unknown, options?: api.CallOptions): Promise<Sent> {
    try {
      if (this.#buffer === null) {
        throw new TypeError(
          "A producer with a transactionalId sends only in a transaction: use transaction((t) => t.send(...))",
        );
      }
      const signal = signalOf("send", options);
      const destination = this.#destinations.of(topic);
      const isList = Array.isArray(records);
      // Callers often reuse the array for their next batch.
      const inputs: readonly AnyRecord[] = isList ? records.slice() : [records];
      if (!traces.send.hasSubscribers) return this.#send(destination, inputs, isList, signal);
      return traceSend(
        this.#context.clientId,
        destination.topic.name,
        inputs,
        (traced) => this.#send(destination, traced, isList, signal),
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #send(
    destination: Destination,
    inputs: readonly AnyRecord[],
    isList: boolean,
    signal: AbortSignal | undefined,
  ): Promise<Sent> {
    return new Promise((resolve, reject) => {
      this.#context.requireOpen("send", signal);
      if (inputs.length === 0) return resolve([]);
      const nowMs = this.#context.clock.now();
      this.#buffer!.add(new SendCall(destination, inputs, isList, nowMs, resolve, reject), signal);
    });
  }

  async ready(options?: api.CallOptions): Promise<void> {
    const signal = signalOf("ready", options);
    this.#context.requireOpen("ready", signal);
    if (this.#buffer?.isReady === false) await this.#buffer.waitUntilReady(signal);
  }

  async transaction<R>(
    run: (transaction: api.Transaction) => R | PromiseLike<R>,
    options?: Parameters<api.Producer["transaction"]>[1],
  ): Promise<R> {
    const transactions = this.#transactions;
    if (transactions === null) {
      throw new TypeError("transaction() requires the transactionalId option of the Producer");
    }
    if (typeof run !== "function") {
      throw new TypeError("transaction() requires a function, such as (t) => t.send(...)");
    }
    const signal = signalOf("transaction", options, ["consumed"]);
    transactions.requireOutside("transaction");
    const link = options?.consumed === undefined ? null : linkConsumed(options.consumed);
    const execute = () => transactions.run(run, link, signal);
    if (!traces.transaction.hasSubscribers) return await execute();
    const message = { clientId: this.#context.clientId, transactionalId: this.#transactionalId! };
    return await traces.transaction.run(message, execute);
  }

  async close(options?: api.CallOptions): Promise<void> {
    const signal = signalOf("close", options);
    this.#transactions?.requireOutside("close");
    this.#buffer?.close();
    await this.#context.close(signal);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
