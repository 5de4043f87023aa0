import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { request, TestServer } from "../testing/test_server.ts";

Deno.test("connection limits: at max.connections, a new client waits until another disconnects", async () => {
  await using served = new TestServer({ configs: { "max.connections": "2" } }).start();
  using second = await served.connect();
  using third = await served.connect();
  {
    using first = await served.connect();
    assertEquals(await Promise.all([second.request(1), third.request(2)]), [1, 2]);
    await first.send(request(3));
    assertEquals(await Promise.all([second.request(4), third.request(5)]), [4, 5]);
    assertEquals(served.server.connectionCount, 2);
    second.socket.closeWrite();
    assertEquals(await first.respond(), 3);
  }
  await served.untilConnections(1);
});

Deno.test("connection limits: at the descriptor limit, a new client waits and a warning is logged", async () => {
  await using served = new TestServer({ descriptors: 2 }).start();
  using first = await served.connect();
  using second = await served.connect();
  assertEquals([await first.request(1), await second.request(2)], [1, 2]);
  using third = await served.connect();
  await third.send(request(3));
  assertEquals([await first.request(4), await second.request(5)], [4, 5]);
  first.socket.closeWrite();
  assertEquals(await third.respond(), 3);
  const lines = served.logger.of("connection limit reached; new clients must wait");
  assertEquals(lines.length, 1, "the warning is rate-limited");
  assert(String(lines[0].fields.remedy).includes("ulimit -n"));
});

Deno.test("connection limits: dynamic config changes take effect immediately", async () => {
  await using served = new TestServer({ configs: { "max.connections": "1" } }).start();
  const { config } = served;
  using first = await served.connect();
  assertEquals(await first.request(1), 1);
  using second = await served.connect();
  await second.send(request(2));
  const many = { "max.connections": "9" };
  config.setDynamic(new Map(Object.entries(many)), new Map());
  assertEquals(await second.respond(), 2, "the waiting client gets the new slot");
  const isServed = async (limits: Record<string, string>) => {
    config.setDynamic(new Map(Object.entries({ ...many, ...limits })), new Map());
    using next = await served.connect();
    await next.send(request(3)).catch(() => {}); // The connection may already be closed.
    return await next.respond() === 3;
  };
  const perIp = "max.connections.per.ip";
  assertEquals(await isServed({ [perIp]: "2" }), false);
  assertEquals(await isServed({ [perIp]: "2", [`${perIp}.overrides`]: "127.0.0.1:9" }), true);
  assertEquals(await isServed({ [`${perIp}.overrides`]: "127.0.0.1:1" }), false);
});

Deno.test("connection limits: at max.connections.per.ip, a connection is rejected and the reason is logged", async () => {
  await using served = new TestServer({ configs: { "max.connections.per.ip": "1" } }).start();
  {
    using first = await served.connect();
    assertEquals(await first.request(1), 1);
    using second = await served.connect();
    assertEquals(await second.respond(), null);
    const [{ fields }] = served.logger.of("connection rejected");
    assertEquals(fields.client, "127.0.0.1");
    assert(String(fields.reason).includes("max.connections.per.ip"));
  }
  await served.untilConnections(0);
  using next = await served.connect();
  assertEquals(await next.request(2), 2, "the slot is free again");
});

Deno.test("connection limits: max.connections.per.ip.overrides applies to the listed addresses", async () => {
  await using served = new TestServer({
    configs: {
      "max.connections.per.ip": "0",
      "max.connections.per.ip.overrides": "10.0.0.1:5,127.0.0.1:2",
    },
  }).start();
  using first = await served.connect();
  using second = await served.connect();
  assertEquals([await first.request(1), await second.request(2)], [1, 2]);
  using third = await served.connect();
  assertEquals(await third.respond(), null);
});
