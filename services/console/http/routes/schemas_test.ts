import { assertEquals, assertMatch } from "../../../../lib/testing/assert.ts";
import { addTopic } from "../../../../tests/support/topics.ts";
import { Registration } from "../../../registry/core/registering.ts";
import { sharedRegistry } from "../../../registry/registry.ts";
import type { CheckSchema, Subject } from "../../api/schemas.ts";
import { ConsoleNode } from "../testing/console_node.ts";

const record = (name: string, ...fields: object[]) =>
  JSON.stringify({ type: "record", name, fields });
const ID = { name: "id", type: "long" };

function register(
  api: ConsoleNode,
  subject: string,
  text: string,
  references: CheckSchema["references"] = [],
) {
  const request = { type: "AVRO", text, references, metadata: null, ruleSet: null };
  return sharedRegistry(api.node.broker.serviceHost).change(({ state, parser }) =>
    new Registration(state, parser).register(subject, request, { normalize: false })
  );
}

Deno.test("subjects: listing, compatibility and deletion agree with the registry", async () => {
  await using api = await ConsoleNode.start();
  using client = api.client();
  await addTopic(client, "orders");
  const rows = async (query = "") =>
    (await api.request("GET", `/subjects${query}`, undefined, "view")).body.items.map((
      each: Subject,
    ) => `${each.subject} ${each.version} ${each.compatibility} ${each.isCompatibilityInherited}`);
  assertEquals(await rows(), []);
  await register(api, "money", record("Money", ID));
  await register(api, "copy", record("Money", ID));
  await register(api, "orders-value", record("Order", ID, { name: "price", type: "Money" }), [
    { name: "Money", subject: "money", version: 1 },
  ]);
  await register(api, "orders-value", record("Order", ID));

  const setLevel = (level: string | null, query = "") =>
    api.request("PUT", `/subjects/money/compatibility${query}`, { level });
  assertEquals((await setLevel("FULL")).body.before, "BACKWARD");
  assertEquals((await setLevel(null, "?dryRun=true")).body.after, "BACKWARD");
  assertEquals(await rows("?sort=version&limit=1"), ["orders-value 2 BACKWARD true"]);
  assertEquals(await rows("?q=MON"), ["money 1 FULL false"]);
  await setLevel(null);
  assertEquals(await rows("?q=money"), ["money 1 BACKWARD true"]);

  const remove = (target: string) => api.request("DELETE", `/subjects/${target}`);
  assertMatch(
    (await remove("money?dryRun=true")).body.error.message,
    /by orders-value version 1\./,
  );
  assertEquals((await api.request("DELETE", "/subjects/copy", undefined, "write")).status, 403);
  assertEquals((await remove("orders-value?permanent=true")).status, 409);
  const { versions, topic, lostIds } = (await remove("orders-value?dryRun=true")).body;
  assertEquals([versions, topic, lostIds], [[1, 2], "orders", []]);
  assertEquals((await remove("orders-value?version=1")).body.versions, [1]);
  assertEquals((await remove("money")).status, 200);
  assertEquals([await rows("?q=money"), (await rows("?q=money&deleted=true")).length], [[], 1]);
  assertEquals((await api.request("GET", "/schemas/1/subjects")).body.items, [
    { subject: "copy", version: 1, isDeleted: false },
    { subject: "money", version: 1, isDeleted: true },
  ]);
  assertMatch((await remove("money?permanent=true")).body.error.message, /permanently first/);
  assertEquals((await remove("orders-value?version=1&permanent=true")).body.lostIds, [2]);
  assertEquals((await remove("money?permanent=true")).body.lostIds, []);
  for (const path of ["/subjects/money", "/schemas/2/subjects"]) {
    assertEquals((await api.request("GET", path)).status, 404);
  }
});

