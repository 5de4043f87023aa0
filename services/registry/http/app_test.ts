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

/** A node with the registry; `ask` returns the status and the answer. */
async function withRegistry() {
  const node = await TestBroker.start({}, { httpAddress: "127.0.0.1:0", mounts: [REGISTRY] });
  const url = `${node.broker.httpUrl}/registry`;
  const ask = async (method: string, path: string, body?: unknown, headers = {}) => {
    const response = await fetch(url + path, {
      method,
      headers: { ...(body !== undefined && { "content-type": TYPE }), ...headers },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
    const text = await response.text();
    return [response.status, text === "" ? null : JSON.parse(text)] as const;
  };
  const code = async (...request: Parameters<typeof ask>) => {
    const [status, { error_code }] = await ask(...request);
    return [status, error_code];
  };
  return { ask, code, node, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
}

Deno.test("registry: the same schema has one id in all subjects, whatever its blanks", async () => {
  await using made = await withRegistry();
  const { ask } = made;
  const [status, { id, version }] = await ask("POST", "/subjects/a/versions", record("x"));
  assertEquals([status, id, version], [200, 1, 1]);
  const spaced = { schema: record("x").schema.replaceAll(":", " : ") };
  assertEquals((await ask("POST", "/subjects/b/versions", spaced))[1].id, 1);
  assertEquals((await ask("POST", "/subjects/a", spaced))[1].version, 1);
  // As JSON it is another schema.
  const json = { schema: '{"type":"string"}', schemaType: "JSON" };
  assertEquals((await ask("POST", "/subjects/c/versions", json))[1].id, 2);
  assertEquals(
    (await ask("POST", "/subjects/d/versions", { schema: '{"type":"string"}' }))[1].id,
    3,
  );
  const [, found] = await ask("GET", "/schemas/ids/2");
  assertEquals([found.schemaType, found.schema], ["JSON", '{"type":"string"}']);
  assertEquals((await ask("GET", "/schemas/ids/1/versions"))[1], [
    { subject: "a", version: 1 },
    { subject: "b", version: 1 },
  ]);
});

Deno.test("registry: levels decide what may follow, with the reasons", async () => {
  await using made = await withRegistry();
  const { ask, code } = made;
  await ask("POST", "/subjects/a/versions", record("x"));
  assertEquals(await code("POST", "/subjects/a/versions", record("x", "y")), [409, 40901]);
  const path = "/compatibility/subjects/a/versions/latest?verbose=true";
  const [, { is_compatible, messages }] = await ask("POST", path, record("x", "y"));
  assertEquals(is_compatible, false);
  assertStringIncludes(messages[0], "READER_FIELD_MISSING_DEFAULT_VALUE");
  assertEquals((await ask("PUT", "/config/a", { compatibility: "forward" }))[1], {
    compatibility: "FORWARD",
  });
  assertEquals((await ask("GET", "/config/a"))[1], { compatibilityLevel: "FORWARD" });
  assertEquals((await ask("POST", "/subjects/a/versions", record("x", "y")))[1].version, 2);
  assertEquals(await code("PUT", "/config/a", { compatibility: "most" }), [422, 42203]);
  assertEquals(await code("GET", "/config/b"), [404, 40408]);
});

Deno.test("registry: deleted softly, a schema keeps its id; then it goes for good", async () => {
  await using made = await withRegistry();
  const { ask, code } = made;
  await ask("POST", "/subjects/a/versions", record("x"));
  assertEquals(await code("DELETE", "/subjects/a?permanent=true"), [404, 40405]);
  assertEquals((await ask("DELETE", "/subjects/a"))[1], [1]);
  assertEquals(await code("DELETE", "/subjects/a"), [404, 40404]);
  assertEquals((await ask("GET", "/schemas/ids/1"))[0], 200);
  assertEquals((await ask("GET", "/subjects?deletedOnly=true"))[1], ["a"]);
  const [, again] = await ask("POST", "/subjects/a/versions", record("x"));
  assertEquals([again.id, again.version], [1, 2]);
  await ask("DELETE", "/subjects/a/versions/2");
  assertEquals((await ask("DELETE", "/subjects/a?permanent=true"))[1], [2]);
  assertEquals(await code("GET", "/schemas/ids/1"), [404, 40403]);
});

Deno.test("registry: what is referred to stays", async () => {
  await using made = await withRegistry();
  const { ask, code } = made;
  await ask("POST", "/subjects/user/versions", {
    schema: '{"type":"enum","name":"User","symbols":["A"]}',
  });
  const references = [{ name: "User", subject: "user", version: 1 }];
  const order = { schema: '{"type":"array","items":"User"}', references };
  assertEquals((await ask("POST", "/subjects/orders/versions", order))[1].id, 2);
  assertEquals((await ask("GET", "/subjects/user/versions/1/referencedby"))[1], [2]);
  assertEquals(await code("DELETE", "/subjects/user"), [422, 42206]);
  assertEquals(await code("POST", "/subjects/x/versions", { schema: order.schema }), [422, 42201]);
});

Deno.test("registry: contexts have ids of their own, and paths that lead into them", async () => {
  await using made = await withRegistry();
  const { ask, code } = made;
  await ask("POST", "/subjects/a/versions", record("x"));
  assertEquals((await ask("POST", "/contexts/.dev/subjects/b%2Fc/versions", record("y")))[1].id, 1);
  assertEquals((await ask("GET", "/contexts"))[1], [".", ".dev"]);
  assertEquals((await ask("GET", "/contexts/.dev/subjects"))[1], [":.dev:b/c"]);
  assertEquals((await ask("GET", "/subjects"))[1], [":.dev:b/c", "a"]);
  assertEquals((await ask("GET", "/subjects/:.dev:b%2Fc/versions/1"))[1].subject, ":.dev:b/c");
  assertEquals(await code("DELETE", "/contexts/.dev"), [422, 42211]);
});

Deno.test("registry: schemas with ids are taken in IMPORT mode only, and none in READONLY", async () => {
  await using made = await withRegistry();
  const { ask, code } = made;
  const imported = { ...record("x"), id: 70, version: 5 };
  assertEquals(await code("POST", "/subjects/a/versions", imported), [422, 42205]);
  assertEquals((await ask("PUT", "/mode/a", { mode: "IMPORT" }))[1], { mode: "IMPORT" });
  assertEquals((await ask("POST", "/subjects/a/versions", imported))[1].id, 70);
  assertEquals((await ask("GET", "/subjects/a/versions"))[1], [5]);
  await ask("PUT", "/mode", { mode: "READONLY" });
  assertEquals(await code("POST", "/subjects/b/versions", record("y")), [422, 42205]);
  assertEquals(await code("PUT", "/mode", { mode: "SOME" }), [422, 42204]);
});

Deno.test("registry: what is asked is answered as by Confluent's registry", async () => {
  await using made = await withRegistry();
  const { ask, code } = made;
  const { schema } = record("x");
  await ask("POST", "/subjects/a/versions", record("x"));
  await ask("POST", "/subjects/:.dev:b/versions", record("y"));
  // Whoever sent the very same schema is not told its time.
  assertEquals(
    Object.keys((await ask("POST", "/subjects/a", { schema }))[1]).includes("ts"),
    false,
  );
  assertEquals((await ask("GET", "/schemas"))[1].length, 1);
  assertEquals(
    (await ask("GET", "/schemas?subjectPrefix=:*:"))[1].map(({ subject }: { subject: string }) =>
      subject
    ),
    [":.dev:b", "a"],
  );
  const dangling = { schemaType: "JSON", schema: '{"$ref":"none.json"}' };
  const unknown = { schema, schemaType: "XML" };
  const missing = { schema, references: [{ name: "q", subject: "none", version: 3 }] };
  const questions = [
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
  for (const [method, path, body, status, errorCode] of questions) {
    assertEquals(await code(method, path, body), [status, errorCode], `${method} ${path}`);
  }
  const verbose = "/compatibility/subjects/a/versions?verbose=true";
  assertEquals((await ask("POST", verbose, unknown))[1], {
    is_compatible: false,
    messages: ["Invalid schema type XML"],
  });
  assertEquals((await ask("PUT", "/mode/a", { mode: "readwrite" }))[1], { mode: "readwrite" });
});

Deno.test("registry: subjects with validateFields refuse names and types that others take", async () => {
  await using made = await withRegistry();
  const { ask, code } = made;
  const json = { schemaType: "JSON", schema: '{"type":"object","properties":{"$$a":{}}}' };
  await ask("POST", "/subjects/b.proto/versions", {
    schemaType: "PROTOBUF",
    schema: 'syntax = "proto3"; message B { int32 x = 1; }',
  });
  const using = (imports: string) => ({
    schemaType: "PROTOBUF",
    schema: `syntax = "proto3"; ${imports} message A { B b = 1; }`,
    references: [{ name: "b.proto", subject: "b.proto", version: 1 }],
  });
  await ask("PUT", "/config/strict", { compatibility: "NONE", validateFields: true });
  for (const schema of [json, using("")]) {
    assertEquals(await code("POST", "/subjects/strict/versions", schema), [422, 42201]);
    assertEquals((await ask("POST", `/subjects/${schema.schemaType}/versions`, schema))[0], 200);
  }
  assertEquals(
    (await ask("POST", "/subjects/strict/versions", using('import "b.proto";')))[0],
    200,
  );
});

Deno.test("registry: requests that are none get the codes that clients know", async () => {
  await using made = await withRegistry();
  const { code } = made;
  assertEquals(await code("GET", "/none"), [404, 404]);
  assertEquals(await code("PUT", "/subjects", {}), [405, 405]);
  assertEquals(await code("GET", "/subjects", undefined, { accept: "text/html" }), [406, 406]);
  assertEquals(await code("POST", "/subjects/a", {}, { "content-type": "text/plain" }), [415, 415]);
  assertEquals(await code("POST", "/subjects/a/versions", { schema: {} }), [400, 400]);
  assertEquals(await code("POST", "/subjects/a/versions", { schema: 5 }), [422, 42201]);
  assertEquals(await code("POST", "/subjects/a/versions", null), [422, 422]);
  assertEquals(await code("POST", "/subjects/a/versions", { schema: "{" }), [422, 42201]);
  assertEquals(await code("GET", "/subjects/a/versions/0"), [422, 42202]);
  assertEquals(await code("GET", "/subjects/a/versions/1"), [404, 40401]);
});

Deno.test("registry: a request body is decoded by its byte-order mark or charset, and never garbled", async () => {
  await using made = await withRegistry();
  const schema = '{"type":"record","name":"A","doc":"Zürich","fields":[]}';
  const json = JSON.stringify({ schema });
  const register = async (body: Uint8Array, type = TYPE) => {
    const response = await fetch(`${made.node.broker.httpUrl}/registry/subjects/a/versions`, {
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
  await using made = await withRegistry();
  const { ask } = made;
  const old = record("first-name");
  assertEquals((await ask("POST", "/subjects/a/versions", old))[0], 422);
  await ask("PUT", "/mode/a", { mode: "IMPORT" });
  assertEquals((await ask("POST", "/subjects/a/versions", { ...old, id: 7, version: 1 }))[0], 200);
  await ask("PUT", "/mode/a", { mode: "READWRITE" });
  assertEquals((await ask("POST", "/subjects/a", old))[1].id, 7);
  const schema = old.schema.replace('"first-name"', '"first_name","aliases":["first-name"]');
  assertEquals((await ask("POST", "/subjects/a/versions", { schema }))[1].version, 2);
});

Deno.test("registry: responses include schemaType for Avro too", async () => {
  await using made = await withRegistry();
  const { ask } = made;
  assertEquals((await ask("POST", "/subjects/a/versions", record("x")))[1].schemaType, "AVRO");
  for (const path of ["/schemas/ids/1", "/subjects/a/versions/1"]) {
    assertEquals((await ask("GET", path))[1].schemaType, "AVRO");
  }
});
