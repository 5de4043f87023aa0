/** An instance reads input that is in timestamp order and already in the log, so no record may be late. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { codec, type StartOptions, Topology, tumbling } from "../../../sdk/streams/mod.ts";
import {
  type ApplicationFixture,
  type Cases,
  numbers,
  strings,
  type TextRecord,
} from "./application_fixture.ts";

const COUNT = 300;
const PARTITIONS = 4;
const SECONDS = tumbling({ size: "1s", grace: 0 });
const NEARBY = { within: "1s", grace: 0 } as const;

/** Record `i` has the timestamp `i` seconds. */
async function fill(
  f: ApplicationFixture,
  topic: string,
  recordAt: (i: number) => readonly [string, string],
): Promise<void> {
  await f.create(topic, { partitions: PARTITIONS });
  const records = Array.from(
    { length: COUNT },
    (_, i): TextRecord => [...recordAt(i), { timestamp: i * 1000 }],
  );
  await f.send(records, topic);
}

/** `passes` is the number of topics from which the application reads `COUNT` records. */
async function expectNoneLost(
  f: ApplicationFixture,
  topology: Topology,
  passes: number,
  options: StartOptions = {},
): Promise<void> {
  const app = await f.start(topology, options);
  await until(() => app.metrics().processed === passes * COUNT);
  assertEquals(app.metrics().dropped.late, 0);
  assertEquals((await f.records(f.output)).length, COUNT);
}

async function joinAfterRepartition(f: ApplicationFixture, options: StartOptions): Promise<void> {
  const payments = `${f.id}.payments`;
  await fill(f, f.input, (i) => [`customer${i}`, `order${i}`]);
  await fill(f, payments, (i) => [`order${i}`, "paid"]);
  const topology = new Topology(f.id);
  topology.stream(strings(f.input))
    .keyBy("by-order", (order) => order, codec.string)
    .join("paid", topology.stream(strings(payments)), NEARBY, (order) => order)
    .to(strings(f.output));
  await expectNoneLost(f, topology, 3, options);
}

export const BACKLOG_CASES: Cases = {
  async "a window after a repartition drops no record, although a partition is empty"(f) {
    await f.create(f.input, { partitions: PARTITIONS + 1 });
    await f.send(Array.from({ length: COUNT }, (_, i) => [
      null,
      `page${i % 7}`,
      { timestamp: i * 1000, partition: i % PARTITIONS },
    ]));
    const topology = new Topology(f.id);
    topology.stream(strings(f.input)).keyBy("by-page", (page) => page, codec.string)
      .window(SECONDS).count("views").toStream().to(numbers(f.output));
    await expectNoneLost(f, topology, 2);
  },

  async "a window drops no record of a topic that the application writes itself"(f) {
    const pages = strings(`${f.id}.pages`);
    await f.create(pages.name);
    await fill(f, f.input, (i) => [`user${i}`, "page"]);
    const topology = new Topology(f.id);
    topology.stream(strings(f.input)).to(pages);
    topology.stream(pages).window(SECONDS).count("views").toStream().to(numbers(f.output));
    await expectNoneLost(f, topology, 2);
  },

  "a stream join waits for the side that is repartitioned": (f) => joinAfterRepartition(f, {}),

  "a stream join waits for the side that is repartitioned, also with at-least-once": (f) =>
    joinAfterRepartition(f, { guarantee: "at-least-once" }),

  async "the order survives two repartitions and many commits"(f) {
    await fill(f, f.input, (i) => [`order${i}`, `customer${i % 31}`]);
    const topology = new Topology(f.id);
    topology.stream(strings(f.input))
      .keyBy("by-customer", (customer) => customer, codec.string)
      .count("orders").toStream()
      .keyBy("by-count", (count) => String(count! % 5), codec.string)
      .window(SECONDS).count("counts").toStream().to(numbers(f.output));
    await expectNoneLost(f, topology, 3, { commitInterval: 0 });
  },

  async "a task that reads its own repartition topic does not wait for itself"(f) {
    await fill(f, f.input, (i) => [`key${i}`, `key${i}`]);
    const topology = new Topology(f.id);
    const stream = topology.stream(strings(f.input));
    stream.keyBy("by-value", (value) => value, codec.string)
      .join("pairs", stream, { within: "1s", grace: "1h" }, (value) => value)
      .to(strings(f.output));
    await expectNoneLost(f, topology, 2);
  },

  async "a join of two repartitioned branches of one stream drops no record"(f) {
    await fill(f, f.input, (i) => [`key${i}`, `key${i}`]);
    const topology = new Topology(f.id);
    const stream = topology.stream(strings(f.input));
    const right = stream.keyBy("by-key", (_, key) => key, codec.string);
    stream.keyBy("by-value", (value) => value, codec.string)
      .join("pairs", right, NEARBY, (value) => value).to(strings(f.output));
    await expectNoneLost(f, topology, 3);
  },

  async "a stream join does not wait for a timer's record in mapAsync"(f) {
    const payments = `${f.id}.payments`;
    await f.create();
    await f.create(payments);
    await f.send([["order", "paid"]], payments);
    const paid = Promise.withResolvers<void>();
    const topology = new Topology(f.id);
    const orders = topology.stream(strings(f.input));
    orders.process<string>("poll", {}, (context) => {
      context.schedule(1, "wallClock", () => context.forward("key", "value"));
      return () => {};
    }).mapAsync(() => paid.promise).peek(() => {});
    const paymentStream = topology.stream(strings(payments)).peek(() => paid.resolve());
    orders.keyBy("by-order", (order) => order, codec.string)
      .join("paid", paymentStream, NEARBY, (order) => order).to(strings(f.output));
    const app = await f.start(topology);
    await until(() => app.metrics().processed === 1);
  },
};
