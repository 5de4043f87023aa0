/** Type-checked against the installed package, as an ES module and as CommonJS. */
import {
  Admin,
  ClientError,
  type ClientErrorCode,
  codec,
  Consumer,
  Producer,
  topic,
} from "takhin/client";
import * as streams from "takhin/streams";
import { z } from "zod";

// @ts-expect-error Helper types are not exports.
export type { TopicLike } from "takhin/client";
// @ts-expect-error Only some of the codec types are exports.
export type { CodecTarget } from "takhin/client";

export const orders = topic("orders", codec.string, codec.json(z.object({ cents: z.number() })));
export const totals = streams.topic("totals", codec.string, streams.codec.number);
new streams.Topology("shop").stream(orders).map(({ cents }) => cents).to(totals);

// With `declaration`, the compiler must be able to name these inferred types.
export const consumer = new Consumer({ topics: [orders], group: "billing" });
export const records = consumer.records();
export const { json } = codec;

export async function main(): Promise<void> {
  await using admin = new Admin({ tls: true, timeout: "5s" });
  await using producer = new Producer({ compression: "zstd" });
  await admin.createTopic(totals);
  for await (const { key, value } of consumer) {
    const { offset } = await producer.send(totals, { key, value: value?.cents ?? null });
    await producer.send("log", [{ value: offset.toFixed() }]);
    // @ts-expect-error The value must have the topic's type.
    await producer.send(totals, { value });
    // @ts-expect-error A plain name is a topic of strings.
    await producer.send("log", { value });
  }
  await new Consumer({ topics: ["log"] }).run(({ value }) => value?.toUpperCase());
  // @ts-expect-error The value may be a tombstone.
  await consumer.run(({ value }) => value.cents);
}

export const isRetriable = (error: unknown) => error instanceof ClientError && error.retriable;

const refunds = topic("refunds", orders.key, orders.value);
export const mixed = new Consumer({ topics: [orders, refunds, totals, "log"] });
export const mixedRecords = mixed.records();
mixed.run((record) => {
  // @ts-expect-error The record may be from any of the topics.
  record.value?.cents;
  if (record.topic === "orders" || record.topic === "refunds") return record.value?.cents;
  switch (record.topic) {
    case "totals":
      return record.value?.toFixed();
    case "log":
      return record.value?.toUpperCase();
  }
});
mixed.run(({ topic, value }) => topic === "totals" && value?.toFixed());
mixed.runBatches(([record]) => record.topic === "log" && record.value?.toUpperCase());

declare const computedName: string;
new Consumer({ topics: [orders, topic(computedName, codec.string, codec.number)] })
  // @ts-expect-error The computed name may also be "orders".
  .run((record) => record.topic === "orders" && record.value?.cents);
new Consumer({ topics: [/^log-/, "log"] }).run(({ value }) => value?.toUpperCase());
new Consumer({ topics: [{ ...orders, name: /^orders-/ }] }).run(({ value }) => value?.cents);

export const codes: ClientErrorCode[] = ["TIMED_OUT", "TOPIC_AUTHORIZATION_FAILED"];
// @ts-expect-error The code is misspelled.
export const isLate = (error: ClientError) => error.code as ClientErrorCode === "TIMEDOUT";
