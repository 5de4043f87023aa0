import { assert, assertEquals, assertRejects } from "../lib/testing/assert.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { waitUntil } from "../lib/testing/wait.ts";
import { Heartbeat } from "../protocol/messages/12_heartbeat.ts";
import { SaslHandshake } from "../protocol/messages/17_sasl_handshake.ts";
import { ClientConnection, ConnectionError } from "./connection.ts";
import type { Authenticate } from "./sasl_session.ts";
import { FakeBroker } from "./testing/fake_broker.ts";

const SESSION_MS = 10_000;

const handshake: Authenticate = async (transport) => {
  await transport.request(SaslHandshake, 1, { mechanism: "PLAIN" });
  return SESSION_MS;
};

async function start(authenticate = handshake) {
  const clock = new ManualClock();
  const longPoll = Promise.withResolvers<object>();
  const broker = FakeBroker.listen()
    .on(SaslHandshake, () => ({}))
    .on(Heartbeat, ({ groupId }) => groupId === "poll" ? longPoll.promise : {});
  const connection = await ClientConnection.connect({
    host: "127.0.0.1",
    port: broker.port,
    clock,
    connect: async (options) =>
      Object.assign(await Deno.connect(options), { sessionMs: SESSION_MS, authenticate }),
  });
  return {
    clock,
    connection,
    longPoll,
    send: (groupId: string) => connection.request(Heartbeat, 4, { groupId }),
    received: () => broker.received.map(({ api, body }) => body.groupId ?? api),
    async [Symbol.asyncDispose]() {
      connection.close();
      await broker[Symbol.asyncDispose]();
    },
  };
}

Deno.test("SASL session: an idle connection re-authenticates once before its next requests", async () => {
  await using test = await start();
  await test.send("a");
  test.clock.advance(5 * SESSION_MS);
  await Promise.all([test.send("b"), test.send("c")]);
  test.clock.advance(0.8 * SESSION_MS);
  await test.send("d");
  assertEquals(test.received(), ["a", "SaslHandshake", "b", "c", "SaslHandshake", "d"]);
});

Deno.test("SASL session: a request behind a long poll is sent in the next session", async () => {
  await using test = await start();
  const responses = Promise.all([test.send("poll"), test.send("a")]);
  await waitUntil(() => test.received().length > 0);
  test.clock.advance(2 * SESSION_MS);
  test.longPoll.resolve({});
  await responses;
  assertEquals(test.received(), ["poll", "SaslHandshake", "a"]);
});

Deno.test("SASL session: a failed re-authentication closes the connection with the reason", async () => {
  await using test = await start(() => Promise.reject(new Error("no token")));
  test.clock.advance(SESSION_MS);
  await assertRejects(() => test.send("a"), ConnectionError, "re-authentication failed: no token");
  assert(test.connection.isClosed);
});

Deno.test("SASL session: the request timeout limits a re-authentication that hangs", async () => {
  await using test = await start(() => new Promise(() => {}));
  test.clock.advance(SESSION_MS);
  const failed = assertRejects(() => test.send("a"), ConnectionError, "timed out");
  test.clock.advance(30_000);
  await failed;
});
