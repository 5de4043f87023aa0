import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import type { Listen } from "../../lib/net/sockets.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { resetConnections } from "../../lib/testing/reset_connections.ts";
import { listenerSpecs } from "./listeners.ts";
import { ListenError, Server } from "./server.ts";
import {
  createRates,
  heartbeat,
  Peer,
  RecordingClock,
  request,
  TestServer,
} from "../testing/test_server.ts";
import { LoopDeadline, waitUntil } from "../../lib/testing/wait.ts";

const ACCEPT_FAILED = "failed to accept connection";

function unboundServer(config: BrokerConfig, listen?: Listen): Server {
  return new Server({
    config,
    clock: new ManualClock(),
    logger: new LogRecorder(),
    rates: createRates(),
    descriptors: 1000,
    mayPipeline: () => true,
    process: () => null,
    listen,
  });
}

Deno.test("server: each connection receives its own responses", async () => {
  await using served = new TestServer().start();
  using first = await served.connect();
  using second = await served.connect();
  assertEquals(await Promise.all([first.request(1), second.request(2), first.request(3)]), [
    1,
    2,
    3,
  ]);
  assertEquals(served.server.connectionCount, 2);
});

Deno.test("server: a malformed request closes only its connection", async () => {
  await using served = new TestServer().start();
  using good = await served.connect();
  using bad = await served.connect();
  assertEquals(await good.request(1), 1);
  await bad.send(Uint8Array.of(0x7f, 0xff, 0xff, 0xff));
  assertEquals(await bad.respond(), null);
  assertEquals(await good.request(2), 2);
  assertEquals(served.logger.closeReasons.length, 1);
  const [{ fields }] = served.logger.of("connection closed");
  assertEquals(fields.client, `127.0.0.1:${(bad.socket.localAddr as Deno.NetAddr).port}`);
});

Deno.test("server: connections that were reset before they were accepted cause no backoff or warning", async () => {
  await using served = new TestServer({ clock: new ManualClock() });
  await resetConnections(served.ports[0], 20);
  using client = await served.start().connect();
  await waitUntil(() =>
    served.server.connectionCount > 0 || served.logger.of(ACCEPT_FAILED).length > 0
  );
  assertEquals(served.logger.of(ACCEPT_FAILED), []);
  assertEquals(await client.request(1), 1);
});

Deno.test("server: bind() reports a port that is in use and releases the ports already bound", () => {
  using occupied = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = occupied.addr;
  const configs = {
    "listeners": `PLAINTEXT://127.0.0.1:0,OTHER://127.0.0.1:${port}`,
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT",
  };
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
  const server = unboundServer(config);
  const error = assertThrows(() => server.bind(listenerSpecs(config)), ListenError);
  assert(error.message.includes(`port ${port} is in use`), error.message);
  assert(error.message.includes("OTHER://127.0.0.1"), error.message);
  server.stopListening(); // This must not throw, although no listener is open.
});

Deno.test("server: bind() reports an address that is not local", () => {
  const configs = { listeners: "PLAINTEXT://203.0.113.1:0" };
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
  const server = unboundServer(config);
  const error = assertThrows(() => server.bind(listenerSpecs(config)), ListenError);
  assert(error.message.includes("PLAINTEXT://203.0.113.1:0"), error.message);
});

Deno.test("server: accepts nothing before start(), which can start a single role", async () => {
  const seen: string[] = [];
  await using served = new TestServer({
    configs: {
      "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
      "controller.listener.names": "CONTROLLER",
    },
    respond: (id, client) => {
      seen.push(`${client.listener} ${client.role} ${client.host}`);
      return heartbeat(id);
    },
  });
  using early = await Peer.connect(served.ports[0]);
  await early.send(request(1));
  served.server.start("controller");
  using controller = await Peer.connect(served.ports[1]);
  assertEquals(await controller.request(2), 2);
  assertEquals(seen, ["CONTROLLER controller 127.0.0.1"]);
  served.server.start("broker");
  assertEquals(await early.respond(), 1);
  assertEquals(seen[1], "PLAINTEXT broker 127.0.0.1");
});

Deno.test("server: a connection that is idle for connections.max.idle.ms is closed", async () => {
  const clock = new ManualClock();
  const configs = { "connections.max.idle.ms": "60000" };
  await using served = new TestServer({ configs, clock }).start();
  using idle = await served.connect();
  using active = await served.connect();
  assertEquals([await idle.request(1), await active.request(2)], [1, 2]);
  clock.advance(55_000);
  assertEquals(await active.request(3), 3);
  assertEquals(served.server.connectionCount, 2);
  clock.advance(10_000);
  assertEquals(await idle.respond(), null);
  assertEquals(await active.request(4), 4);
  const [reason] = served.logger.closeReasons;
  assert(String(reason).includes("connections.max.idle.ms"), String(reason));
});

