import { readValues } from "../../tests/support/wire_records.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { fetchRecords } from "../../tests/support/fetch_records.ts";
import { MISSING_RANGES_MAX } from "../../client/record_files/import/ledger.ts";
import { formatOriginal } from "../../client/record_files/original.ts";
import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { run } from "../testing/run.ts";

const PROTO = 'syntax = "proto3"; message Created { int32 id = 1; } ' +
  "message Cancelled { int32 id = 1; string why = 2; }";

async function start() {
  const node = await TestBroker.start();
  const client = await node.connect();
  await createTopic(client, "t");
  const path = `${node.directory}.input`;
  /** Runs a command whose argument FILE has the given content. */
  const withFile = async (content: string | Uint8Array, ...args: string[]) => {
    const bytes = typeof content === "string" ? new TextEncoder().encode(content) : content;
    await Deno.writeFile(path, bytes);
    const words = args.map((word) => word === "FILE" ? path : word);
    return await run(...words, "-b", `127.0.0.1:${node.port}`).finally(() => Deno.remove(path));
  };
  return {
    withFile,
    import: (content: string, ...args: string[]) =>
      withFile(content, "import", "t", "FILE", ...args),
    produce: (content: string | Uint8Array, ...args: string[]) =>
      withFile(content, "produce", "t", "-f", "FILE", ...args),
    async register(type: string, text: string) {
      const { code, err } = await withFile(
        text,
        "schema",
        "register",
        "t-value",
        "FILE",
        "--type",
        type,
      );
      assertEquals(code, 0, err);
    },
    values: () => readValues(client, "t"),
    async records() {
      using cluster = node.broker.serviceHost.internalClient("test");
      return (await fetchRecords(cluster, "t", 0, 0)).records;
    },
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}

Deno.test("import: a fatal error late in a regular file writes nothing", async () => {
  await using fixture = await start();
  const { code, err } = await fixture.import(`key,value\n${"k,v\n".repeat(20_000)}k,"open\n`);
  assertEquals(code, 1);
  assertMatch(err, /^0 records written to t\.\ntakhin: line 20002: /);
  assertEquals((await fixture.import("key,value\n")).code, 1);
  assertEquals(await fixture.values(), []);
});

Deno.test("import: a dry run shows the records and writes nothing", async () => {
  await using fixture = await start();
  const table = ["--table", "--key-column", "id", "--type", "id:number"];
  const { code, out } = await fixture.import("id;name\n1;Ana\n", "--dry-run", ...table);
  assertEquals([code, out.split("\n")], [0, [
    "Format: csv, encoding: utf-8",
    'Separator: ";", columns: id, name',
    'Line 2: partition 0, key "1", value "{\\"id\\":1,\\"name\\":\\"Ana\\"}"',
    "Dry run: 1 record to write (0 tombstones), 0 rejected.",
    "",
  ]]);
  assertEquals(await fixture.values(), []);
  assertEquals((await fixture.import("", "--key-column", "id")).code, 2);
});

Deno.test("import: --resume writes only the rejected records after they are fixed", async () => {
  await using fixture = await start();
  const file = (second: string) => `{"value":"a"}\n${second}\n{"value":"c"}\n`;
  const { code, err } = await fixture.import(file('{"vlaue":"b"}'));
  const [, token] = /--resume (\S+)/.exec(err)!;
  assertEquals([code, (await fixture.import(file('{"value":"b"}'), "--resume", token)).code], [
    1,
    0,
  ]);
  assertEquals(await fixture.values(), ["a", "c", "b"]);
});

Deno.test("import: --resume fails if its token could not list all rejected records", async () => {
  await using fixture = await start();
  const file = (field: string) =>
    `{"value":"a"}\n{"${field}":"b"}\n`.repeat(MISSING_RANGES_MAX + 2) + '{"value":"c"}\n';
  const [, token] = /--resume (\S+)/.exec((await fixture.import(file("vlaue"))).err)!;
  const { code, err } = await fixture.import(file("value"), "--resume", token);
  assertMatch(err, /import those from a separate file/);
  assertEquals(code, 1);
});

Deno.test("produce --schema: selects a Protobuf message, and can put the ID in a header", async () => {
  await using fixture = await start();
  await fixture.register("PROTOBUF", PROTO);
  const cancelled = ["--schema", "t-value", "--message", "Cancelled"];
  await fixture.produce('{"id":7}\n', ...cancelled);
  await fixture.produce('{"value":{"id":7}}\n', "--json", ...cancelled, "--schema-id-in", "header");
  const [prefixed, { value, headers: [[name, id]] }] = await fixture.records();
  assertEquals(prefixed.value!.toHex(), "000000000102020807");
  assertEquals([value!.toHex(), new TextDecoder().decode(name)], ["0807", "__value_schema_id"]);
  assertMatch(id!.toHex(), /^01.{32}0202$/);
  const unknown = await fixture.produce("{}\n", "--schema", "t-value", "--message", "Paid");
  assertEquals(unknown.code, 2);
  assertMatch(unknown.err, /it has Created, Cancelled/);
});

Deno.test("produce --schema: rejects a line that is not UTF-8", async () => {
  await using fixture = await start();
  await fixture.register("AVRO", '"string"');
  const { code, err } = await fixture.produce(
    Uint8Array.of(0x5a, 0xfc, 0x0a),
    "--schema",
    "t-value",
  );
  assertEquals([code, await fixture.values()], [1, []]);
  assertMatch(err, /line 1: The value is not valid UTF-8/);
});

Deno.test("import: the Protobuf message of an old export is never guessed", async () => {
  await using fixture = await start();
  await fixture.register("PROTOBUF", PROTO);
  const exported = (data: string) =>
    `${JSON.stringify({ value: { encoding: "schema", data, schema: { id: 1 } } })}\n`;
  const { err } = await fixture.import(exported('{"id":7}') + exported('{"why":"x"}'));
  assertMatch(err, /line 1: .* set --message to .*: Created, Cancelled/);
  await fixture.import(exported('{"id":7}'), "--message", "Cancelled");
  assertEquals((await fixture.records()).map(({ value }) => value!.toHex().slice(10)), [
    "0202120178",
    "02020807",
  ]);
});

Deno.test("import: a quoted decimal is rejected, unless it is the raw form in an old export", async () => {
  await using fixture = await start();
  await fixture.register(
    "AVRO",
    '{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}',
  );
  for (const typed of ['"12"', "1234567"]) {
    assertEquals((await fixture.produce(`${typed}\n`, "--schema", "t-value")).code, 1, typed);
  }
  const value = { encoding: "schema", data: '"12"', schema: { id: 1 } };
  const original = formatOriginal(Uint8Array.of(0, 0, 0, 0, 1, 1), { text: "0.01", schemaId: 1 });
  const edited = await fixture.import(JSON.stringify({ value: { ...value, original } }));
  assertMatch(edited.err, /without quotes .*125\.94/);
  for (const options of [[], ["--schema", "t-value"]]) {
    const { code, err } = await fixture.import(JSON.stringify({ value }), ...options);
    assertEquals(code, 0, err);
    assertMatch(err, /raw bytes/);
  }
  const stored = (await fixture.records()).map(({ value }) => value!.toHex().slice(10));
  assertEquals(stored, ["3132", "3132"]);
});

Deno.test("produce: an invalid object is not stored as a string if the schema has no type", async () => {
  await using fixture = await start();
  await fixture.register("JSON", '{"properties":{"id":{"type":"integer"}}}');
  const { err } = await fixture.produce('{"id":"x"}\n{"id":1\n{"id":1}\n', "--schema", "t-value");
  assertEquals(await fixture.values(), ['\0\0\0\0\x01{"id":1}'], err);
});

Deno.test("import: a table takes its column types from an Avro schema, unless they are declared", async () => {
  await using cli = await start();
  const fields = [
    { name: "id", type: "long" },
    { name: "note", type: ["null", "string"], default: null },
  ];
  await cli.register("AVRO", JSON.stringify({ type: "record", name: "Order", fields }));
  const schema = ["--schema", "t-value"];
  const results = [
    await cli.import("id,note\n1,007\n2,\n", "--table", ...schema),
    await cli.import("id,note\n3,\n", "--table", "--type", "note:string", ...schema),
    await cli.produce('{"id":4}\n{"id":5,"note":"a"}\n', ...schema),
  ];
  for (const { code, err } of results) assertEquals(code, 0, err);
  assertEquals(
    (await cli.records()).map(({ value }) => value!.subarray(5).toHex()),
    ["020206303037", "0400", "060200", "0800", "0a020261"],
  );
  assertMatch((await cli.import('{"id":"6"}', "--table", ...schema)).err, /"id" must be a 64-bit/);
  for (const where of ["prefix", "header"]) {
    const options = ["--table", "--dry-run", "--schema-id-in", where, ...schema];
    const { out } = await cli.import("id,note\n7,\n", ...options);
    assertMatch(out, /value \[schema 1\] \{"id":7,"note":null\}/);
  }
});

Deno.test("produce: an invalid object or ambiguous number is not stored in the string branch of a union", async () => {
  await using cli = await start();
  await cli.register("AVRO", '["long","double","string"]');
  const { err } = await cli.produce('text\n{"strin":"a"}\n7\n', "--schema", "t-value");
  assertMatch(err, /line 2: .*\n.*line 3: .*more than one type.*\n1 record written/);
});

Deno.test("produce: says how to finish only if the input is a terminal", async () => {
  await using cli = await start();
  assertEquals((await cli.produce("a\n")).err, "1 record written to t.\n");
  const { prototype } = Deno.FsFile;
  const { isTerminal } = prototype;
  prototype.isTerminal = () => true;
  const { err } = await cli.produce("a\n").finally(() => prototype.isTerminal = isTerminal);
  assertMatch(err, /^Type one record per line\. Press Ctrl-.* to finish\.\n1 record written/);
});
