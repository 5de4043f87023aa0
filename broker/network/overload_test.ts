import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { userNamed } from "../../security/principal.ts";
import { type Peer, request, Served } from "../testing/test_server.ts";
import type { ConnectionSecurity } from "./server.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

const MIB = 1024 * 1024;

/** The correlation ID that authenticates a connection. */
const PASSWORD = 77;

const SECURITY: ConnectionSecurity = {
  transportOf: () => null,
  gateOf: (_, process) => (frame, start, end, client) => {
    const id = new DataView(frame.buffer, frame.byteOffset).getInt32(start + 4);
    if (id === PASSWORD) client.identify(userNamed("alice"));
    return process(frame, start, end, client);
  },
};

const SASL = {
  "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
  "inter.broker.listener.name": "SASL_PLAINTEXT",
};

/** The first `sent` bytes of a frame that announces `announced` bytes. */
function frameStart(announced: number, sent = 4 + announced): Uint8Array {
  const bytes = new Uint8Array(Math.max(sent, 6));
  new DataView(bytes.buffer).setInt32(0, announced);
  bytes[5] = 12;
  return bytes.subarray(0, sent);
}

const nextTurn = () => new Promise((resolve) => setTimeout(resolve));

/** A server on a manual clock, and its clients. */
class Scene implements AsyncDisposable {
  readonly clock = new ManualClock();
  readonly served: Served;
  private readonly peers: Peer[] = [];

  constructor(hasSasl: boolean, configs: Record<string, string> = {}, descriptors = 2000) {
    const security = hasSasl ? SECURITY : undefined;
    const all = { ...hasSasl ? SASL : {}, ...configs };
    this.served = new Served({ clock: this.clock, configs: all, security, descriptors }).start();
  }

  async connect(bytes: Uint8Array = new Uint8Array()): Promise<Peer> {
    const peer = await this.served.connect();
    this.peers.push(peer);
    // The server may stop reading, or close the connection.
    peer.send(bytes).catch(() => {});
    return peer;
  }

  async authenticated(): Promise<Peer> {
    const peer = await this.connect();
    assertEquals(await peer.ask(PASSWORD), PASSWORD);
    return peer;
  }

  /** Lets the server read what it has been sent, without advancing the clock. */
  async settle(): Promise<void> {
    for (let i = 0; i < 20; i++) await nextTurn();
  }

  /** Resolves with the response to a 200 KB request, or undefined if it takes more than `waitMs` on the clock. */
  async produce(peer: Peer, waitMs = 0): Promise<number | null | undefined> {
    let response: number | null | undefined;
    peer.send(frameStart(200_000)).then(() => peer.answer()).then((id) => response = id, () => {});
    for (let i = 0; i < 100 && response === undefined; i++) await nextTurn();
    this.clock.advance(waitMs);
    for (let i = 0; i < 500 && response === undefined; i++) await nextTurn();
    return response;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const peer of this.peers) peer[Symbol.dispose]();
    await this.served[Symbol.asyncDispose]();
  }
}

for (const hasSasl of [true, false]) {
  const listener = hasSasl ? "SASL" : "PLAINTEXT";
  Deno.test(`overload: frames that are only announced reserve no memory on a ${listener} listener`, async () => {
    await using scene = new Scene(hasSasl);
    const producer = await scene.authenticated();
    for (let i = 0; i < 300; i++) {
      await scene.connect(frameStart([40_000, 500_000, 90_000_000][i % 3], i % 2 ? 4 : 600));
    }
    await scene.settle();
    assert(scene.served.server.bufferBytes.requests < MIB);
    assertEquals(await scene.produce(producer), 0);
  });
}

Deno.test("overload: a new request overtakes a queue of requests that stall halfway", async () => {
  await using scene = new Scene(false);
  for (let i = 0; i < 80; i++) await scene.connect(frameStart(500_000, 300_000));
  await scene.settle();
  assertEquals(await scene.produce(await scene.connect(), 100), 0);
});

Deno.test("overload: a waiting request is not buried by newer stalled requests of another user", async () => {
  await using scene = new Scene(false);
  const producer = await scene.authenticated();
  scene.served.server.clients[0].identify(userNamed("alice"));
  const stall = async (count: number) => {
    for (let i = 0; i < count; i++) await scene.connect(frameStart(500_000, 300_000));
    await scene.settle();
  };
  await stall(40);
  let response: number | null | undefined;
  producer.send(frameStart(200_000)).then(() => producer.answer()).then((id) => response = id);
  await scene.settle();
  await stall(10);
  scene.clock.advance(100);
  for (let i = 0; i < 500 && response === undefined; i++) await nextTurn();
  assertEquals(response, 0);
});

Deno.test("overload: the largest unauthenticated senders are closed when their budget is used up", async () => {
  await using scene = new Scene(true);
  const producer = await scene.authenticated();
  const small = await scene.connect(frameStart(2_000, 1_000));
  for (let i = 0; i < 100; i++) await scene.connect(frameStart(500_000, 400_000));
  await scene.settle();
  assertEquals(scene.served.server.bufferBytes.requests, 0);
  assertEquals(await scene.produce(producer), 0);
  await waitUntil(() => scene.served.server.connectionCount <= 70);
  await small.send(new Uint8Array(1_004));
  assertEquals(await small.answer(), 0);
  assertEquals(await small.ask(PASSWORD), PASSWORD);
});

Deno.test("overload: a connection must authenticate within 30 seconds, even if it is active", async () => {
  await using scene = new Scene(true);
  const [producer, active] = [await scene.authenticated(), await scene.connect()];
  for (let i = 0; i < 3; i++) {
    assertEquals(await active.ask(i), i);
    scene.clock.advance(10_000);
  }
  scene.clock.advance(1_000);
  assertEquals(await active.ask(3).catch(() => null), null);
  assertEquals(await producer.ask(4), 4);
});

Deno.test("overload: a connection may send only a few requests before it authenticates", async () => {
  await using scene = new Scene(true);
  const peer = await scene.connect();
  let answered = 0;
  while (answered < 100 && await peer.ask(1) === 1) answered++;
  assertEquals(answered, 32);
});

for (
  const [limit, configs, descriptors] of [
    ["their share of descriptors", {}, 20],
    ["max.connections", { "max.connections": "11" }, 2000],
  ] as const
) {
  Deno.test(`overload: the oldest unauthenticated connection is evicted at ${limit}`, async () => {
    await using scene = new Scene(true, configs, descriptors);
    const producer = await scene.authenticated();
    const idle: Peer[] = [];
    for (let i = 0; i < 10; i++) idle.push(await scene.connect());
    await scene.served.reaches(11);
    scene.clock.advance(2_000);
    await scene.authenticated();
    await scene.settle();
    assertEquals(scene.served.server.connectionCount, 11);
    assertEquals(await idle[0].answer(), null);
    assertEquals([await idle[1].ask(1), await producer.ask(2)], [1, 2]);
  });
}

Deno.test("overload: a reconnect storm waits in the backlog, and no client is evicted", async () => {
  await using scene = new Scene(true, {}, 200);
  const peers: Peer[] = [];
  for (let i = 0; i < 190; i++) peers.push(await scene.connect());
  // One client authenticates every 100 ms, so the oldest waits much longer than the grace period.
  for (const peer of peers) {
    await peer.send(request(PASSWORD));
    assertEquals(await peer.answer(), PASSWORD);
    scene.clock.advance(100);
  }
});
