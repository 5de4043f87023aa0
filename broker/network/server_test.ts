import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { listenerSpecs } from "./listeners.ts";
import { ListenError, Server } from "./server.ts";
import {
  AwaitedClock,
  heartbeat,
  newRates,
  Peer,
  request,
  Served,
} from "../testing/test_server.ts";
import { Deadline } from "../../lib/testing/wait.ts";

Deno.test("server: requests of several connections are answered, each on its own", async () => {
  await using served = new Served().start();
  using first = await served.connect();
  using second = await served.connect();
  assertEquals(await Promise.all([first.ask(1), second.ask(2), first.ask(3)]), [1, 2, 3]);
  assertEquals(served.server.connectionCount, 2);
});

Deno.test("server: a malformed request closes its own connection only", async () => {
  await using served = new Served().start();
  using good = await served.connect();
  using bad = await served.connect();
  assertEquals(await good.ask(1), 1);
  await bad.send(Uint8Array.of(0x7f, 0xff, 0xff, 0xff));
  assertEquals(await bad.answer(), null);
  assertEquals(await good.ask(2), 2);
  assertEquals(served.logger.closeReasons.length, 1);
  const [{ fields }] = served.logger.of("connection closed");
  assertEquals(fields.client, `127.0.0.1:${(bad.socket.localAddr as Deno.NetAddr).port}`);
});

Deno.test("server: a port that is in use is named, and the ports bound before are given up", () => {
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = taken.addr;
  const configs = {
    "listeners": `PLAINTEXT://127.0.0.1:0,OTHER://127.0.0.1:${port}`,
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT",
  };
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
  const server = new Server({
    config,
    clock: new ManualClock(),
    logger: new LogRecorder(),
    rates: newRates(),
    descriptors: 1000,
    mayPipeline: () => true,
    process: () => null,
  });
  const error = assertThrows(() => server.bind(listenerSpecs(config)), ListenError);
  assert(error.message.includes(`port ${port} is in use`), error.message);
  assert(error.message.includes("OTHER://127.0.0.1"), error.message);
  server.stopListening(); // Nothing is left to be closed, and that is no error.
});

Deno.test("server: an address that is not this machine's is named", () => {
  const configs = { listeners: "PLAINTEXT://203.0.113.1:0" };
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
  const server = new Server({
    config,
    clock: new ManualClock(),
    logger: new LogRecorder(),
    rates: newRates(),
    descriptors: 1000,
    mayPipeline: () => true,
    process: () => null,
  });
  const error = assertThrows(() => server.bind(listenerSpecs(config)), ListenError);
  assert(error.message.includes("PLAINTEXT://203.0.113.1:0"), error.message);
});

Deno.test("server: nothing is accepted before start, and a role may be started alone", async () => {
  const seen: string[] = [];
  await using served = new Served({
    configs: {
      "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
      "controller.listener.names": "CONTROLLER",
    },
    answer: (id, client) => {
      seen.push(`${client.listener} ${client.role} ${client.host}`);
      return heartbeat(id);
    },
  });
  using early = await Peer.connect(served.ports[0]);
  await early.send(request(1));
  served.server.start("controller");
  using controller = await Peer.connect(served.ports[1]);
  assertEquals(await controller.ask(2), 2);
  assertEquals(seen, ["CONTROLLER controller 127.0.0.1"]);
  served.server.start("broker");
  assertEquals(await early.answer(), 1);
  assertEquals(seen[1], "PLAINTEXT broker 127.0.0.1");
});

Deno.test("server: a connection that is idle for connections.max.idle.ms is closed", async () => {
  const clock = new ManualClock();
  const configs = { "connections.max.idle.ms": "60000" };
  await using served = new Served({ configs, clock }).start();
  using idle = await served.connect();
  using active = await served.connect();
  assertEquals([await idle.ask(1), await active.ask(2)], [1, 2]);
  clock.advance(55_000);
  assertEquals(await active.ask(3), 3);
  assertEquals(served.server.connectionCount, 2);
  clock.advance(10_000);
  assertEquals(await idle.answer(), null);
  assertEquals(await active.ask(4), 4);
  const [reason] = served.logger.closeReasons;
  assert(String(reason).includes("connections.max.idle.ms"), String(reason));
});

/** The beginning of a request of so many bytes. */
function beginningOf(announced: number, bytes: number): Uint8Array {
  const beginning = new Uint8Array(bytes);
  new DataView(beginning.buffer).setInt32(0, announced);
  beginning[5] = 12;
  return beginning;
}

