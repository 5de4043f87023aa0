import type { Caller } from "../../host.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ProxyNode } from "../testing/proxy_node.ts";
import { ConsumerInstance } from "./consumer_instance.ts";
import { parseSettings } from "./consumer_settings.ts";

const CALLER: Caller = {
  principal: { type: "User", name: "ANONYMOUS" },
  role: "admin",
  host: "127.0.0.1",
  port: 1,
  clientId: "http",
};

/**
 * Starts a consumer of a topic with one record. `taken` resolves once a read has that record and is
 * waiting for more.
 */
async function start() {
  const proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const { status } = await proxy.request("POST", "/topics/t", {
    type: "application/vnd.kafka.json.v2+json",
    body: { records: [{ value: 1 }] },
  });
  assertEquals(status, 200);
  // Without fetch.min.bytes, a read waits for more records until it times out.
  const { settings } = parseSettings({
    "auto.offset.reset": "earliest",
    "consumer.request.timeout.ms": 600_000,
  });
  const { serviceHost } = proxy.node.broker;
  const instance = new ConsumerInstance({
    serviceHost,
    caller: CALLER,
    groupId: "g",
    settings,
  });
  instance.consumer.subscribe(["t"]);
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

Deno.test("ConsumerInstance: a read returns its records even if the next poll fails", async () => {
  await using test = await start();
  const reading = test.read();
  await test.taken;
  await test.instance.unsubscribe();
  assertEquals(await reading, [0]);
});

Deno.test("ConsumerInstance: a new read immediately returns the records of the read that it supersedes", async () => {
  await using test = await start();
  const abandoned = test.read();
  await test.taken;
  assertEquals(await test.read(), [0]);
  assertEquals(await abandoned, []);
});
