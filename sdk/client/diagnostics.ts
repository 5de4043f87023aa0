/**
 * The client's events on `node:diagnostics_channel`. Their names and fields are public. Callers check
 * `hasSubscribers` before they build a message.
 */
import { type Channel, channel } from "node:diagnostics_channel";
import type { ConsumerRecord, Position, ProducerRecord, TopicPartition } from "./api.d.ts";

const PREFIX = "takhin:client";

type Message<Fields> = Fields & { readonly clientId: string };

interface EventChannel<Fields> {
  readonly hasSubscribers: boolean;
  publish(message: Message<Fields>): void;
}

/** Publishes like `TracingChannel.tracePromise`. That class has no `hasSubscribers` before Node.js 20.13. */
class Trace<Fields> {
  private readonly channels: readonly Channel[];

  constructor(name: string) {
    this.channels = ["start", "end", "asyncStart", "asyncEnd", "error"]
      .map((event) => channel(`tracing:${PREFIX}:${name}:${event}`));
  }

  get hasSubscribers(): boolean {
    const all = this.channels;
    return all[0].hasSubscribers || all[1].hasSubscribers || all[2].hasSubscribers ||
      all[3].hasSubscribers || all[4].hasSubscribers;
  }

  /** Calls `work` synchronously, after the `start` subscribers and inside their bound stores. */
  async run<T>(message: Message<Fields>, work: () => T | PromiseLike<T>): Promise<T> {
    const [start, end, asyncStart, asyncEnd, failure] = this.channels;
    const pending = start.runStores(message, () => {
      const pending = new Promise<T>((resolve) => resolve(work()));
      end.publish(message);
      return pending;
    });
    try {
      return Object.assign(message, { result: await pending }).result;
    } catch (error) {
      failure.publish(Object.assign(message, { error }));
      throw error;
    } finally {
      asyncStart.publish(message);
      asyncEnd.publish(message);
    }
  }
}

type AnyRecord = ProducerRecord<unknown, unknown>;

export const traces = {
  send: new Trace<
    { topic: string; records: readonly AnyRecord[]; headers: Record<string, string> }
  >("send"),
  handle: new Trace<
    TopicPartition & { group: string | null; records: readonly ConsumerRecord<unknown, unknown>[] }
  >("handle"),
  transaction: new Trace<{ transactionalId: string }>("transaction"),
  admin: new Trace<{ operation: string }>("admin"),
};

export const events: {
  readonly rebalance: EventChannel<{
    group: string | null;
    type: "assigned" | "revoked" | "lost";
    partitions: readonly TopicPartition[];
  }>;
  readonly commit: EventChannel<{ group: string; offsets: readonly Position[] }>;
  readonly retry: EventChannel<{ error: Error }>;
} = {
  rebalance: channel(`${PREFIX}:rebalance`),
  commit: channel(`${PREFIX}:commit`),
  retry: channel(`${PREFIX}:retry`),
};

/** Traces a send. `send` receives copies of the records, with the headers that the subscribers set. */
export function traceSend<T>(
  clientId: string,
  topic: string,
  records: readonly AnyRecord[],
  send: (records: readonly AnyRecord[]) => Promise<T>,
): Promise<T> {
  const headers: Record<string, string> = {};
  const withHeaders = (record: AnyRecord): AnyRecord => {
    const own = record?.headers ?? {};
    // The producer rejects an invalid record, so tracing must not repair it.
    if (typeof record !== "object" || record === null) return record;
    if (Array.isArray(own)) {
      const others = own.filter((header) => !Object.hasOwn(headers, header?.[0]));
      return { ...record, headers: [...others, ...Object.entries(headers)] };
    }
    if (typeof own !== "object" || Symbol.iterator in own) return record;
    return { ...record, headers: { ...own, ...headers } };
  };
  return traces.send.run(
    { clientId, topic, records, headers },
    () => send(Object.keys(headers).length === 0 ? records : records.map(withHeaders)),
  );
}
