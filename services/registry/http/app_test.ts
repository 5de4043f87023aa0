import { Buffer } from "node:buffer";
import { TestBroker } from "../../../tests/support/test_broker.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { REGISTRY } from "../mount.ts";

const TYPE = "application/vnd.schemaregistry.v1+json";

const record = (...names: string[]) => ({
  schema: JSON.stringify({
    type: "record",
    name: "Order",
    fields: names.map((name) => ({ name, type: "int" })),
  }),
});

/** Starts a node with the registry. `send` returns the response status and body. */
async function withRegistry() {
  const node = await TestBroker.start({}, { httpAddress: "127.0.0.1:0", mounts: [REGISTRY] });
  const url = `${node.broker.httpUrl}/registry`;
  const send = async (method: string, path: string, body?: unknown, headers = {}) => {
    const response = await fetch(url + path, {
      method,
      headers: { ...(body !== undefined && { "content-type": TYPE }), ...headers },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
    const text = await response.text();
    return [response.status, text === "" ? null : JSON.parse(text)] as const;
  };
  const errorOf = async (...request: Parameters<typeof send>) => {
    const [status, { error_code }] = await send(...request);
    return [status, error_code];
  };
  return {
    send,
    errorOf,
    node,
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}

Deno.test("registry: a schema has the same ID in all subjects, regardless of whitespace", async () => {
  await using registry = await withRegistry();
  const { send } = registry;
  const [status, { id, version }] = await send("POST", "/subjects/a/versions", record("x"));
  assertEquals([status, id, version], [200, 1, 1]);
  const spaced = { schema: record("x").schema.replaceAll(":", " : ") };
  assertEquals((await send("POST", "/subjects/b/versions", spaced))[1].id, 1);
  assertEquals((await send("POST", "/subjects/a", spaced))[1].version, 1);
  // The same text is a different schema under another schema type.
  const json = { schema: '{"type":"string"}', schemaType: "JSON" };
  assertEquals((await send("POST", "/subjects/c/versions", json))[1].id, 2);
  assertEquals(
    (await send("POST", "/subjects/d/versions", { schema: '{"type":"string"}' }))[1].id,
    3,
  );
  const [, found] = await send("GET", "/schemas/ids/2");
  assertEquals([found.schemaType, found.schema], ["JSON", '{"type":"string"}']);
  assertEquals((await send("GET", "/schemas/ids/1/versions"))[1], [
    { subject: "a", version: 1 },
    { subject: "b", version: 1 },
  ]);
});

Deno.test("registry: the compatibility level determines which schemas are accepted, and reasons are reported", async () => {
  await using registry = await withRegistry();
  const { send, errorOf } = registry;
  await send("POST", "/subjects/a/versions", record("x"));
  assertEquals(await errorOf("POST", "/subjects/a/versions", record("x", "y")), [409, 40901]);
  const path = "/compatibility/subjects/a/versions/latest?verbose=true";
  const [, { is_compatible, messages }] = await send("POST", path, record("x", "y"));
  assertEquals(is_compatible, false);
  assertStringIncludes(messages[0], "READER_FIELD_MISSING_DEFAULT_VALUE");
  assertEquals((await send("PUT", "/config/a", { compatibility: "forward" }))[1], {
    compatibility: "FORWARD",
  });
  assertEquals((await send("GET", "/config/a"))[1], { compatibilityLevel: "FORWARD" });
  assertEquals((await send("POST", "/subjects/a/versions", record("x", "y")))[1].version, 2);
  assertEquals(await errorOf("PUT", "/config/a", { compatibility: "most" }), [422, 42203]);
  assertEquals(await errorOf("GET", "/config/b"), [404, 40408]);
});

Deno.test("registry: a soft-deleted schema keeps its ID until it is permanently deleted", async () => {
  await using registry = await withRegistry();
  const { send, errorOf } = registry;
  await send("POST", "/subjects/a/versions", record("x"));
  assertEquals(await errorOf("DELETE", "/subjects/a?permanent=true"), [404, 40405]);
  assertEquals((await send("DELETE", "/subjects/a"))[1], [1]);
  assertEquals(await errorOf("DELETE", "/subjects/a"), [404, 40404]);
  assertEquals((await send("GET", "/schemas/ids/1"))[0], 200);
  assertEquals((await send("GET", "/subjects?deletedOnly=true"))[1], ["a"]);
  const [, again] = await send("POST", "/subjects/a/versions", record("x"));
  assertEquals([again.id, again.version], [1, 2]);
  await send("DELETE", "/subjects/a/versions/2");
  assertEquals((await send("DELETE", "/subjects/a?permanent=true"))[1], [2]);
  assertEquals(await errorOf("GET", "/schemas/ids/1"), [404, 40403]);
});

Deno.test("registry: a referenced schema cannot be deleted", async () => {
  await using registry = await withRegistry();
  const { send, errorOf } = registry;
  await send("POST", "/subjects/user/versions", {
    schema: '{"type":"enum","name":"User","symbols":["A"]}',
  });
  const references = [{ name: "User", subject: "user", version: 1 }];
  const order = { schema: '{"type":"array","items":"User"}', references };
  assertEquals((await send("POST", "/subjects/orders/versions", order))[1].id, 2);
  assertEquals((await send("GET", "/subjects/user/versions/1/referencedby"))[1], [2]);
  assertEquals(await errorOf("DELETE", "/subjects/user"), [422, 42206]);
  assertEquals(await errorOf("POST", "/subjects/x/versions", { schema: order.schema }), [
    422,
    42201,
  ]);
});

Deno.test("registry: each context has a separate ID space and URL prefix", async () => {
  await using registry = await withRegistry();
  const { send, errorOf } = registry;
  await send("POST", "/subjects/a/versions", record("x"));
  assertEquals(
    (await send("POST", "/contexts/.dev/subjects/b%2Fc/versions", record("y")))[1].id,
    1,
  );
  assertEquals((await send("GET", "/contexts"))[1], [".", ".dev"]);
  assertEquals((await send("GET", "/contexts/.dev/subjects"))[1], [":.dev:b/c"]);
  assertEquals((await send("GET", "/subjects"))[1], [":.dev:b/c", "a"]);
  assertEquals((await send("GET", "/subjects/:.dev:b%2Fc/versions/1"))[1].subject, ":.dev:b/c");
  assertEquals(await errorOf("DELETE", "/contexts/.dev"), [422, 42211]);
});

Deno.test("registry: explicit IDs require IMPORT mode, and READONLY mode rejects registrations", async () => {
  await using registry = await withRegistry();
  const { send, errorOf } = registry;
  const imported = { ...record("x"), id: 70, version: 5 };
  assertEquals(await errorOf("POST", "/subjects/a/versions", imported), [422, 42205]);
  assertEquals((await send("PUT", "/mode/a", { mode: "IMPORT" }))[1], { mode: "IMPORT" });
  assertEquals((await send("POST", "/subjects/a/versions", imported))[1].id, 70);
  assertEquals((await send("GET", "/subjects/a/versions"))[1], [5]);
  await send("PUT", "/mode", { mode: "READONLY" });
  assertEquals(await errorOf("POST", "/subjects/b/versions", record("y")), [422, 42205]);
  assertEquals(await errorOf("PUT", "/mode", { mode: "SOME" }), [422, 42204]);
});

Deno.test("registry: responses to edge cases match Confluent Schema Registry", async () => {
  await using registry = await withRegistry();
  const { send, errorOf } = registry;
  const { schema } = record("x");
  await send("POST", "/subjects/a/versions", record("x"));
  await send("POST", "/subjects/:.dev:b/versions", record("y"));
  // The response to an exact match has no timestamp.
  assertEquals(
    Object.keys((await send("POST", "/subjects/a", { schema }))[1]).includes("ts"),
    false,
  );
  assertEquals((await send("GET", "/schemas"))[1].length, 1);
  assertEquals(
    (await send("GET", "/schemas?subjectPrefix=:*:"))[1].map(({ subject }: { subject: string }) =>
      subject
    ),
    [":.dev:b", "a"],
  );
  const dangling = { schemaType: "JSON", schema: '{"$ref":"none.json"}' };
  const unknown = { schema, schemaType: "XML" };
  const missing = { schema, references: [{ name: "q", subject: "none", version: 3 }] };
  const cases = [
    ["POST", "/subjects/a", dangling, 422, 42201],
    ["POST", "/subjects/a", missing, 422, 42201],
    ["POST", "/subjects/b", record("x"), 404, 40401],
    ["POST", "/compatibility/subjects/a/versions/0", unknown, 422, 42202],
    ["POST", "/compatibility/subjects/a/versions/9", unknown, 404, 40402],
    ["POST", "/compatibility/subjects/a/versions/1", unknown, 422, 42201],
    ["GET", "/schemas/ids/1?subject=:.dev:c", undefined, 404, 40403],
    ["GET", "/schemas/ids/-1", undefined, 404, 40403],
    ["GET", "/config/__EMPTY", undefined, 404, 40408],
    ["PUT", "/config/__EMPTY", { compatibility: "FULL" }, 422, 42208],
  ] as const;
  for (const [method, path, body, status, errorCode] of cases) {
    assertEquals(await errorOf(method, path, body), [status, errorCode], `${method} ${path}`);
  }
  const verbose = "/compatibility/subjects/a/versions?verbose=true";
  assertEquals((await send("POST", verbose, unknown))[1], {
    is_compatible: false,
    messages: ["Invalid schema type XML"],
  });
  assertEquals((await send("PUT", "/mode/a", { mode: "readwrite" }))[1], { mode: "readwrite" });
});

Deno.test("registry: validateFields rejects reserved property names and types that are not imported", async () => {
  await using registry = await withRegistry();
  const { send, errorOf } = registry;
  const json = { schemaType: "JSON", schema: '{"type":"object","properties":{"$$a":{}}}' };
  await send("POST", "/subjects/b.proto/versions", {
    schemaType: "PROTOBUF",
    schema: 'syntax = "proto3"; message B { int32 x = 1; }',
  });
  const using = (imports: string) => ({
    schemaType: "PROTOBUF",
    schema: `syntax = "proto3"; ${imports} message A { B b = 1; }`,
    references: [{ name: "b.proto", subject: "b.proto", version: 1 }],
  });
  await send("PUT", "/config/strict", { compatibility: "NONE", validateFields: true });
  for (const schema of [json, using("")]) {
    assertEquals(await errorOf("POST", "/subjects/strict/versions", schema), [422, 42201]);
    assertEquals((await send("POST", `/subjects/${schema.schemaType}/versions`, schema))[0], 200);
  }
  assertEquals(
    (await send("POST", "/subjects/strict/versions", using('import "b.proto";')))[0],
    200,
  );
});

Deno.test("registry: malformed requests return Confluent's error codes", async () => {
  await using registry = await withRegistry();
  const { errorOf } = registry;
  assertEquals(await errorOf("GET", "/none"), [404, 404]);
  assertEquals(await errorOf("PUT", "/subjects", {}), [405, 405]);
  assertEquals(await errorOf("GET", "/subjects", undefined, { accept: "text/html" }), [406, 406]);
  assertEquals(await errorOf("POST", "/subjects/a", {}, { "content-type": "text/plain" }), [
    415,
    415,
  ]);
  assertEquals(await errorOf("POST", "/subjects/a/versions", { schema: {} }), [400, 400]);
  assertEquals(await errorOf("POST", "/subjects/a/versions", { schema: 5 }), [422, 42201]);
  assertEquals(await errorOf("POST", "/subjects/a/versions", null), [422, 422]);
  assertEquals(await errorOf("POST", "/subjects/a/versions", { schema: "{" }), [422, 42201]);
  assertEquals(await errorOf("GET", "/subjects/a/versions/0"), [422, 42202]);
  assertEquals(await errorOf("GET", "/subjects/a/versions/1"), [404, 40401]);
});

Deno.test("registry: a request body is decoded by its byte-order mark or charset, and never garbled", async () => {
  await using registry = await withRegistry();
  const schema = '{"type":"record","name":"A","doc":"Zürich","fields":[]}';
  const json = JSON.stringify({ schema });
  const register = async (body: Uint8Array, type = TYPE) => {
    const response = await fetch(`${registry.node.broker.httpUrl}/registry/subjects/a/versions`, {
      method: "POST",
      headers: { "content-type": type },
      body: Uint8Array.from(body),
    });
    return await response.json();
  };
  const rejected = await register(Buffer.from(json, "latin1"));
  assertEquals(rejected.error_code, 400);
  assertStringIncludes(rejected.message, "line 1 is not valid UTF-8");
  const accepted = [
    await register(Buffer.from(json, "latin1"), `${TYPE}; charset=ISO-8859-1`),
    await register(Buffer.from(`\ufeff${json}`, "utf16le")),
    await register(Buffer.from(JSON.stringify({ schema: `\ufeff${schema}` }))),
  ];
  assertEquals(accepted.map((each) => each.schema), [schema, schema, schema]);
});

Deno.test("registry: an imported Avro schema with invalid names can be looked up and corrected", async () => {
  await using registry = await withRegistry();
  const { send } = registry;
  const old = record("first-name");
  assertEquals((await send("POST", "/subjects/a/versions", old))[0], 422);
  await send("PUT", "/mode/a", { mode: "IMPORT" });
  assertEquals((await send("POST", "/subjects/a/versions", { ...old, id: 7, version: 1 }))[0], 200);
  await send("PUT", "/mode/a", { mode: "READWRITE" });
  assertEquals((await send("POST", "/subjects/a", old))[1].id, 7);
  const schema = old.schema.replace('"first-name"', '"first_name","aliases":["first-name"]');
  assertEquals((await send("POST", "/subjects/a/versions", { schema }))[1].version, 2);
});

Deno.test("registry: responses include schemaType for Avro too", async () => {
  await using registry = await withRegistry();
  const { send } = registry;
  assertEquals((await send("POST", "/subjects/a/versions", record("x")))[1].schemaType, "AVRO");
  for (const path of ["/schemas/ids/1", "/subjects/a/versions/1"]) {
    assertEquals((await send("GET", path))[1].schemaType, "AVRO");
  }
});
