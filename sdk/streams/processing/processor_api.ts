/** The operator of `Stream.process`. */
import { requireKnownOptions } from "../../runtime/options.ts";
import type {
  Duration,
  Header,
  KeyValueStore,
  ProcessorContext,
  StreamRecord,
  Timer,
} from "../api.d.ts";
import { toMilliseconds } from "../../runtime/duration.ts";
import { type Forward, message, type Operator, type OperatorContext } from "../model/plan.ts";
import type { RawHeaders, StorePlan } from "../model/plan.ts";
import {
  decodeHeaders,
  encodeHeaders,
  encodeKey,
  encodeNullable,
  invalidTimestamp,
  isTimestamp,
  NO_HEADERS,
  show,
} from "./records.ts";

export interface ProcessorSpec {
  readonly stores: readonly StorePlan[];
  readonly setup: (
    context: ProcessorContext<unknown, unknown>,
  ) => (record: StreamRecord<unknown, unknown>) => void;
}

interface ForwardOptions {
  readonly timestamp?: number;
  readonly headers?: readonly Header[];
}

export function createProcessor(
  spec: ProcessorSpec,
  context: OperatorContext,
  outputs: readonly Forward[],
): Operator {
  const processor = new Processor(spec.stores, context, outputs[0]);
  const process = processor.setUp(spec.setup);
  return {
    inputs: [({ key, value, timestamp, headers }) => {
      const record = { key, value, timestamp, headers: decodeHeaders(headers) };
      processor.call(process, record, timestamp, headers);
    }],
  };
}

class Processor {
  private phase: "setup" | "callback" | "idle" = "setup";
  /** The defaults of `forward`. Store writes have this timestamp too. */
  private timestamp: number;
  private headers: RawHeaders = NO_HEADERS;
  /** A downstream operator that throws may have done half of its work, so the processor cannot catch its error. */
  private failure: { readonly error: unknown } | null = null;
  private readonly stores: ReadonlyMap<string, KeyValueStore<unknown, unknown>>;

  constructor(
    stores: readonly StorePlan[],
    private readonly context: OperatorContext,
    private readonly output: Forward,
  ) {
    this.timestamp = Math.max(0, context.streamTime);
    this.stores = new Map(stores.map((store) => [store.name, this.open(store)]));
  }

  setUp(setup: ProcessorSpec["setup"]): ReturnType<ProcessorSpec["setup"]> {
    const { context } = this;
    // The functions are bound, so that users can destructure them.
    const process = setup({
      partition: context.partition,
      get streamTime(): number {
        return context.streamTime;
      },
      get wallClock(): number {
        return context.wallClock;
      },
      store: <K, V>(store: { readonly storeName: string }) =>
        this.store(store?.storeName) as KeyValueStore<K, V>,
      forward: (...args) => this.forward(args),
      schedule: (interval, clock, callback) => this.schedule(interval, clock, callback),
    });
    this.phase = "idle";
    rejectPromise(process);
    if (typeof process === "function") return process;
    throw new TypeError(
      `The setup function returned ${show(process)}: return the function that processes a record`,
    );
  }

  call<T>(callback: (argument: T) => void, argument: T, timestamp: number, headers: RawHeaders) {
    this.phase = "callback";
    this.timestamp = timestamp;
    this.headers = headers;
    try {
      rejectPromise(callback(argument));
    } catch (error) {
      this.failure ??= { error };
    }
    this.phase = "idle";
    if (this.failure !== null) throw this.failure.error;
  }

  private forward(args: [key: unknown, value: unknown, options?: ForwardOptions]): void {
    if (args.length < 2) {
      throw new TypeError("forward needs a key and a value: call forward(key, value)");
    }
    const [key, value, options] = args;
    if (this.phase !== "callback") {
      throw new Error(
        "forward was called outside of a callback: call it only while the processor handles " +
          "a record or a timer, and not in its setup function",
      );
    }
    if (this.failure !== null) throw this.failure.error;
    let { timestamp, headers } = this;
    if (options !== undefined) {
      requireKnownOptions("forward", options, ["timestamp", "headers"]);
      if (options.timestamp !== undefined) timestamp = options.timestamp;
      if (options.headers !== undefined) headers = encodeHeaders(options.headers);
      if (!isTimestamp(timestamp)) throw invalidTimestamp(timestamp);
    }
    try {
      this.output(message(key, value, timestamp, headers));
    } catch (error) {
      this.failure = { error };
      throw error;
    }
  }

  private schedule(
    interval: Duration,
    clock: "streamTime" | "wallClock",
    callback: (timestamp: number) => void,
  ): Timer {
    this.requireActive("schedule was called");
    const intervalMs = toMilliseconds("interval", interval, 1);
    if (clock !== "streamTime" && clock !== "wallClock") {
      throw new TypeError(`Invalid clock ${show(clock)}: use "streamTime" or "wallClock"`);
    }
    if (typeof callback !== "function") {
      throw new TypeError(`Invalid callback ${show(callback)} of schedule: use a function`);
    }
    const fire = (timestamp: number) => this.call(callback, timestamp, timestamp, NO_HEADERS);
    return this.context.schedule(intervalMs, clock, fire);
  }

  private store(name: string): KeyValueStore<unknown, unknown> {
    const store = this.stores.get(name);
    if (store !== undefined) return store;
    throw new Error(
      typeof name === "string"
        ? `The processor has not declared the store "${name}": add it to the stores option`
        : "Invalid store: pass the result of Topology.store",
    );
  }

  private open(plan: StorePlan): KeyValueStore<unknown, unknown> {
    const bytes = this.context.keyValue(plan);
    const codecs = this.context.codecs(plan);
    const subject = `The store "${plan.name}" was used`;
    const requireActive = () => this.requireActive(subject);
    const keyOf = (key: unknown): Uint8Array => {
      requireActive();
      return encodeKey(codecs.key, key, plan.name);
    };
    return {
      get(key) {
        const stored = bytes.get(keyOf(key));
        return stored === undefined ? undefined : codecs.value.decode(stored.value);
      },
      set: (key, value) =>
        bytes.put(keyOf(key), encodeNullable(codecs.value, value), this.timestamp),
      delete: (key) => bytes.put(keyOf(key), null, this.timestamp),
      *entries(range = {}) {
        requireKnownOptions("entries", range, ["from", "to"]);
        requireActive();
        const from = encodeNullable(codecs.key, range.from);
        for (const entry of bytes.range(from, encodeNullable(codecs.key, range.to))) {
          yield [codecs.key.decode(entry.key), codecs.value.decode(entry.value)];
          requireActive();
        }
      },
    };
  }

  /** Between callbacks, the task may be committing or closed. */
  private requireActive(subject: string): void {
    if (this.phase !== "idle") return;
    throw new Error(
      `${subject} outside of the processor's callbacks: do that only in its setup function, ` +
        "or while it handles a record or a timer. To read a store elsewhere, use query",
    );
  }
}

function rejectPromise(result: unknown): void {
  if (typeof (result as PromiseLike<unknown> | undefined)?.then !== "function") return;
  // The function fails once it continues and uses its context. The error below reports the cause of that.
  (result as PromiseLike<unknown>).then(undefined, () => {});
  throw new TypeError(
    "A processor's function returned a promise: processors are synchronous, " +
      "so move the asynchronous work to mapAsync",
  );
}
