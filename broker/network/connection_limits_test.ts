import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { request, Served } from "../testing/test_server.ts";

Deno.test("connection limits: beyond max.connections a client waits until another leaves", async () => {
  await using served = new Served({ configs: { "max.connections": "2" } }).start();
  using second = await served.connect();
  using third = await served.connect();
  {
    using first = await served.connect();
    assertEquals(await Promise.all([second.ask(1), third.ask(2)]), [1, 2]);
    await first.send(request(3));
    assertEquals(await Promise.all([second.ask(4), third.ask(5)]), [4, 5]);
    assertEquals(served.server.connectionCount, 2);
    second.socket.closeWrite();
    assertEquals(await first.answer(), 3);
  }
  await served.reaches(1);
});

Deno.test("connection limits: where descriptors are short a client waits until another leaves, and the log says why", async () => {
  await using served = new Served({ descriptors: 2 }).start();
  using first = await served.connect();
  using second = await served.connect();
  assertEquals([await first.ask(1), await second.ask(2)], [1, 2]);
  using third = await served.connect();
  await third.send(request(3));
  assertEquals([await first.ask(4), await second.ask(5)], [4, 5]);
  first.socket.closeWrite();
  assertEquals(await third.answer(), 3);
  const lines = served.logger.of("new clients wait until others leave");
  assertEquals(lines.length, 1, "it is not told each time");
  assert(String(lines[0].fields.remedy).includes("ulimit -n"));
});

Deno.test("connection limits: limits of connections that are altered at run time hold at once", async () => {
  await using served = new Served({ configs: { "max.connections": "1" } }).start();
  const { config } = served;
  using first = await served.connect();
  assertEquals(await first.ask(1), 1);
  using second = await served.connect();
  await second.send(request(2));
  const many = { "max.connections": "9" };
  config.setDynamic(new Map(Object.entries(many)), new Map());
  assertEquals(await second.answer(), 2, "it waited for room, which there is now");
  const isServed = async (limits: Record<string, string>) => {
    config.setDynamic(new Map(Object.entries({ ...many, ...limits })), new Map());
    using next = await served.connect();
    await next.send(request(3)).catch(() => {}); // It may be refused before.
    return await next.answer() === 3;
  };
  const perIp = "max.connections.per.ip";
  assertEquals(await isServed({ [perIp]: "2" }), false);
  assertEquals(await isServed({ [perIp]: "2", [`${perIp}.overrides`]: "127.0.0.1:9" }), true);
  assertEquals(await isServed({ [`${perIp}.overrides`]: "127.0.0.1:1" }), false);
});

Deno.test("connection limits: beyond max.connections.per.ip a connection is refused, with a reason", async () => {
  await using served = new Served({ configs: { "max.connections.per.ip": "1" } }).start();
  {
    using first = await served.connect();
    assertEquals(await first.ask(1), 1);
    using second = await served.connect();
    assertEquals(await second.answer(), null);
    const [{ fields }] = served.logger.of("connection refused");
    assertEquals(fields.client, "127.0.0.1");
    assert(String(fields.reason).includes("max.connections.per.ip"));
  }
  await served.reaches(0);
  using next = await served.connect();
  assertEquals(await next.ask(2), 2, "the place is free again");
});

Deno.test("connection limits: max.connections.per.ip.overrides counts for the addresses it names", async () => {
  await using served = new Served({
    configs: {
      "max.connections.per.ip": "0",
      "max.connections.per.ip.overrides": "10.0.0.1:5,127.0.0.1:2",
    },
  }).start();
  using first = await served.connect();
  using second = await served.connect();
  assertEquals([await first.ask(1), await second.ask(2)], [1, 2]);
  using third = await served.connect();
  assertEquals(await third.answer(), null);
});
