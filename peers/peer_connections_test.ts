import { assertEquals, assertRejects } from "../lib/testing/assert.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { Writer } from "../protocol/codec/writer.ts";
import { KafkaError } from "../protocol/errors.ts";
import { Fetch } from "../protocol/messages/01_fetch.ts";
import { ApiVersions } from "../protocol/messages/18_api_versions.ts";
import { Vote } from "../protocol/messages/52_vote.ts";
import { AlterPartition } from "../protocol/messages/56_alter_partition.ts";
import { Envelope } from "../protocol/messages/58_envelope.ts";
import type { Api } from "../protocol/schema/schema.ts";
import { ReadTimeoutError } from "./connection.ts";
import { encodeFrame } from "./frames.ts";
import { type PeerConnection, PeerConnections } from "./peer_connections.ts";
import { PeerUnreachableError } from "./peer_unreachable_error.ts";

/** Responds to the version negotiation immediately, and to other requests when the test calls `respond()`. */
class TestConnection {
  isClosed = false;
  readonly requests: [name: string, version: number][] = [];
  /** The read timeout of each request. */
  readonly readTimeoutMs: number[] = [];
  private readonly responses: PromiseWithResolvers<never>[] = [];

  negotiations = 0;
  negotiationTimeoutMs = 0;

  constructor(private readonly apiKeys: readonly object[] = []) {}

  request(api: Api, version: number, body: never, readTimeoutMs: number): Promise<unknown> {
    if (api.key === ApiVersions.key && !("isProbe" in body)) {
      this.negotiations++;
      this.negotiationTimeoutMs = readTimeoutMs;
      return Promise.resolve({ apiKeys: this.apiKeys });
    }
    encodeFrame(api, version, { correlationId: 0, clientId: null }, body, new Writer());
    this.requests.push([api.name, version]);
    this.readTimeoutMs.push(readTimeoutMs);
    const response = Promise.withResolvers<never>();
    this.responses.push(response);
    return response.promise;
  }

  respond(): void {
    this.responses.shift()!.resolve({} as never);
  }

  close(reason = new Error("it was closed")): void {
    this.isClosed = true;
    for (const { reject } of this.responses) reject(reason);
  }
}

function testPeers() {
  const clock = new ManualClock();
  const opened: TestConnection[] = [];
  const state = { isReachable: true, attempts: 0, apiKeys: [] as object[] };
  const peers = new PeerConnections({
    clock,
    readTimeoutMs: () => 1000,
    connect() {
      state.attempts++;
      if (!state.isReachable) return Promise.reject(new Error("connection refused"));
      const connection = new TestConnection(state.apiKeys);
      opened.push(connection);
      return Promise.resolve(connection as unknown as PeerConnection);
    },
  });
  return { clock, opened, state, peers };
}

/** Yields to the event loop so that pending callbacks run. */
const nextTick = () => new Promise<void>((resolve) => setTimeout(resolve, 0));

Deno.test("PeerConnections: a long-polling fetch does not block other requests", async () => {
  const { opened, peers } = testPeers();
  const fetching = peers.request(2, Fetch, {});
  const votes = [peers.request(2, Vote, {}), peers.request(2, Vote, {})];
  await nextTick();
  assertEquals(opened.map(({ requests }) => requests), [[["Fetch", 18]], [["Vote", 2], [
    "Vote",
    2,
  ]]]);
  for (const connection of [opened[1], opened[1], opened[0]]) connection.respond();
  await Promise.all([fetching, ...votes]);
  peers.close();
  assertEquals(opened.map(({ isClosed }) => isClosed), [true, true]);
});

Deno.test("PeerConnections: a broken connection fails pending requests immediately", async () => {
  const { opened, peers } = testPeers();
  const response = peers.request(2, Vote, {});
  await nextTick();
  opened[0].close();
  await assertRejects(
    () => response,
    PeerUnreachableError,
    "node 2 cannot be reached: it was closed",
  );
  const retry = peers.request(2, Vote, {});
  await nextTick();
  opened[1].respond();
  await retry;
  peers.close();
});

Deno.test("PeerConnections: disconnecting a node fails its pending requests, and later requests reconnect", async () => {
  const { opened, peers } = testPeers();
  const requests = [peers.request(2, Fetch, {}), peers.request(2, Vote, {})];
  const other = peers.request(3, Vote, {});
  await nextTick();
  peers.disconnect((id) => id === 2);
  for (const each of requests) await assertRejects(() => each, PeerUnreachableError);
  const retry = peers.request(2, Vote, {});
  await nextTick();
  assertEquals(opened.length, 4);
  for (const connection of opened.slice(2)) connection.respond();
  await Promise.all([retry, other]);
  peers.close();
});

Deno.test("PeerConnections: backs off after a failed connection attempt", async () => {
  const { clock, opened, state, peers } = testPeers();
  state.isReachable = false;
  const assertUnreachable = () =>
    assertRejects(() => peers.request(3, Vote, {}), PeerUnreachableError, "connection refused");
  await assertUnreachable();
  await assertUnreachable();
  assertEquals(state.attempts, 1);
  clock.advance(50);
  state.isReachable = true;
  const response = peers.request(3, Vote, {});
  await nextTick();
  opened[0].respond();
  await response;
  assertEquals(state.attempts, 2);
  peers.close();
  await assertRejects(() => peers.request(3, Vote, {}), PeerUnreachableError, "is shutting down");
});

