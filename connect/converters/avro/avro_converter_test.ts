import avro from "avsc";
import { asBuffer } from "../../../lib/bytes.ts";
import {
  assertEquals,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "../../../lib/testing/assert.ts";
import { checkConfig, parseConfig, type RawConfig } from "../../config/config_def.ts";
import { Decimal } from "../../data/decimal.ts";
import { DataError } from "../../data/errors.ts";
import { decimalSchema, type Schema, STRING, type StructSchema } from "../../data/schema.ts";
import { Struct } from "../../data/value.ts";
import type { PluginContext, SchemaRegistry } from "../../plugins/plugin.ts";
import { avroConverter } from "./avro_converter.ts";
import { compileAvro } from "./avro_encoder.ts";
import { AVRO_MAPPING_CONFIG } from "./avro_options.ts";

const INT: Schema = { type: "int32", optional: false };

function struct(name: string, fields: Record<string, Schema>): StructSchema {
  const list = Object.entries(fields).map(([name, schema]) => ({ name, schema }));
  return { type: "struct", optional: false, name, fields: list };
}

/** A registry whose IDs are the positions in `schemas`, and whose latest version is the last. */
function open(config: RawConfig = {}, given: readonly unknown[] = []) {
  const schemas = given.map((schema) => JSON.stringify(schema));
  const subjects: string[] = [];
  const byId = <Id extends number | string>(id: Id) =>
    Promise.resolve(
      id in schemas ? { id, type: "AVRO", schema: schemas[Number(id)], references: [] } : null,
    );
  const registry: SchemaRegistry = {
    register(subject, schema) {
      subjects.push(subject);
      return Promise.resolve(schemas.push(schema) - 1);
    },
    find: () => Promise.resolve(null),
    versionOf: () => Promise.resolve(null),
    byId,
    latest: () => byId(schemas.length - 1),
  };
  const converter = avroConverter.create(config, "value", { registry } as PluginContext);
  const decode = async (hex: string) => await converter.decode("t", Uint8Array.fromHex(hex));
  return { converter, decode, schemas, subjects };
}

const record = (...fields: object[]) => ({ type: "record", name: "R", fields });

Deno.test("AvroConverter: registers a schema once per subject, then encodes without waiting", async () => {
  const { converter, schemas, subjects } = open();
  const schema = struct("shop.Order", { id: INT, note: STRING });
  const value = new Struct(schema, [-3, "é"]);
  const bytes = (await converter.encode("orders", schema, value))!;
  const type = avro.Type.forSchema(JSON.parse(schemas[0]));
  assertEquals({ ...type.fromBuffer(asBuffer(bytes.subarray(5))) }, { id: -3, note: "é" });
  assertEquals(converter.encode("orders", schema, value), bytes);
  assertEquals(await converter.encode("orders", { ...schema }, value), bytes);
  assertEquals(
    (await converter.encode("other", schema, value))!.toHex().slice(0, 10),
    "0000000001",
  );
  assertEquals(subjects, ["orders-value", "other-value"]);
  assertEquals(await converter.decode("orders", bytes), { schema, value });
  assertEquals(converter.encode("orders", null, null), null);
});

Deno.test("AvroConverter: the record name strategies need a struct", async () => {
  const schema = struct("shop.Order", {});
  for (const [strategy, subject] of [["Record", "shop.Order"], ["TopicRecord", "t-shop.Order"]]) {
    const { converter, subjects } = open({
      "value.subject.name.strategy":
        `io.confluent.kafka.serializers.subject.${strategy}NameStrategy`,
    });
    await converter.encode("t", schema, new Struct(schema, []));
    assertEquals(subjects, [subject]);
    await assertRejects(async () => await converter.encode("t", STRING, ""), DataError, "struct");
  }
});

Deno.test("AvroConverter: top-level bytes and decimals have no length prefix", async () => {
  const { converter, decode } = open();
  const bytes = new Uint8Array(200).fill(7);
  const encoded = await converter.encode("t", { type: "bytes", optional: false }, bytes);
  assertEquals(encoded!.toHex(), `0000000000${bytes.toHex()}`);
  assertEquals((await decode(encoded!.toHex())).value, bytes);
  const decimal = Decimal.parse("1.28");
  assertEquals((await converter.encode("t", decimalSchema(2), decimal))!.toHex(), "00000000010080");
  assertEquals((await decode("00000000010080")).value, decimal);
});

Deno.test("AvroConverter: use.latest.version writes by field name, and drops fields only if lenient", async () => {
  const latest = record({ name: "b", type: "string", default: "x" }, { name: "a", type: "long" });
  const config = { "auto.register.schemas": "false", "use.latest.version": "true" };
  const encode = async (config: RawConfig, fields: Record<string, Schema>) => {
    const schema = struct("Other", fields);
    const value = new Struct(schema, schema.fields.map(() => 1));
    return (await open(config, ["int", latest]).converter.encode("t", schema, value))!.toHex();
  };
  assertEquals(await encode(config, { a: INT }), "0000000001027802");
  await assertRejects(() => encode(config, { a: INT, c: INT }), DataError, "R has no such field");
  await assertRejects(() => encode(config, {}), DataError, "has no default");
  await assertRejects(() => encode(config, { a: INT, b: INT }), DataError, "int32, not string");
  const lenient = { ...config, "latest.compatibility.strict": "false" };
  assertEquals(await encode(lenient, { a: INT, c: INT }), "0000000001027802");
  const unpinned = { "auto.register.schemas": "false" };
  await assertRejects(() => encode(unpinned, { a: INT }), DataError, "t-value does not have");
  assertEquals(await encode({ ...unpinned, "use.schema.id": "1" }, { a: INT }), "0000000001027802");
});

Deno.test("AvroConverter: use.latest.version reads an old record as the latest version", async () => {
  const { decode } = open({ "use.latest.version": "true" }, [
    record({ name: "old", type: "int" }, { name: "removed", type: "int" }),
    record(
      { name: "added", type: ["null", "int"], default: null },
      { name: "renamed", type: "long", aliases: ["old"] },
    ),
  ]);
  assertEquals(((await decode("00000000000406")).value as Struct).values, [null, 2n]);
});

Deno.test("AvroConverter: corrupt data is a DataError and allocates a bounded amount", async () => {
  const array = (items: unknown) => ({ type: "array", items });
  const { decode } = open({}, ["string", array(record()), ["null", "int"], "long", array("int")]);
  const cases = [
    ["7b7d", "Unknown magic byte"],
    ["0000000009", "schema 9 not found"],
    ["00000000000861", "truncated"],
    ["000000000001", "truncated"],
    ["0000000001feffffff0f", "more items"],
    ["000000000204", "out of range"],
    ["000000000202ffffffff7f", "32 bits"],
    [`0000000003${"ff".repeat(9)}02`, "64 bits"],
  ];
  for (const [hex, message] of cases) await assertRejects(() => decode(hex), DataError, message);
  // The first block has a negative count, followed by its size.
  assertEquals((await decode("000000000403040204020600")).value, [1, 2, 3]);
});

Deno.test("AvroConverter: recursive and exponentially growing schemas are a DataError", async () => {
  let doubled: object = { type: "record", name: "T0", fields: [] };
  for (let i = 1; i < 40; i++) {
    const fields = [{ name: "a", type: doubled }, { name: "b", type: `T${i - 1}` }];
    doubled = { type: "record", name: `T${i}`, fields };
  }
  const { decode } = open({}, [record({ name: "next", type: ["null", "R"] }), doubled]);
  await assertRejects(() => decode("000000000000"), DataError, "R is recursive");
  await assertRejects(() => decode("0000000001"), DataError, "more than 50000 types");
});

Deno.test("compileAvro: invalid names and two definitions of a name are rejected with the fix", () => {
  const options = parseConfig(AVRO_MAPPING_CONFIG, {});
  const compile = (fields: Record<string, Schema>) => () =>
    compileAvro(struct("R", fields), options);
  assertThrows(compile({ "unit price": INT }), DataError, "scrub.invalid.names=true");
  const conflict = { a: struct("S", { x: INT }), b: struct("S", { x: STRING }) };
  assertThrows(compile(conflict), DataError, "one definition for each name");
});

Deno.test("AvroConverter: validation rejects unsupported keys, and hides a malformed URL", () => {
  const problems = checkConfig(avroConverter.config, {
    "schema.registry.url": "user:secret@registry:8081",
    "schema.registry.ssl.truststore.location": "/etc/truststore.jks",
    "generalized.sum.type.support": "true",
  });
  assertEquals(problems.length, 3);
  assertStringIncludes(problems[0].message, "must start with http://");
  assertEquals(JSON.stringify(problems).includes("secret"), false);
});

Deno.test("AvroConverter: a schema ID header overrides the prefix, unless it is configured not to", async () => {
  const read = async (name: string) => {
    const config = {
      "value.schema.id.deserializer": name &&
        `io.confluent.kafka.serializers.schema.id.${name}SchemaIdDeserializer`,
    };
    const { converter } = open(config, ["int", "string"]);
    const header = Uint8Array.fromHex("0000000001");
    return (await converter.decode("t", Uint8Array.fromHex("000000000002"), header)).value;
  };
  assertEquals(await Promise.all(["", "Dual", "Prefix", "prefix"].map(read)), ["", "", 1, 1]);
});

Deno.test("AvroConverter: use.latest.version writes a union of an enum and a string", async () => {
  const config = { "auto.register.schemas": "false", "use.latest.version": "true" };
  const { converter, decode } = open(config, [[
    { type: "enum", name: "E", symbols: ["A"] },
    "string",
  ]]);
  for (const hex of ["00000000000000", "0000000000020241"]) {
    const { schema, value } = await decode(hex);
    assertEquals((await converter.encode("t", schema, value))!.toHex(), hex);
  }
});

Deno.test("AvroConverter: a union with several enums or strings maps back to a valid schema", async () => {
  const [a, b] = ["A", "B"].map((name) => ({ type: "enum", name, symbols: [name] }));
  for (const type of [[a, "string"], ["string", a, "null"], [a, b]]) {
    for (const hasMetadata of ["true", "false"]) {
      const given = [record({ name: "u", type })];
      const { converter, decode, schemas } = open({ "connect.meta.data": hasMetadata }, given);
      const read = (id: number, bytes: Uint8Array) =>
        JSON.stringify(avro.Type.forSchema(JSON.parse(schemas[id])).fromBuffer(asBuffer(bytes)));
      for (const hex of ["0000", "0200"]) {
        const { schema, value } = await decode(`0000000000${hex}`);
        const bytes = (await converter.encode("t", schema, value))!;
        assertEquals(read(1, bytes.subarray(5)), read(0, Uint8Array.fromHex(hex)));
      }
    }
  }
});
