import { ClusterClient } from "../../client/cluster.ts";
import { listOffset } from "../../client/consumer/reader.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { consumeFromStart, endToEnd, produceClosedLoop, withIdleConnections } from "./generator.ts";
import { ProducerProbe } from "./producer_probe.ts";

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

Deno.test("load generator: compressed JSON is counted by its uncompressed size, and can be consumed", async () => {
  await using node = await TestBroker.start();
  await createTopic(await node.connect(), "t");
  const target = { port: node.port, topics: ["t"] };
  const { totalBytes } = await produceClosedLoop({
    ...LOAD,
    ...target,
    recordBytes: 512,
    json: { compression: Compression.GZIP },
    partitions: 1,
    acks: 1,
    connections: 2,
    inFlight: 2,
    partitionsPerRequest: 1,
  });
  const client = new ClusterClient({ bootstrapServers: `127.0.0.1:${node.port}` });
  try {
    assertEquals(totalBytes, await listOffset(client, "t", 0, -1) * 512);
  } finally {
    client.close();
  }
  assert((await consumeFromStart({ ...target, seconds: 0.01 })).megabytesPerSecond > 0);
});

Deno.test("ProducerProbe: reports the requests that were due during the work", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  await using probe = await ProducerProbe.start({
    port: node.port,
    createTopic: async (name) => void await createTopic(client, name),
  });
  const { count, p99Ms, maxMs } = await probe.during(() => Promise.resolve());
  assert(count > 0 && p99Ms > 0 && p99Ms <= maxMs);
});

Deno.test("load generator: opens idle connections", async () => {
  await using node = await TestBroker.start();
  const idle = { port: node.port, connections: 100 };
  assertEquals(await withIdleConnections(idle, () => Promise.resolve("open")), "open");
});