/** Returns the first `bytes` of a request whose size prefix is `announced`. */
function partialRequest(announced: number, bytes: number): Uint8Array {
  const partial = new Uint8Array(bytes);
  new DataView(partial.buffer).setInt32(0, announced);
  partial[5] = 12;
  return partial;
}

Deno.test("server: closes a stalled request if another is waiting for its memory", async () => {
  const clock = new ManualClock();
  const configs = {
    "queued.max.request.bytes": "10000000",
    "connections.max.idle.ms": "600000",
  };
  await using served = new TestServer({ configs, clock }).start();
  using stalled = await served.connect();
  await stalled.send(partialRequest(5_000_000, 300_000));
  using waiting = await served.connect();
  const sending = waiting.send(partialRequest(4_000_000, 4 + 4_000_000));
  using small = await served.connect();
  assertEquals(await small.request(3), 3, "small requests have a separate budget");
  const deadline = new LoopDeadline("a log line");
  while (served.logger.lines.length === 0) {
    deadline.check();
    clock.advance(5_000);
    await new Promise((resolve) => setTimeout(resolve));
  }
  const reason = "a slow request holds memory that other connections are waiting for";
  assertEquals(served.logger.closeReasons, [reason]);
  assertEquals(await stalled.respond(), null);
  await sending;
  assertEquals(await waiting.respond(), 0);
});

Deno.test("server: draining sends in-flight responses before closing", async () => {
  const pending = Promise.withResolvers<void>();
  const started = Promise.withResolvers<void>();
  await using served = new TestServer({
    respond: async (id) => {
      started.resolve();
      await pending.promise;
      return heartbeat(id);
    },
  }).start();
  using idle = await served.connect();
  using busy = await served.connect();
  await busy.send(request(7));
  await started.promise;
  await served.untilConnections(2);
  served.server.stopListening();
  const drained = served.server.drain("broker");
  assertEquals(await idle.respond(), null);
  pending.resolve();
  assertEquals(await busy.respond(), 7);
  assertEquals(await busy.respond(), null);
  await drained;
  assertEquals(served.server.connectionCount, 0);
});

Deno.test("server: draining waits at most 10 seconds for a response", async () => {
  const clock = new ManualClock();
  const started = Promise.withResolvers<void>();
  await using served = new TestServer({
    clock,
    respond: () => {
      started.resolve();
      return new Promise(() => {});
    },
  }).start();
  using busy = await served.connect();
  await busy.send(request(7));
  await started.promise;
  served.server.stopListening();
  const drained = served.server.drain("broker");
  clock.advance(10_000);
  await drained;
  assertEquals(await busy.respond(), null);
});

Deno.test("server: connections are refused after stopListening()", async () => {
  await using served = new TestServer().start();
  served.server.stopListening();
  const refused = await served.connect().then(() => false, () => true);
  assert(refused);
});

/** Long enough to distinguish this delay from other timers. */
const DELAY_MS = 1000;

Deno.test("server: a connection that exceeds the listener's rate limit is delayed, then served", async () => {
  const clock = new RecordingClock();
  await using served = new TestServer({ clock });
  served.rates.limitListener("PLAINTEXT", 1, clock.monotonic());
  served.start();
  await clock.untilScheduled(DELAY_MS, 1); // The idle check schedules a timer of the same length.
  using first = await served.connect();
  assertEquals(await first.request(1), 1);
  using second = await served.connect();
  using third = await served.connect();
  await clock.untilScheduled(DELAY_MS, 2);
  assertEquals(served.server.connectionCount, 1);
  const response = second.request(2);
  clock.advance(DELAY_MS);
  assertEquals(await response, 2);
  await clock.untilScheduled(DELAY_MS, 4);
  assertEquals(served.server.connectionCount, 2, "the third connection is still delayed");
  const last = third.request(3);
  clock.advance(DELAY_MS);
  assertEquals(await last, 3);
});

