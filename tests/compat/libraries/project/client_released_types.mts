/** These programs compiled while topic names and error codes were plain strings, and must keep compiling. */
import {
  type ClientError,
  codec,
  Consumer,
  type ConsumerOptions,
  type ConsumerRecord,
  type Topic,
  topic,
} from "takhin/client";

type Order = { cents: number };
const orders = topic("orders", codec.string, codec.json<Order>());
const refunds = topic("refunds", codec.string, codec.json<Order>());
const totals = topic("totals", codec.string, codec.number);
const annotated: Topic<string, Order> = orders;
const explicit = topic<string, Order>("explicit", codec.string, codec.json());
const contextual: Topic<string, Order> = topic("contextual", codec.string, codec.json());

export const sameFormat: (typeof orders)[] = [refunds, annotated, explicit, contextual];
export const byName = new Map([[orders.name, orders], [refunds.name, refunds]]);
export const isOrders = (name: string) => name === orders.name;
export const isKnown = (name: string) =>
  [orders.name, refunds.name].includes(name) || byName.has(name);
export let selected = orders;
selected = refunds;
export let selectedName = orders.name;
selectedName = refunds.name;

export let typed = new Consumer({ topics: [orders] });
typed = new Consumer({ topics: [refunds] });
export const general: Consumer<Topic<string, Order>> = typed;
const plain = new Consumer({ topics: ["a", "b"] });
export const consumers: Consumer[] = [plain];
plain.run((record) => record.topic === "c");
typed.run((record) => record.topic === "refunds" && record.value?.cents);

const mixed = new Consumer({ topics: [orders, totals] });
export const generalMixed: Consumer<Topic<string, Order> | Topic<string, number>> = mixed;
mixed.run((record: ConsumerRecord<string, Order> | ConsumerRecord<string, number>) =>
  mixed.commit(record)
);
mixed.run((record) => record.topic === "refunds" && (record.value as Order).cents);
mixed.run(({ topic }) => new Set([topic]).has("refunds"));
mixed.run((record) => {
  switch (record.topic) {
    case "orders":
      return (record.value as Order).cents;
    case totals.name:
      return record.value as number;
    default:
      throw new Error(`Unexpected record in ${record.topic} at ${record.offset}`);
  }
});

export function consume<K, V>(source: Topic<K, V>, handle: (record: ConsumerRecord<K, V>) => void) {
  return new Consumer({ topics: [source] }).run(handle);
}

export function consumeBoth<A, B>(
  a: Topic<string, A>,
  b: Topic<string, B>,
  handle: (value: A | B | null) => void,
) {
  const consumer = new Consumer({ topics: [a, b] });
  return consumer.run((record) => {
    handle(record.value);
    return consumer.commit(record);
  });
}

export function commitEach<T extends string | Topic<string, Order>>(options: ConsumerOptions<T>) {
  const consumer = new Consumer(options);
  return consumer.run((record) => record.offset > 0 && consumer.commit(record));
}

export const isRefused = (error: ClientError) => error.code === "ECONNREFUSED";
export const mockError = (code: string): Pick<ClientError, "code"> => ({ code });

export function consumeAll<V>(
  topics: (Topic<string, V> | string)[],
  handle: (value: V | string | null) => void,
) {
  return new Consumer({ topics }).run(({ value }) => handle(value));
}
export function consumeOrders<T extends Topic<string, Order>>(source: T) {
  return new Consumer({ topics: [source] }).run(({ value }) => value?.cents);
}
export function consumeNamed<T extends string>(name: T) {
  return new Consumer({ topics: [name] }).run(({ value }) => value?.length);
}
export const untyped: Consumer<any>[] = [plain, typed, mixed];
new Consumer({ topics: [] as Topic<any, any>[] }).run(({ value }) => value.anything);
new Consumer({ topics: [{ ...orders, name: "test-orders" }, totals] })
  .run((record) => record.topic === "test-orders");
