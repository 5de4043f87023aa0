/** Uses the compiled examples of docs/develop/client-details.md. The argument is the broker's address. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { Writable } from "node:stream";
import { test } from "node:test";
import { setImmediate as yieldToEventLoop } from "node:timers/promises";
import { callbackify } from "node:util";
import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-node";
import { Fixture, numbers } from "./client_fixture.mjs";
import { OrdersService } from "./orders.service.js";
import { withRxjs, withStream } from "./pipelines.js";
import { createProbe } from "./probe.js";
import { traced } from "./tracing.js";

function scenario(name, run) {
  test(name, async (t) => {
    const fixture = new Fixture({ bootstrapServers: process.argv[2] });
    t.after(() => fixture.close());
    await run(fixture);
  });
}

const sinkOf = (save) => new Writable({ objectMode: true, write: callbackify(save) });
const PIPELINES = {
  stream: (consumer, save) => withStream(consumer, () => sinkOf(save)),
  RxJS: withRxjs,
};

for (const [name, consume] of Object.entries(PIPELINES)) {
  scenario(
    `${name}: a failure commits no unsaved record, and a restart saves the rest`,
    async (f) => {
      const topic = await f.topic({ values: numbers(5000).map(String) });
      const saved = new Set();
      const start = (consumer, failingOffset) =>
        consume(consumer, async ({ offset }) => {
          await yieldToEventLoop();
          if (offset === failingOffset) throw new Error("The database is down");
          saved.add(offset);
        });
      for (const failingOffset of [20, 4999]) {
        await assert.rejects(
          start(f.consumer(topic, { group: f.group }), failingOffset),
          /database is down/,
        );
        const [committed = 0] = await f.committed();
        assert.ok(committed <= failingOffset, `committed ${committed}`);
      }
      const consumer = f.consumer(topic, { group: f.group });
      await Promise.all([
        start(consumer),
        f.until(() => saved.has(4999)).then(() => consumer.close()),
      ]);
      assert.equal(saved.size, 5000);
      assert.deepEqual(await f.committed(), [5000]);
    },
  );
}

async function probe(consumer) {
  const server = createProbe(consumer).listen(0, "127.0.0.1");
  try {
    await once(server, "listening");
    const response = await fetch(`http://127.0.0.1:${server.address().port}`);
    return [response.status, ...(await response.json()).map(({ code }) => code)];
  } finally {
    server.close();
  }
}

scenario("the probe fails after a handler timeout, but not for unavailable brokers", async (f) => {
  const consumer = f.consumer(await f.topic({ values: ["a"] }), { handlerTimeout: 100 });
  assert.deepEqual(await probe(consumer), [200]);
  await assert.rejects(consumer.run(() => new Promise(() => {})), { code: "HANDLER_TIMED_OUT" });
  assert.deepEqual(await probe(consumer), [503, "FAILED"]);
  // A real consumer needs a minute to report these problems.
  const responses = { HANDLER_STUCK: 503, HANDLER_FAILING: 200, UNAVAILABLE: 200 };
  for (const [code, expected] of Object.entries(responses)) {
    assert.deepEqual(await probe({ status: () => ({ problems: [{ code }] }) }), [expected, code]);
  }
});

scenario("NestJS delivers a DTO with a date, and commits and leaves on shutdown", async (f) => {
  class OrderDto {
    item = "pizza";
    placedAt = new Date(0);
  }
  class AppModule {}
  Module({ providers: [OrdersService] })(AppModule);
  await f.admin.createTopic("orders", { partitions: 1 });
  const orders = [];
  const logger = { ...console, log: (message) => message.item && orders.push(message) };
  const app = await NestFactory.createApplicationContext(AppModule, { logger });
  try {
    await app.get(OrdersService).place(new OrderDto());
    await f.until(() => orders.length > 0);
  } finally {
    await app.close();
  }
  assert.deepEqual(orders, [{ item: "pizza", placedAt: new Date(0) }]);
  assert.equal((await f.admin.groupOffsets("kitchen"))[0].offset, 1);
  assert.deepEqual((await f.admin.describeGroup("kitchen")).members, []);
});

scenario("OpenTelemetry links a request, its send, the handler and its failed send", async (f) => {
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  const input = await f.topic();
  const output = await f.topic({ configs: { "max.message.bytes": 1000 } });
  const producer = f.producer();
  const request = await trace.getTracer("test").startActiveSpan("request", async (span) => {
    await producer.send(input, { value: "a" });
    return span;
  });
  async function handle() {
    await yieldToEventLoop();
    await producer.send(output, { value: "a".repeat(2000) });
  }
  await assert.rejects(f.consumer(input).run((record) => traced(record, handle)), {
    code: "HANDLER_FAILED",
  });
  let parent = request;
  for (
    const [name, kind, code] of [
      [`send ${input}`, SpanKind.PRODUCER, SpanStatusCode.UNSET],
      [`process ${input}`, SpanKind.CONSUMER, SpanStatusCode.ERROR],
      [`send ${output}`, SpanKind.PRODUCER, SpanStatusCode.ERROR],
    ]
  ) {
    const span = exporter.getFinishedSpans().find((span) => span.name === name);
    assert.deepEqual(
      [span.kind, span.status.code, span.spanContext().traceId, span.parentSpanContext.spanId],
      [kind, code, request.spanContext().traceId, parent.spanContext().spanId],
    );
    parent = span;
  }
});
