import { assertEquals } from "../../../lib/testing/assert.ts";
import { ANONYMOUS } from "../../../security/principal.ts";
import type { Caller } from "../../host.ts";
import { Services } from "../services.ts";
import { ProxyNode } from "../testing/proxy_node.ts";
import { TopicWriter } from "./topic_writer.ts";

Deno.test("TopicWriter: records queued while a batch is in flight are written in order, with one callback each", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const { serviceHost } = proxy.node.broker;
  await using services = new Services(serviceHost);
  const caller: Caller = {
    principal: ANONYMOUS,
    role: "admin",
    host: "127.0.0.1",
    port: 1,
    clientId: "http",
  };
  const results: number[][] = [];
  {
    await using writer = new TopicWriter(services, caller, "t");
    await writer.open();
    const write = (from: number, to: number) => {
      for (let i = from; i < to; i++) {
        writer.write({ key: null, value: Uint8Array.of(i), timestamp: 1 }, 0, (outcome) => {
          results.push([i, outcome instanceof Error ? NaN : outcome.offset]);
          if (i === 300) write(2_000, 3_000);
        });
      }
    };
    write(0, 2_000);
  }
  assertEquals(results, Array.from({ length: 3_000 }, (_, i) => [i, i]));
});
