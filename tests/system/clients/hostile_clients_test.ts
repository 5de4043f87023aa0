/**
 * Misbehaving clients: the node closes their connections and logs the reason, its memory stays
 * bounded, and it keeps serving other clients.
 */
import { NodeProcess } from "../../support/processes/node_process.ts";
import { addTopic, produceRecords } from "../../support/topics.ts";
import { WireClient } from "../../support/wire_client.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { fetchRecords } from "../../support/fetch_records.ts";
import { assertEquals, assertLess, assertMatch } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const MIB = 1024 * 1024;

/** Maximum growth of the node's memory after the warm-up. */
const GROWTH_BYTES_MAX = 76 * MIB;

const IDLE_CONNECTIONS = 5_000;
const RANDOM_STRINGS = 10_000;
const RANDOM_STRING_BYTES_MAX = 2_000;
const HALF_OPEN_CONNECTIONS = 200;
const HUGE_LENGTHS = 100;
const STALLED_CONSUMERS = 8;
/**
 * The baseline is measured on a node that has already handled both valid and invalid connections.
 */
const WARM_UP_CONNECTIONS = 2_000;

/** Maximum number of connections that are opened concurrently. */
const CONCURRENCY_MAX = 50;

const TOPIC = "large";
const LARGE_BYTES = 48 * MIB;
const RECORD_BYTES = 64 * 1024;
const FETCH_VERSION = 12;

/** Fills partition 0, so that fetches return large responses. */
async function fill(client: ClusterClient, bytes: number): Promise<void> {
  const producer = new Producer(client, { topic: TOPIC });
  await producer.start();
  const value = new SeededRandom(1).bytes(RECORD_BYTES);
  for (let sent = 0; sent < bytes; sent += RECORD_BYTES) {
    await producer.send({ value, timestamp: 1_700_000_000_000 }, 0);
  }
  await producer.flush();
}

async function readAll(client: ClusterClient): Promise<void> {
  for (let offset = 0;;) {
    const { nextOffset, highWatermark } = await fetchRecords(client, TOPIC, 0, offset);
    offset = nextOffset;
    if (offset >= highWatermark) return;
  }
}

/** A well-behaved client that produces a record to partition 1 and fetches it. */
class GoodClient {
  private count = 0;

  constructor(private readonly client: ClusterClient) {}

  async assertServed(): Promise<void> {
    const value = new TextEncoder().encode(`good ${this.count}`);
    await produceRecords(this.client, TOPIC, [{ value, timestamp: 1_700_000_000_000 }], 1);
    const { records } = await fetchRecords(this.client, TOPIC, 1, this.count);
    assertEquals(records.map((record) => record.value), [value]);
    this.count++;
  }
}

/** Calls `run` the given number of times, with bounded concurrency. */
async function repeat<T>(times: number, run: (i: number) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (let i = 0; i < times; i += CONCURRENCY_MAX) {
    const count = Math.min(CONCURRENCY_MAX, times - i);
    results.push(...await Promise.all(Array.from({ length: count }, (_, k) => run(i + k))));
  }
  return results;
}

/** Opens a connection that sends one request and then stays idle. */
async function openIdle(port: number): Promise<WireClient> {
  const client = await WireClient.connect(port);
  await client.request(ApiVersions, 0, {});
  return client;
}

/** Sends the bytes and half-closes the socket. Resolves when the node closes the connection. */
async function attack(port: number, bytes: Uint8Array): Promise<void> {
  const socket = await Deno.connect({ hostname: "127.0.0.1", port });
  try {
    await socket.write(bytes);
    await socket.closeWrite();
    const target = new Uint8Array(1024);
    while (await socket.read(target) !== null);
  } catch (error) {
    const ended = error instanceof Deno.errors.ConnectionReset ||
      error instanceof Deno.errors.BrokenPipe || error instanceof Deno.errors.NotConnected;
    if (!ended) throw error;
  } finally {
    socket.close();
  }
}

/** Returns random bytes. Every second string has a valid length prefix. */
function randomString(random: SeededRandom, i: number): Uint8Array {
  const bytes = random.bytes(1 + Math.floor(random.fraction() * RANDOM_STRING_BYTES_MAX));
  if (i % 2 === 0) return bytes;
  const framed = new Uint8Array(4 + bytes.length);
  new DataView(framed.buffer).setInt32(0, bytes.length);
  framed.set(bytes, 4);
  return framed;
}

/** The start of a request whose length prefix is 2 GiB. */
const HUGE_LENGTH = new Uint8Array([0x7f, 0xff, 0xff, 0xff, 0, 0, 0, 12]);

const HUGE_LENGTH_REASON =
  "invalid receive: request size of 2147483647 bytes is not between 0 and 104857600 " +
  "(socket.request.max.bytes)";

/** Returns a request that is truncated in its length prefix, header or body, depending on `i`. */
function halfRequest(client: WireClient, i: number): Uint8Array {
  const request = client.encode(Metadata, 12, { topics: [{ name: TOPIC }] });
  const frame = new Uint8Array(4 + request.length);
  new DataView(frame.buffer).setInt32(0, request.length);
  frame.set(request, 4);
  return frame.subarray(0, [2, 9, frame.length - 1][i % 3]);
}

