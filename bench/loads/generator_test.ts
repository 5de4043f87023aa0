import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { withBareServer } from "../brokers/bare.ts";
import { endToEnd, flood, produceClosedLoop, withIdleConnections } from "./generator.ts";

const LOAD = { recordBytes: 100, recordsPerBatch: 4, warmupSeconds: 0.1, seconds: 0.2 } as const;

Deno.test("load generator: end-to-end mode reports percentiles overall and for each period", async () => {
  await using node = await TestBroker.start();
  await createTopic(await node.connect(), "t");
  const { p50, p99, p999, periods } = await endToEnd({
    ...LOAD,
    port: node.port,
    topics: ["t"],
    partitions: 1,
    acks: -1,
    megabytesPerSecond: 0.2,
    periodSeconds: 0.1,
  });
  assert(p50 > 0 && p50 <= p99 && p99 <= p999);
  assertEquals(periods.length, 2);
});

Deno.test("load generator: one request can write to partitions of several topics", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  for (const topic of ["a", "b"]) await createTopic(client, topic, { partitions: 3 });
  const { requestsPerSecond, megabytesPerSecond } = await produceClosedLoop({
    ...LOAD,
    port: node.port,
    topics: ["a", "b"],
    partitions: 3,
    acks: 1,
    connections: 2,
    inFlight: 2,
    partitionsPerRequest: 6,
  });
  assert(requestsPerSecond > 0);
  assertEquals(Math.round(megabytesPerSecond * 1_000_000 / requestsPerSecond), 6 * 4 * 100);
});

Deno.test("load generator: opens idle connections to a broker and writes to a bare server", async () => {
  await using node = await TestBroker.start();
  const idle = { port: node.port, connections: 100, sendsApiVersions: true };
  assertEquals(await withIdleConnections(idle, () => Promise.resolve("open")), "open");
  await withBareServer(1024, async ({ port }) => {
    const load = { port, connections: 2, writeBytes: 10_000, seconds: 0.1 };
    assert((await flood(load)).megabytesPerSecond > 0);
  });
});
