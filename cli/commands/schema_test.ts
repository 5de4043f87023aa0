import { Buffer } from "node:buffer";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { assertEquals, assertMatch, assertStringIncludes } from "../../lib/testing/assert.ts";
import { lines, run } from "../testing/run.ts";

const order = (...fields: unknown[]) => JSON.stringify({ type: "record", name: "Order", fields });
const ID = { name: "id", type: "long" };

/** Starts a node and returns helpers to run schema commands and write schema files. */
async function withSchemas() {
  const node = await TestBroker.start();
  const schema = (...args: string[]) => run("schema", ...args, "-b", `127.0.0.1:${node.port}`);
  const file = async (name: string, content: string | Uint8Array) => {
    const path = `${node.directory}/${name}`;
    await Deno.writeFile(path, typeof content === "string" ? Buffer.from(content) : content);
    return path;
  };
  const on = (...args: string[]) => run(...args, "-b", `127.0.0.1:${node.port}`);
  return { schema, file, on, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
}

Deno.test("schema: registers, lists, shows, checks and deletes schemas", async () => {
  await using fixture = await withSchemas();
  const { schema, file } = fixture;
  const first = await file("order.avsc", order(ID));
  assertEquals(
    (await schema("register", "orders-value", first)).out,
    "Registered version 1 of orders-value with schema ID 1.\n",
  );
  const without = await file("without.avsc", order(ID, { name: "by", type: "string" }));
  const incompatible = await schema("check", "orders-value", without);
  assertEquals(incompatible.code, 1);
  assertStringIncludes(incompatible.out, "READER_FIELD_MISSING_DEFAULT_VALUE");
  assertEquals((await schema("register", "orders-value", without)).code, 1);

  const withDefault = await file(
    "with.avsc",
    order(ID, { name: "by", type: "string", default: "" }),
  );
  assertEquals((await schema("check", "orders-value", withDefault)).code, 0);
  await schema("register", "orders-value", withDefault);
  assertMatch(lines((await schema("list")).out)[1], /^orders-value {2}AVRO +2 +2 +2$/);
  assertEquals((await schema("show", "orders-value", "--version", "1")).out, `${order(ID)}\n`);
  assertEquals((await schema("show", "1")).out, `${order(ID)}\n`);
  const versioned = await schema("show", "1", "--version", "1");
  assertEquals([versioned.code, versioned.out], [0, `${order(ID)}\n`]);
  assertStringIncludes(versioned.err, "--version has no effect");

  assertEquals((await schema("delete", "orders-value", "--permanent")).code, 1);
  assertEquals(
    (await schema("delete", "orders-value")).out,
    "Deleted subject orders-value (2 versions).\n",
  );
  assertEquals(lines((await schema("list")).out).length, 1);
  assertEquals((await schema("delete", "orders-value", "--permanent")).code, 0);
  const deleted = await schema("show", "orders-value");
  assertEquals([deleted.code, deleted.err], [1, "takhin: Subject 'orders-value' not found.\n"]);
});

Deno.test("schema: a file with an unknown extension requires --type", async () => {
  const { code, err } = await run("schema", "register", "orders-value", "order.txt");
  assertEquals([code, err.includes("--type avro")], [2, true]);
});

Deno.test("produce and consume: --schema serializes and decodes records", async () => {
  await using fixture = await withSchemas();
  const { schema, file, on } = fixture;
  await schema("register", "orders-value", await file("order.avsc", order(ID)));
  await on("topic", "create", "orders", "-p", "1");
  const input = await file("records", '{"id":9223372036854775807}\n{"id":"x"}\n{"id":7}\n');
  const produced = await on("produce", "orders", "--schema", "orders-value", "-f", input);
  assertEquals(produced.code, 1);
  assertStringIncludes(produced.err, 'line 2: "id" must be a 64-bit integer');
  assertEquals(
    (await on("consume", "orders", "--schema")).out,
    '{"id":9223372036854775807}\n{"id":7}\n',
  );
  const shown = lines((await on("consume", "orders", "--schema", "--json", "-n", "1")).out);
  assertStringIncludes(shown[0], '"value":{"id":9223372036854775807}');
  const unknown = await on("produce", "orders", "--schema", "none", "-f", input);
  assertEquals([unknown.code, unknown.err.includes("subject or schema ID none not found")], [
    2,
    true,
  ]);
});

Deno.test("schema register: a file is the same schema in any encoding, with any line endings and name", async () => {
  await using fixture = await withSchemas();
  const { schema, file } = fixture;
  const sources = {
    avsc: order({ name: "city", type: "string", default: "Zürich" }).replaceAll(",", ",\n"),
    json: '{\n"type":"string",\n"default":"Zürich"\n}',
    proto:
      '// Orders\nsyntax = "proto2";\nmessage A { optional string b = 1 [default = "Zürich"]; }',
  };
  for (const [extension, text] of Object.entries(sources)) {
    const register = async (name: string, content: string | Uint8Array, ...options: string[]) =>
      await schema("register", extension, await file(name, content), ...options);
    const name = `a.${extension}`;
    const legacy = Buffer.from(text, "latin1");
    const rejected = await register(name, legacy);
    assertMatch(rejected.err, /line \d+ is not valid UTF-8 .*Zürich.* --encoding windows-1252/);
    const { out } = await register(name, text);
    assertStringIncludes((await schema("show", extension)).out, "Zürich");
    const results = [
      await register(name, `\ufeff${text.replaceAll("\n", "\r\n")}`),
      await register(name, text.replaceAll("\n", "\r")),
      await register(name.toUpperCase(), Buffer.from(`\ufeff${text}`, "utf16le")),
      await register(`${name}.txt`, Buffer.from(text, "utf16le").swap16()),
      await register(name, legacy, "--encoding", "windows-1252"),
    ];
    for (const result of results) assertEquals(result.out, out, result.err);
  }
});