Deno.test("PeerConnections: a read timeout replaces the connection and doubles the timeout", async () => {
  const { opened, peers } = testPeers();
  const startFetch = async () => {
    const response = peers.request(2, Fetch, {});
    await nextTick();
    return { response, readTimeoutMs: opened.at(-1)!.readTimeoutMs.at(-1) };
  };
  for (const readTimeoutMs of [1000, 2000, 4000]) {
    const fetch = await startFetch();
    assertEquals(fetch.readTimeoutMs, readTimeoutMs);
    opened.at(-1)!.close(new ReadTimeoutError("no data received"));
    await assertRejects(() => fetch.response, PeerUnreachableError, "no data received");
  }
  const successful = await startFetch();
  assertEquals(successful.readTimeoutMs, 8000);
  opened.at(-1)!.respond();
  await successful.response;
  const next = await startFetch();
  assertEquals([opened.length, next.readTimeoutMs], [4, 1000]);
  opened.at(-1)!.respond();
  await next.response;
  peers.close();
});

Deno.test("PeerConnections: a grace period extends the read timeout, but does not double with it", async () => {
  const { opened, peers } = testPeers();
  for (const readTimeoutMs of [6000, 7000]) {
    const response = peers.request(2, Fetch, {}, true, 5000);
    await nextTick();
    assertEquals(opened.at(-1)!.readTimeoutMs, [readTimeoutMs]);
    opened.at(-1)!.close(new ReadTimeoutError("no data received"));
    await assertRejects(() => response, PeerUnreachableError);
  }
  peers.close();
});

Deno.test("PeerConnections: a request that is unsafe to retry has no read timeout", async () => {
  const { opened, peers } = testPeers();
  const response = peers.request(2, Envelope, {});
  await nextTick();
  assertEquals(opened[0].readTimeoutMs, [Infinity]);
  opened[0].respond();
  await response;
  peers.close();
});

Deno.test("PeerConnections: a concurrent request without a read timeout does not disable the next one's timeout", async () => {
  const { opened, peers } = testPeers();
  const requests = [peers.request(2, AlterPartition, {}), peers.request(2, Vote, {})];
  await nextTick();
  opened[0].close(new ReadTimeoutError("no data received"));
  for (const each of requests) {
    await assertRejects(() => each, PeerUnreachableError, "no data received");
  }
  const retry = peers.request(2, AlterPartition, {});
  await nextTick();
  assertEquals(opened[1].readTimeoutMs, [2000]);
  opened[1].respond();
  await retry;
  peers.close();
});

Deno.test("PeerConnections: disconnecting a node fails a request that is still connecting, and closes the late connection", async () => {
  const connecting = Promise.withResolvers<PeerConnection>();
  const peers = new PeerConnections({
    clock: new ManualClock(),
    connect: () => connecting.promise,
  });
  const request = peers.request(2, Vote, {});
  peers.disconnect((nodeId) => nodeId === 2);
  await assertRejects(() => request, PeerUnreachableError);
  const connection = new TestConnection();
  connecting.resolve(connection as unknown as PeerConnection);
  await nextTick();
  assertEquals([connection.isClosed, connection.requests], [true, []]);
});

Deno.test("PeerConnections: ApiVersions uses a version that nodes of earlier releases accept", async () => {
  const { opened, peers } = testPeers();
  const response = peers.request(2, ApiVersions, { isProbe: true } as never);
  await nextTick();
  assertEquals(opened[0].requests, [["ApiVersions", 4]]);
  opened[0].respond();
  await response;
  peers.close();
});

Deno.test("PeerConnections: requests use the latest common version, negotiated once per connection", async () => {
  const { opened, state, peers } = testPeers();
  for (const [maxVersion, version] of [[1, 1], [99, 2]]) {
    state.apiKeys = [{ apiKey: Vote.key, maxVersion }];
    const votes = [peers.request(2, Vote, {}), peers.request(2, Vote, {})];
    await nextTick();
    const connection = opened.at(-1)!;
    assertEquals(connection.requests, [["Vote", version], ["Vote", version]]);
    assertEquals(connection.negotiations, 1);
    connection.close();
    for (const each of votes) await assertRejects(() => each, PeerUnreachableError);
  }
});

Deno.test("PeerConnections: a field that the other node lacks fails with UNSUPPORTED_VERSION", async () => {
  const { opened, state, peers } = testPeers();
  state.apiKeys = [{ apiKey: Vote.key, maxVersion: 1 }];
  const topics = [{ partitions: [{ preVote: true }] }];
  await assertRejects(() => peers.request(2, Vote, { topics }), KafkaError, "preVote");
  assertEquals([opened[0].requests, opened[0].isClosed], [[], false]);
});

Deno.test("PeerConnections: the negotiation has a read timeout, even if its request has none", async () => {
  const { opened, peers } = testPeers();
  const response = peers.request(2, Envelope, {});
  await nextTick();
  assertEquals([opened[0].negotiationTimeoutMs, opened[0].readTimeoutMs], [1000, [Infinity]]);
  opened[0].respond();
  await response;
  peers.close();
});
