import { assertEquals } from "../../../../lib/testing/assert.ts";
import { ConsoleNode } from "../testing/console_node.ts";

const ACL = {
  resourceType: "topic",
  resourceName: "orders",
  patternType: "prefixed",
  principal: "User:app",
  host: "*",
  operation: "describe-configs",
  permission: "allow",
};

const AUTHORIZED = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "takhin.http.auth": "none",
};

Deno.test("access: ACLs can be created (also as a dry run), listed and deleted", async () => {
  await using api = await ConsoleNode.start(AUTHORIZED);
  const planned = await api.request("POST", "/acls?dryRun=true", { create: [ACL] });
  assertEquals([planned.status, planned.body.created], [200, [ACL]]);
  assertEquals((await api.request("GET", "/acls")).body.total, 0);
  await api.request("POST", "/acls", { create: [ACL] });
  const { items, isEnforced } = (await api.request("GET", "/acls?q=user:app")).body;
  assertEquals([items, isEnforced], [[ACL], true]);
  const again = await api.request("POST", "/acls", { create: [ACL], delete: [ACL] });
  assertEquals([again.body.created, again.body.deleted], [[], [ACL]]);
  assertEquals((await api.request("GET", "/acls")).body.total, 0);
});

Deno.test("access: creating an ACL without an authorizer fails with SECURITY_DISABLED", async () => {
  await using api = await ConsoleNode.start();
  assertEquals((await api.request("GET", "/acls")).body.isEnforced, false);
  const { status, body } = await api.request("POST", "/acls", { create: [ACL] });
  assertEquals([status, body.error.name], [409, "SECURITY_DISABLED"]);
});

Deno.test("access: a SCRAM user can be created and deleted", async () => {
  await using api = await ConsoleNode.start();
  const set = (path: string) => api.request("PUT", path, { password: "secret" });
  assertEquals((await set("/users/alice?dryRun=true")).status, 200);
  assertEquals((await api.request("GET", "/users")).body.total, 0);
  assertEquals((await set("/users/alice")).status, 200);
  const credentials = [{ mechanism: "SCRAM-SHA-512", iterations: 4096 }];
  assertEquals((await api.request("GET", "/users")).body.items, [{ name: "alice", credentials }]);
  assertEquals((await api.request("DELETE", "/users/alice")).status, 200);
  assertEquals((await api.request("DELETE", "/users/alice")).status, 404);
});

Deno.test("access: quotas can be set (also as a dry run) and removed", async () => {
  await using api = await ConsoleNode.start();
  const entity = { user: null, clientId: "loader" };
  const patch = (value: number | null) => ({ entity, values: { producer_byte_rate: value } });
  const planned = await api.request("PATCH", "/quotas?dryRun=true", patch(1000));
  assertEquals(planned.body.changes, [{ name: "producer_byte_rate", before: null, after: 1000 }]);
  assertEquals((await api.request("GET", "/quotas")).body.total, 0);
  await api.request("PATCH", "/quotas", patch(1000));
  const { items } = (await api.request("GET", "/quotas")).body;
  assertEquals(items, [{ entity, values: { producer_byte_rate: 1000 } }]);
  await api.request("PATCH", "/quotas", patch(null));
  assertEquals((await api.request("GET", "/quotas")).body.total, 0);
  assertEquals((await api.request("PATCH", "/quotas", { entity: {}, values: {} })).status, 400);
});

Deno.test("access: the write role cannot change ACLs, users or quotas", async () => {
  await using api = await ConsoleNode.start(AUTHORIZED);
  const requests = [
    ["POST", "/acls", { create: [ACL] }],
    ["PUT", "/users/alice", { password: "secret" }],
    ["PATCH", "/quotas", { entity: { user: "a" }, values: { producer_byte_rate: 1 } }],
  ] as const;
  for (const [method, path, body] of requests) {
    assertEquals((await api.request(method, path, body, "write")).status, 403, path);
  }
});