Deno.test("subjects: a check tells syntax errors from conflicts, and names the field", async () => {
  await using api = await ConsoleNode.start();
  const check = async (schema: string, type = "AVRO") =>
    (await api.request("POST", "/subjects/users/check", { schema, type })).body;
  const user = (...fields: object[]) =>
    record("User", ID, { name: "home", type: JSON.parse(record("Address", ...fields)) });
  assertEquals((await check("{")).result, "invalid");
  assertEquals(await check(user()), { result: "compatible", version: 1 });
  await register(api, "users", user());
  await register(api, "users", user({ name: "city", type: "string", default: "" }));
  assertEquals(await check(user()), { result: "registered", version: 1 });

  const required = user({ name: "city", type: "string" });
  assertEquals(await check(required), { result: "compatible", version: 3 });
  await api.request("PUT", "/subjects/users/compatibility", { level: "BACKWARD_TRANSITIVE" });
  const { version, incompatibilities: [{ kind, location, reader }] } = await check(required);
  assertEquals([version, kind, location, reader], [
    1,
    "READER_FIELD_MISSING_DEFAULT_VALUE",
    "home.city",
    "new",
  ]);
  assertEquals((await check("{}", "JSON")).incompatibilities[0].kind, "SCHEMA_TYPE_CHANGED");

  const decode = (name: string, bytes: Uint8Array) =>
    api.request("POST", "/schemas/decode", { name, data: bytes.toBase64() });
  const avro = record("Zürich");
  const utf16 = new Uint8Array(Uint16Array.from(`\ufeff${avro}`, (c) => c.charCodeAt(0)).buffer);
  assertEquals((await decode("a.json", utf16)).body, { schema: avro, type: "AVRO" });
  for (
    const [name, text, type] of [
      ["a.txt", '// A\rsyntax = "proto3";', "PROTOBUF"],
      ["a", '\ufeff{"type":"object"}', "JSON"],
      ["A.AVSC", '{"type":"string"}', "AVRO"],
      ["a", '{"type":"string"}', null],
    ] as const
  ) assertEquals((await decode(name, new TextEncoder().encode(text))).body.type, type);
  const latin1 = Uint8Array.from(avro, (c) => c.charCodeAt(0));
  assertMatch((await decode("a.avsc", latin1)).body.error.message, /line 1 is not valid UTF-8/);
});

Deno.test("subjects: every route requires an ACL on _schemas", async () => {
  await using api = await ConsoleNode.start({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "takhin.http.auth": "none",
  });
  await register(api, "users", record("User", ID));
  for (
    const [method, path, body] of [
      ["GET", "/subjects"],
      ["GET", "/subjects/users"],
      ["GET", "/schemas/1/subjects"],
      ["POST", "/subjects/users/check", { type: "AVRO", schema: '"int"' }],
      ["PUT", "/subjects/users/compatibility?dryRun=true", { level: "NONE" }],
      ["DELETE", "/subjects/users?dryRun=true"],
    ] as const
  ) assertEquals((await api.request(method, path, body)).status, 403, path);
});

Deno.test("subjects: a change requires its own ACL, and is audited unless it is a dry run", async () => {
  await using api = await ConsoleNode.start({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "takhin.http.auth": "none",
  });
  await register(api, "users", record("User", ID));
  const allow = async (operation: string) => {
    const acl = {
      ...{ resourceType: "topic", resourceName: "_schemas", patternType: "literal", host: "*" },
      ...{ principal: "User:ANONYMOUS", operation, permission: "allow" },
    };
    assertEquals((await api.request("POST", "/acls", { create: [acl] })).status, 200);
  };
  const statuses = async (query = "") => [
    (await api.request("PUT", `/subjects/users/compatibility${query}`, { level: "NONE" })).status,
    (await api.request("DELETE", `/subjects/users${query}`)).status,
  ];
  const audited = () =>
    api.node.logger.of("change").map(({ fields }) => fields)
      .filter((fields) => fields?.request === "SchemaRegistry")
      .map((fields) => `${fields?.principal} ${fields?.kind} ${fields?.subject}`);
  await allow("read");
  await allow("write");
  assertEquals(await statuses(), [403, 403]);
  await allow("delete");
  assertEquals([await statuses("?dryRun=true"), audited()], [[403, 200], []]);
  await allow("all");
  assertEquals(await statuses(), [200, 200]);
  assertEquals(audited().slice(0, 2), [
    "User:ANONYMOUS CONFIG users",
    "User:ANONYMOUS DELETE_SUBJECT users",
  ]);
});
