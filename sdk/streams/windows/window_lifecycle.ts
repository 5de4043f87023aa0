/** What time windows and sessions share: stream time, closing, final results and expiry. */
import {
  type Codecs,
  type Forward,
  type Message,
  message,
  type Operator,
  type OperatorContext,
  type RawHeaders,
  type StorePlan,
} from "../model/plan.ts";
import type { WindowBytes, WindowEntry } from "../model/stores.ts";
import { inFinalOrder } from "./final_order.ts";
import { closeDelayMs, windowOf, type Windows } from "./layout.ts";
import { StoreHeader } from "./store_header.ts";

export const NO_HEADERS: RawHeaders = Object.freeze([]);

export interface AggregateSpec<W extends Windows> {
  readonly store: StorePlan;
  readonly windows: W;
  /** Whether the output of final results is used. If not, closed windows are not read. */
  readonly hasFinal: boolean;
  initial(): unknown;
  add(aggregate: unknown, value: unknown, key: unknown): unknown;
}

/** Times in this class are entry times, as `layout.ts` defines them, except for stream time. */
export class WindowLifecycle {
  readonly store: WindowBytes;
  readonly codecs: Codecs;
  readonly #context: OperatorContext;
  readonly #windows: Windows;
  readonly #closeDelayMs: number;
  readonly #final: Forward | undefined;
  readonly #header: StoreHeader;
  /** The largest timestamp that has reached this operator. As in Kafka, it can be behind the task's. */
  #streamTime: number;
  #closedThrough: number;
  /** No open window has an earlier time, so nothing is due until `closeTime` reaches it. */
  #firstOpenTime = 0;

  constructor(spec: AggregateSpec<Windows>, context: OperatorContext, final: Forward) {
    this.store = context.window(spec.store);
    this.codecs = context.codecs(spec.store);
    this.#context = context;
    this.#windows = spec.windows;
    this.#closeDelayMs = closeDelayMs(spec.windows);
    this.#final = spec.hasFinal ? final : undefined;
    this.#header = new StoreHeader(this.store, [-1, -1]);
    [this.#streamTime, this.#closedThrough] = this.#header.fields;
  }

  /** Windows up to this time have had their final result. It is stored, so a longer grace period reopens none. */
  get closedThrough(): number {
    return this.#closedThrough;
  }

  /** Windows up to this time are closed, or will be by the next call of `closeWindows`. */
  get closeTime(): number {
    return Math.max(this.#closedThrough, this.#streamTime - this.#closeDelayMs);
  }

  /** Returns the operator that passes each record with a key and a value to `aggregate`. */
  operator(aggregate: (record: Message, key: Uint8Array) => void): Operator {
    const input = (record: Message): void => {
      if (record.key === null) return this.#context.drop("nullKey");
      if (record.value === null) return this.#context.drop("nullValue");
      this.#streamTime = Math.max(this.#streamTime, record.timestamp);
      aggregate(record, this.codecs.key.encode(record.key));
      this.closeWindows();
    };
    return {
      inputs: [input],
      flush: () => {
        this.store.expire(Math.max(0, this.#closedThrough - this.#windows.keepMs + 1));
        this.#header.write([this.#streamTime, this.#closedThrough]);
      },
      advanceStreamTime: (streamTime) => {
        this.#streamTime = Math.max(this.#streamTime, streamTime);
        this.closeWindows();
      },
    };
  }

  /** A null aggregate deletes the window. */
  put(key: Uint8Array, time: number, tag: number, aggregate: unknown, timestamp: number): void {
    const value = aggregate === null ? null : this.codecs.value.encode(aggregate);
    this.store.put(key, time, tag, value, timestamp);
    if (value !== null && time > this.#closedThrough) {
      this.#firstOpenTime = Math.min(this.#firstOpenTime, time);
    }
  }

  /** Emits the final result of a window that was put although its time had already closed. */
  closeImmediately(key: Uint8Array, time: number, tag: number): void {
    const stored = this.store.get(key, time, tag);
    if (stored === undefined) return;
    this.#emitFinal({ key, time, tag, value: stored.value, timestamp: stored.timestamp });
  }

  /** Emits the final results that are due. */
  closeWindows(): void {
    const closeTime = this.closeTime;
    if (this.#final !== undefined && closeTime >= this.#firstOpenTime) {
      for (const entry of inFinalOrder(this.#due(closeTime))) this.#emitFinal(entry);
    }
    this.#closedThrough = closeTime;
  }

  #emitFinal(entry: WindowEntry): void {
    this.#final?.(message(
      this.codecs.key.decode(entry.key),
      this.codecs.value.decode(entry.value),
      entry.timestamp,
      NO_HEADERS,
      windowOf(this.#windows, entry),
    ));
  }

  *#due(closeTime: number): Generator<WindowEntry> {
    const from = Math.max(this.#closedThrough + 1, this.#firstOpenTime);
    this.#firstOpenTime = Infinity;
    for (const entry of this.store.scan(from, Infinity)) {
      if (entry.time > closeTime) {
        this.#firstOpenTime = entry.time;
        return;
      }
      yield entry;
    }
  }
}
