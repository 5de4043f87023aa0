import { TestBroker } from "../../tests/support/test_broker.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { REGISTRY } from "./mount.ts";

Deno.test("registry: each change is audited once, with the caller and without the schema text", async () => {
  await using node = await TestBroker.start({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "takhin.http.auth": "none",
  }, { httpAddress: "127.0.0.1:0", mounts: [REGISTRY] });
  const send = async (method: string, path: string, body?: object) => {
    const response = await fetch(`${node.broker.httpUrl}/registry${path}`, {
      method,
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    assertEquals(response.status, 200, await response.text());
  };
  await send("POST", "/subjects/a/versions", { schema: '"int"' });
  await send("POST", "/subjects/a/versions", { schema: '"int"' });
  await send("PUT", "/config/a", { compatibility: "NONE" });
  await send("DELETE", "/subjects/a/versions/1");
  const origin = {
    principal: "User:ANONYMOUS",
    host: "127.0.0.1",
    listener: "HTTP",
    request: "SchemaRegistry",
  };
  const schema = { ...origin, kind: "SCHEMA", subject: "a", version: 1, id: 1 };
  assertEquals(node.logger.of("change").map(({ fields }) => fields).slice(0, 3), [
    schema,
    { ...origin, kind: "CONFIG", subject: "a" },
    { ...schema, deleted: "softly" },
  ]);
});