Deno.test("server: a connection that exceeds the per-IP rate limit is closed after a delay", async () => {
  const clock = new RecordingClock();
  await using served = new TestServer({ clock }).start();
  await clock.untilScheduled(DELAY_MS, 1);
  served.rates.limitAddresses(new Map([["127.0.0.1", 1]]), Infinity);
  using first = await served.connect();
  assertEquals(await first.request(1), 1);
  using second = await served.connect();
  await clock.untilScheduled(DELAY_MS, 2);
  let closed = false;
  const end = second.respond().then((response) => {
    closed = true;
    return response;
  });
  assertEquals(await first.request(2), 2);
  assert(!closed);
  clock.advance(DELAY_MS);
  assertEquals(await end, null);
  assertEquals(served.server.connectionCount, 1);
});

Deno.test("server: delayed and throttled connections are closed with the listeners", async () => {
  const clock = new RecordingClock();
  const served = new TestServer({ clock }).start();
  await clock.untilScheduled(DELAY_MS, 1);
  served.rates.limitAddresses(new Map([["127.0.0.1", 1]]), Infinity);
  using first = await served.connect();
  assertEquals(await first.request(1), 1);
  using refused = await served.connect();
  await clock.untilScheduled(DELAY_MS, 2);
  served.rates.limitAddresses(new Map(), Infinity);
  served.rates.limitListener("PLAINTEXT", 1, clock.monotonic());
  using delayed = await served.connect();
  using queued = await served.connect();
  await clock.untilScheduled(DELAY_MS, 3);
  await served[Symbol.asyncDispose]();
  for (const each of [refused, delayed, queued]) assertEquals(await each.respond(), null);
});

for (const addresses of [["::1", "127.0.0.1"], ["127.0.0.1", "::1"], ["127.0.0.1"]]) {
  Deno.test(`server: a listener on localhost binds ${addresses.join(" and ")}`, () => {
    const config = new BrokerConfig(checkBrokerConfigs([["listeners", "PLAINTEXT://localhost:0"]]));
    const open = new Set<string>();
    const server = unboundServer(config, (options) => {
      const hostname = options.hostname === "localhost" ? addresses[0] : options.hostname;
      if (!addresses.includes(hostname)) throw new Deno.errors.AddrNotAvailable();
      const port = options.port || 4000 + open.size;
      open.add(`${hostname} ${port}`);
      return {
        addr: { transport: "tcp", hostname, port },
        accept: () => Promise.reject(new Error("the server was not started")),
        close: () => void open.delete(`${hostname} ${port}`),
      };
    });
    assertEquals(server.bind(listenerSpecs(config)).map(({ port }) => port), [4000]);
    assertEquals([...open], addresses.map((address) => `${address} 4000`));
    server.stopListening();
    assertEquals([...open], []);
  });
}

Deno.test("server: a TLS handshake on a plaintext listener is logged as such", async () => {
  await using test = new TestServer().start();
  using peer = await test.connect();
  // A TLS record starts with its type, which is 22 for a handshake, its version and its length.
  await peer.send(Uint8Array.of(22, 3, 1, 2, 0));
  assertEquals(await peer.respond(), null);
  assertEquals(test.logger.closeReasons, [
    "the client started a TLS handshake on a listener without TLS; check its security.protocol",
  ]);
});

Deno.test("server: a restricted listener rejects ordinary requests until it is started", async () => {
  await using test = new TestServer();
  test.server.startRestricted("PLAINTEXT", "takhin-tls");
  using early = await test.connect();
  assertEquals(await early.request(1), null);
  assertEquals(test.logger.closeReasons, ["the broker is still starting"]);
  test.start();
  using later = await test.connect();
  assertEquals(await later.request(2), 2);
});

Deno.test("server: the controller listener keeps serving and closing idle connections after the broker's has stopped", async () => {
  const clock = new ManualClock();
  const configs = {
    "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
    "controller.listener.names": "CONTROLLER",
    "connections.max.idle.ms": "5000",
  };
  await using test = new TestServer({ configs, clock }).start();
  using client = await test.connect();
  assertEquals(await client.request(1), 1);
  test.server.stopListening("broker");
  await test.server.drain("broker");
  assertEquals(await client.respond(), null);
  using controller = await Peer.connect(test.ports[1]);
  assertEquals(await controller.request(2), 2);
  await waitUntil(() => {
    clock.advance(1000);
    return test.server.connectionCount === 0;
  }, "the idle connection to be closed");
});

Deno.test("server: draining closes a connection whose request never completes", async () => {
  const clock = new ManualClock();
  const received = Promise.withResolvers<void>();
  const respond = () => {
    received.resolve();
    return new Promise<never>(() => {});
  };
  await using test = new TestServer({ clock, respond }).start();
  using peer = await test.connect();
  const response = peer.request(1);
  await received.promise;
  const drained = test.server.drain("broker");
  clock.advance(10_000);
  await drained;
  assertEquals(await response, null);
});