/** Opens a connection that fetches the whole partition repeatedly and never reads a response. */
async function openStalled(port: number): Promise<WireClient> {
  const client = await WireClient.connect(port);
  for (let i = 0; i < 4; i++) {
    await client.send(Fetch, FETCH_VERSION, {
      maxBytes: LARGE_BYTES,
      topics: [{
        topic: TOPIC,
        partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: LARGE_BYTES }],
      }],
    });
  }
  return client;
}

/** The logged reasons for all connections that the node has closed. */
const closeReasons = (node: NodeProcess) =>
  node.log.filter(({ message }) => message === "connection closed")
    .map(({ reason }) => reason as string);

/** Exercises every code path once, so that later memory growth is caused by the attacks. */
async function warmUp(
  node: NodeProcess,
  client: ClusterClient,
  random: SeededRandom,
): Promise<void> {
  await addTopic(client, TOPIC, { partitions: 2 });
  await fill(client, LARGE_BYTES);
  await readAll(client);
  await repeat(WARM_UP_CONNECTIONS, (i) => attack(node.port, randomString(random, i)));
  for (const each of await repeat(WARM_UP_CONNECTIONS, () => openIdle(node.port))) each.close();
}

Deno.test("hostile connections are closed with a logged reason and use bounded memory", async (t) => {
  await using directory = await TemporaryDirectory.create();
  await using node = await NodeProcess.start({ dataDirectory: directory.path });
  using client = node.client();
  const good = new GoodClient(client);
  const random = new SeededRandom(20);
  const open: WireClient[] = [];

  await warmUp(node, client, random);
  await good.assertServed();
  const warmBytes = await node.residentBytes();
  let expectedClosed = WARM_UP_CONNECTIONS;
  const growth: string[] = [];

  /** Runs one attack, and checks that the good client is served and that memory stays bounded. */
  const step = (name: string, run: () => Promise<void>) =>
    t.step(name, async () => {
      const running = run();
      await good.assertServed();
      await running;
      await good.assertServed();
      const grown = await node.residentBytes() - warmBytes;
      growth.push(`${name}: ${(grown / MIB).toFixed(1)}`);
      assertLess(grown, GROWTH_BYTES_MAX);
    });

  await step(`${IDLE_CONNECTIONS} idle connections`, async () => {
    open.push(...await repeat(IDLE_CONNECTIONS, () => openIdle(node.port)));
  });
  await step(`${STALLED_CONSUMERS} consumers that never read their responses`, async () => {
    open.push(...await repeat(STALLED_CONSUMERS, () => openStalled(node.port)));
  });
  await step(`${HALF_OPEN_CONNECTIONS} truncated requests`, async () => {
    const half = await repeat(HALF_OPEN_CONNECTIONS, async (i) => {
      const client = await WireClient.connect(node.port);
      await client.sendBytes(halfRequest(client, i));
      return client;
    });
    open.push(...half);
  });
  await step(`${HUGE_LENGTHS} requests with a length prefix of 2 GiB`, async () => {
    await repeat(HUGE_LENGTHS, () => attack(node.port, HUGE_LENGTH));
    expectedClosed += HUGE_LENGTHS;
  });
  await step(`${RANDOM_STRINGS} random byte strings`, async () => {
    await repeat(RANDOM_STRINGS, (i) => attack(node.port, randomString(random, i)));
    expectedClosed += RANDOM_STRINGS;
  });

  console.log(`memory growth since the warm-up in MiB: ${growth.join(", ")}`);

  // The connections that were idle throughout still work.
  for (const idle of open.slice(0, IDLE_CONNECTIONS)) await idle.send(ApiVersions, 0, {});
  for (const idle of open.slice(0, IDLE_CONNECTIONS)) await idle.receive(ApiVersions, 0);

  for (const each of open) each.close();
  expectedClosed += STALLED_CONSUMERS + HALF_OPEN_CONNECTIONS;
  let count = 0;
  await node.waitForLogMatching(({ message }) =>
    message === "connection closed" && ++count === expectedClosed
  );
  await good.assertServed();
  assertEquals(await node.stop(), 0);
  const reasons = closeReasons(node);
  assertEquals(reasons.length, expectedClosed);
  assertEquals(reasons.filter((reason) => reason === HUGE_LENGTH_REASON).length, HUGE_LENGTHS);
  assertEquals(node.log.filter(({ level }) => level !== "info"), []);
});

Deno.test("a connection that is idle for connections.max.idle.ms is closed with that reason", async () => {
  await using directory = await TemporaryDirectory.create();
  await using node = await NodeProcess.start({
    dataDirectory: directory.path,
    settings: { "connections.max.idle.ms": "500" },
  });
  await node.withClient(async (client) => {
    await addTopic(client, TOPIC, { partitions: 2 });
    await fill(client, LARGE_BYTES);
  });
  using idle = await openIdle(node.port);
  using stalled = await openStalled(node.port);
  using half = await WireClient.connect(node.port);
  await half.sendBytes(halfRequest(half, 1));
  for (const each of [idle, stalled, half]) {
    const line = await node.waitForLogMatching(({ message, client }) =>
      message === "connection closed" && client === `${node.host}:${each.localPort}`
    );
    assertMatch(line.reason as string, /^idle for \d+ ms \(connections\.max\.idle\.ms\)$/);
  }
  assertEquals(await idle.isClosed(), true);
  await node.withClient((client) => client.metadata(null));
  assertEquals(await node.stop(), 0);
});
