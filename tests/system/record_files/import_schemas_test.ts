/** An export is imported with a schema that reads it as the source did, or not at all. */
import { lines } from "../../../cli/testing/run.ts";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import type { SchemaType } from "../../../services/registry/schemas/parsed_schema.ts";
import { RecordFilesFixture } from "./fixture.ts";
import { asOlderExport, encode, withPrefix } from "./samples.ts";

const ORDER = '{"quantity":3,"cents":1999}';

/** A schema with two integer fields, so that any of them can decode the data of another. */
function schemaOf(type: SchemaType, name: string, first: string, second: string) {
  const integer = { type: "integer" };
  const text = {
    AVRO: JSON.stringify({
      type: "record",
      name,
      fields: [first, second].map((name) => ({ name, type: "int" })),
    }),
    PROTOBUF: `syntax = "proto3"; message ${name} { int32 ${first} = 1; int32 ${second} = 2; }`,
    JSON: JSON.stringify({ title: name, properties: { [first]: integer, [second]: integer } }),
  }[type];
  return { type, text };
}

const orderSchema = (type: SchemaType) => schemaOf(type, "Order", "quantity", "cents");
const sensorSchema = (type: SchemaType) => schemaOf(type, "Reading", "sensor", "celsius");

async function produce(
  fixture: RecordFilesFixture,
  topic: string,
  text: string,
  ...args: string[]
) {
  await fixture.output("produce", topic, "-f", await fixture.save(text), ...args);
}

/** Every form of an export: current, from version 0.4.0, and without the original bytes. */
async function exportsOf(fixture: RecordFilesFixture, topic: string): Promise<string[]> {
  const files = [
    await fixture.output("export", topic),
    await fixture.output("export", topic, "--format", "csv"),
    await fixture.output("consume", topic, "--json", "--schema"),
  ];
  const older = files.map(asOlderExport);
  return [...files, ...older, older[0].replace(/,"original":"[^"]+"/g, "")];
}

/** The distinct keys and values of a topic, each as its schema ID and its JSON. */
async function decoded(fixture: RecordFilesFixture, topic: string): Promise<string[]> {
  const records = lines(await fixture.output("consume", topic, "--json", "--schema"));
  const parts = records.map((line) => JSON.parse(line)).flatMap((record) =>
    ["key", "value"].filter((part) => record[part] !== null)
      .map((part) => `${record[`${part}Schema`]?.id} ${JSON.stringify(record[part])}`)
  );
  return [...new Set(parts)];
}

for (const type of ["AVRO", "PROTOBUF", "JSON"] as const) {
  Deno.test(`import: ${type} data is refused until its subject has the schema, and then gets its ID`, async () => {
    await using source = await RecordFilesFixture.start();
    await using target = await RecordFilesFixture.start();
    for (const part of ["key", "value"]) await source.register(orderSchema(type), `orders-${part}`);
    for (const where of ["prefix", "header"]) {
      const options = ["--schema", "orders-value", "--key-schema", "orders-key"];
      await produce(source, "orders", ORDER, "--key", ORDER, ...options, "--schema-id-in", where);
    }
    const files = await exportsOf(source, "orders");
    await target.createTopic("copy");
    const assertRefused = async (part: string) => {
      for (const file of files) {
        const { code, err } = await target.import("copy", file);
        assertEquals(code, 1, file);
        assertMatch(err, new RegExp(`^0 records written.*\n.* under the subject copy-${part}`));
      }
      assertEquals((await target.upload("copy", files[0])).status, 409);
      assertEquals(await target.read("copy"), []);
    };
    await assertRefused("key"); // The ID means nothing.
    await target.register(sensorSchema(type), "sensors-value");
    await assertRefused("key"); // The ID means another schema.
    const { id } = await target.register(orderSchema(type), "copy-key");
    await assertRefused("value");
    await target.register(orderSchema(type), "copy-value");
    for (const file of files) {
      assertEquals((await target.import("copy", file)).err, "2 records written to copy.\n");
    }
    assertEquals((await target.upload("copy", files[0])).body.written, 2);
    await produce(target, "copy", files[2], "--json");
    assertEquals(await decoded(target, "copy"), [`${id} ${ORDER}`]);

    await source.createTopic("copy");
    for (const file of files) {
      assertEquals((await source.import("copy", file)).err, "2 records written to copy.\n");
    }
    assertEquals(await decoded(source, "copy"), [`1 ${ORDER}`]);
  });
}

Deno.test("import: a schema with the same text, ID and subject is not trusted if its reference differs", async () => {
  await using source = await RecordFilesFixture.start();
  await using target = await RecordFilesFixture.start();
  const list = (version: number) => ({
    type: "AVRO" as const,
    text: '{"type":"array","items":"Item"}',
    references: [{ name: "Item", subject: "item", version }],
  });
  const item = schemaOf("AVRO", "Item", "quantity", "cents");
  await source.register(item, "item");
  await target.register(schemaOf("AVRO", "Item", "cents", "quantity"), "item");
  for (const fixture of [source, target]) await fixture.register(list(1), "t-value");
  // The first record reads the same with both schemas.
  await produce(source, "t", `[]\n[${ORDER}]\n`, "--schema", "t-value");
  const files = (await exportsOf(source, "t")).slice(0, -1);
  await target.createTopic("t");
  for (const file of files) assertEquals((await target.import("t", file)).code, 1, file);
  assertEquals(await target.read("t"), []);

  await target.register(item, "item");
  const { id } = await target.register(list(2), "t-value");
  for (const file of files) assertEquals((await target.import("t", file)).code, 0, file);
  assertEquals((await decoded(target, "t")).filter((each) => each.includes("cents")), [
    `${id} [${ORDER}]`,
  ]);
});

Deno.test("import: a schema that differs only in its documentation matches, and --schema overrides", async () => {
  await using source = await RecordFilesFixture.start();
  await using target = await RecordFilesFixture.start();
  const order = orderSchema("AVRO");
  await source.register(order, "orders-value");
  await produce(source, "orders", ORDER, "--schema", "orders-value");
  const file = await source.output("export", "orders");
  await target.register(schemaOf("AVRO", "Order", "cents", "quantity"), "swapped");
  await target.register({ ...order, text: order.text.replace("{", '{"doc":"x",') }, "orders-value");
  await target.createTopic("t");
  await target.import("t", file);
  await target.import("t", file, "--schema", "swapped");
  assertEquals(await decoded(target, "t"), [`2 ${ORDER}`, '1 {"cents":1999,"quantity":3}']);
});

Deno.test("import: an edited schema ID selects that schema, and an invalid edit rejects its record", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fixture.register(orderSchema("AVRO"), "t-value");
  await fixture.register(schemaOf("AVRO", "Order", "cents", "quantity"), "swapped");
  await produce(fixture, "t", ORDER, "--schema", "t-value");
  const file = await fixture.output("export", "t");
  const edited = file.replace("1999", "true") + file.replace('"id":1', '"id":2');
  assertMatch(
    (await fixture.import("t", edited)).err,
    /line 1: .* does not match schema 1.*\n1 record/,
  );
  assertEquals(await decoded(fixture, "t"), [`1 ${ORDER}`, '2 {"cents":1999,"quantity":3}']);
});

