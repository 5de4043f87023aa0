import { assertEquals } from "../../../lib/testing/assert.ts";
import { Services } from "../services.ts";
import { ProxyNode } from "../testing/proxy_node.ts";
import { TopicWriter } from "./topic_writer.ts";

Deno.test("records that come while others are under way are written in order, and each is told of once", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const { surface } = proxy.node.broker;
  await using services = new Services(surface);
  using client = surface.ownClient("test");
  const told: number[][] = [];
  {
    await using writer = new TopicWriter(services, client, "t");
    await writer.open();
    const write = (from: number, to: number) => {
      for (let i = from; i < to; i++) {
        writer.write({ key: null, value: Uint8Array.of(i), timestamp: 1 }, 0, (outcome) => {
          told.push([i, outcome instanceof Error ? NaN : outcome.offset]);
          if (i === 300) write(2_000, 3_000);
        });
      }
    };
    write(0, 2_000);
  }
  assertEquals(told, Array.from({ length: 3_000 }, (_, i) => [i, i]));
});
