import { TestBroker } from "../../support/test_broker.ts";
import { CONSOLE } from "../../../services/console/mount.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { PROXY } from "../../../services/proxy/mount.ts";
import { REGISTRY } from "../../../services/registry/mount.ts";

Deno.test("http: an aborted request body is not logged as an internal error", async () => {
  const options = { httpAddress: "127.0.0.1:0", mounts: [CONSOLE, REGISTRY, PROXY] };
  await using node = await TestBroker.start({ "socket.request.max.bytes": "10000" }, options);
  for (
    const [path, type] of [
      ["/api/v1/topics", "application/json"],
      ["/registry/subjects/orders/versions", "application/json"],
      ["/proxy/topics/orders", "application/vnd.kafka.json.v2+json"],
    ]
  ) {
    const response = await fetch(node.broker.httpUrl + path, {
      method: "POST",
      headers: { "content-type": type },
      body: ReadableStream.from([new Uint8Array(20_000)]),
    });
    await response.body?.cancel();
    assertEquals(response.status, 413);
  }
  assertEquals(node.logger.lines.filter(({ level }) => level === "error"), []);
});