Deno.test("import: bytes without a description are refused only if the topic's subject reads them otherwise", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fixture.register(sensorSchema("AVRO"), "sensors-value");
  await fixture.register(orderSchema("AVRO"), "orders-value");
  const fileOf = (...values: Uint8Array[]) =>
    values.map((bytes) =>
      JSON.stringify({ keyBase64: bytes.toBase64(), valueBase64: bytes.toBase64() })
    )
      .join("\n");
  const order = (id: number) => withPrefix(id, [encode(""), Uint8Array.fromHex("069e1f")]);
  // Big-endian integers and a short record that start like the IDs 0, 1 and 9.
  const binary = ["0000000000000007", "00000000010000ff", "0000000009"].map((hex) =>
    Uint8Array.fromHex(hex)
  );
  for (const topic of ["orders", "plain"]) await fixture.createTopic(topic);
  for (
    const [topic, file] of [["orders", fileOf(...binary, order(2))], [
      "plain",
      fileOf(...binary, order(9)),
    ]]
  ) {
    assertEquals((await fixture.import(topic, file)).err, `4 records written to ${topic}.\n`);
  }
  for (const id of [1, 9]) {
    const { err } = await fixture.import("orders", fileOf(order(id)));
    assertMatch(
      err,
      new RegExp(`^0 records written.*\n.*value has schema ID ${id}.*takhin export`),
    );
  }
});

for (const type of ["AVRO", "PROTOBUF"] as const) {
  Deno.test(`import: ${type} bytes from another cluster are refused if their ID belongs to another topic`, async () => {
    await using source = await RecordFilesFixture.start();
    await using target = await RecordFilesFixture.start();
    await source.register(orderSchema(type), "orders-value");
    await target.register(sensorSchema(type), "sensors-value");
    await produce(source, "orders", ORDER, "--schema", "orders-value");
    const bytesOf = async (topic: string) => [
      await source.output("export", topic, "--value-as", "base64"),
      await source.output("consume", topic, "--json"),
    ];
    await produce(target, "orders", "a test record");
    for (const file of await bytesOf("orders")) {
      const { err } = await target.import("orders", file);
      assertMatch(err, /^0 records written.*\n.*schema ID 1.*sensors-value.*takhin export/);
      assertEquals((await target.upload("orders", file)).status, 409);
    }
    assertEquals((await target.read("orders")).length, 1);

    // Within one cluster, even the copy of a copy has no subject that shows its schema.
    for (const [from, to] of [["orders", "copy"], ["copy", "second"]]) {
      await source.createTopic(to);
      for (const file of await bytesOf(from)) assertEquals((await source.import(to, file)).code, 0);
    }
    assertEquals(await decoded(source, "second"), [`1 ${ORDER}`]);

    // Some of these big-endian integers are valid data of the schema with ID 1.
    const integers = ["ffffff", "069e1f", "000803"].map((hex) =>
      JSON.stringify({
        topic: "ids",
        valueBase64: Uint8Array.fromHex(`0000000001${hex}`).toBase64(),
      })
    );
    await target.createTopic("ids");
    assertEquals((await target.import("ids", integers.join("\n"))).code, 0);
    const [file] = await bytesOf("orders");
    assertEquals((await target.import("ids", file.replace('"topic":"orders",', ""))).code, 0);
  });
}