Deno.test("server: a request that stops half-way gives way to another that waits for its memory", async () => {
  const clock = new ManualClock();
  const configs = {
    "queued.max.request.bytes": "10000000",
    "connections.max.idle.ms": "600000",
  };
  await using served = new Served({ configs, clock }).start();
  using stalled = await served.connect();
  await stalled.send(beginningOf(5_000_000, 300_000));
  using waiting = await served.connect();
  const sending = waiting.send(beginningOf(4_000_000, 4 + 4_000_000));
  using small = await served.connect();
  assertEquals(await small.ask(3), 3, "small requests have memory of their own");
  const deadline = new Deadline("a log line");
  while (served.logger.lines.length === 0) {
    deadline.check();
    clock.advance(5_000);
    await new Promise((resolve) => setTimeout(resolve));
  }
  const reason = "a request comes too slowly, and others wait for its memory";
  assertEquals(served.logger.closeReasons, [reason]);
  assertEquals(await stalled.answer(), null);
  await sending;
  assertEquals(await waiting.answer(), 0);
});

Deno.test("server: draining lets every connection have the answers that are owed", async () => {
  const pending = Promise.withResolvers<void>();
  const begun = Promise.withResolvers<void>();
  await using served = new Served({
    answer: async (id) => {
      begun.resolve();
      await pending.promise;
      return heartbeat(id);
    },
  }).start();
  using idle = await served.connect();
  using busy = await served.connect();
  await busy.send(request(7));
  await begun.promise;
  await served.reaches(2);
  served.server.stopListening();
  const drained = served.server.drain("broker");
  assertEquals(await idle.answer(), null);
  pending.resolve();
  assertEquals(await busy.answer(), 7);
  assertEquals(await busy.answer(), null);
  await drained;
  assertEquals(served.server.connectionCount, 0);
});

Deno.test("server: an answer that does not come holds draining up for ten seconds at most", async () => {
  const clock = new ManualClock();
  const begun = Promise.withResolvers<void>();
  await using served = new Served({
    clock,
    answer: () => {
      begun.resolve();
      return new Promise(() => {});
    },
  }).start();
  using busy = await served.connect();
  await busy.send(request(7));
  await begun.promise;
  served.server.stopListening();
  const drained = served.server.drain("broker");
  clock.advance(10_000);
  await drained;
  assertEquals(await busy.answer(), null);
});

Deno.test("server: after it stopped listening nobody can connect", async () => {
  await using served = new Served().start();
  served.server.stopListening();
  const refused = await served.connect().then(() => false, () => true);
  assert(refused);
});

/** Longer than what is awaited otherwise, so that it is told from it. */
const HELD_MS = 1000;

Deno.test("server: a listener takes a connection that comes too fast later, and then serves it", async () => {
  const clock = new AwaitedClock();
  await using served = new Served({ clock });
  served.rates.limitListener("PLAINTEXT", 1, clock.monotonic());
  served.start();
  await clock.awaited(HELD_MS, 1); // The look for idle connections takes its time as well.
  using first = await served.connect();
  assertEquals(await first.ask(1), 1);
  using second = await served.connect();
  using third = await served.connect();
  await clock.awaited(HELD_MS, 2);
  assertEquals(served.server.connectionCount, 1);
  const answer = second.ask(2);
  clock.advance(HELD_MS);
  assertEquals(await answer, 2);
  await clock.awaited(HELD_MS, 4);
  assertEquals(served.server.connectionCount, 2, "the third waits in its turn");
  const last = third.ask(3);
  clock.advance(HELD_MS);
  assertEquals(await last, 3);
});

Deno.test("server: a connection of an address that makes them too fast is closed, but not at once", async () => {
  const clock = new AwaitedClock();
  await using served = new Served({ clock }).start();
  await clock.awaited(HELD_MS, 1);
  served.rates.limitAddresses(new Map([["127.0.0.1", 1]]), Infinity);
  using first = await served.connect();
  assertEquals(await first.ask(1), 1);
  using second = await served.connect();
  await clock.awaited(HELD_MS, 2);
  let closed = false;
  const end = second.answer().then((answer) => {
    closed = true;
    return answer;
  });
  assertEquals(await first.ask(2), 2);
  assert(!closed);
  clock.advance(HELD_MS);
  assertEquals(await end, null);
  assertEquals(served.server.connectionCount, 1);
});

Deno.test("server: what is held back ends with the listeners", async () => {
  const clock = new AwaitedClock();
  const served = new Served({ clock }).start();
  await clock.awaited(HELD_MS, 1);
  served.rates.limitAddresses(new Map([["127.0.0.1", 1]]), Infinity);
  using first = await served.connect();
  assertEquals(await first.ask(1), 1);
  using refused = await served.connect();
  await clock.awaited(HELD_MS, 2);
  served.rates.limitAddresses(new Map(), Infinity);
  served.rates.limitListener("PLAINTEXT", 1, clock.monotonic());
  using held = await served.connect();
  using behind = await served.connect();
  await clock.awaited(HELD_MS, 3);
  await served[Symbol.asyncDispose]();
  for (const each of [refused, held, behind]) assertEquals(await each.answer(), null);
});
