import type { Caller } from "../../host.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ProxyNode } from "../testing/proxy_node.ts";
import { ConsumerInstance } from "./consumer_instance.ts";
import { settingsFrom } from "./consumer_settings.ts";

const ASKER: Caller = {
  principal: { type: "User", name: "ANONYMOUS" },
  role: "admin",
  host: "127.0.0.1",
  port: 1,
  clientId: "http",
};

/** A consumer of a topic with one record; `taken` is fulfilled once a request has that, and waits for more. */
async function start() {
  const proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const { status } = await proxy.ask("POST", "/topics/t", {
    type: "application/vnd.kafka.json.v2+json",
    body: { records: [{ value: 1 }] },
  });
  assertEquals(status, 200);
  // Without a least size, an answer waits for more until its time is over.
  const { settings } = settingsFrom({
    "auto.offset.reset": "earliest",
    "consumer.request.timeout.ms": 600_000,
  });
  const { surface } = proxy.node.broker;
  const instance = new ConsumerInstance({ surface, asker: ASKER, groupId: "g", settings });
  instance.member.subscribe(["t"]);
  const taken = Promise.withResolvers<void>();
  const read = () =>
    instance.read(({ record }) => {
      taken.resolve();
      return record.offset;
    }, { waitMs: undefined, bytesMax: undefined });
  return {
    instance,
    read,
    taken: taken.promise,
    async [Symbol.asyncDispose]() {
      await instance[Symbol.asyncDispose]();
      await proxy[Symbol.asyncDispose]();
    },
  };
}

Deno.test("what was read is given out, even if the consumer cannot go on reading", async () => {
  await using made = await start();
  const reading = made.read();
  await made.taken;
  await made.instance.unsubscribe();
  assertEquals(await reading, [0]);
});

Deno.test("whoever gives up waiting and asks again gets at once what had come by then", async () => {
  await using made = await start();
  const givenUp = made.read();
  await made.taken;
  assertEquals(await made.read(), [0]);
  assertEquals(await givenUp, []);
});
