import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import type { RawConfig } from "../config/config_def.ts";
import { Decimal } from "../data/decimal.ts";
import { ConfigError, DataError } from "../data/errors.ts";
import type { SchemaAndValue } from "../data/record.ts";
import { type Schema, STRING } from "../data/schema.ts";
import type { Value } from "../data/value.ts";
import { Catalog } from "../plugins/catalog.ts";
import type { PluginContext } from "../plugins/plugin.ts";

async function open(name: string, config: RawConfig = {}) {
  const plugin = await new Catalog().require("converter", name).load();
  const converter = plugin.create(config, "value", {} as PluginContext);
  return {
    encode: (value: Value, schema: Schema | null = null) =>
      (converter.encode("t", schema, value) as Uint8Array | null)?.toHex() ?? null,
    decode: (hex: string | null) =>
      (converter.decode("t", hex === null ? null : Uint8Array.fromHex(hex)) as SchemaAndValue)
        .value,
  };
}

Deno.test("binary converters: values are big-endian, and another size or type is a DataError", async () => {
  const cases: [string, Value, string][] = [
    ["Boolean", true, "01"],
    ["Short", -2, "fffe"],
    ["Integer", 258, "00000102"],
    ["Long", -(2n ** 63n), "8000000000000000"],
    ["Float", 1.5, "3fc00000"],
    ["Double", -2, "c000000000000000"],
    ["ByteArray", Uint8Array.of(1, 2), "0102"],
  ];
  for (const [name, value, hex] of cases) {
    const { encode, decode } = await open(name);
    assertEquals([encode(value), decode(hex), encode(null), decode(null)], [
      hex,
      value,
      null,
      null,
    ]);
    assertThrows(() => encode("1"), DataError, `${name}Converter`);
    assertThrows(() => encode(value, STRING), DataError, "Invalid schema type");
    if (name !== "ByteArray") assertThrows(() => decode(`${hex}00`), DataError, "length");
  }
});

Deno.test("ShortConverter: a schemaless integer is accepted only if it fits", async () => {
  const { encode } = await open("Short");
  assertEquals(encode(32767n), "7fff");
  assertThrows(() => encode(32768n), DataError);
});

Deno.test("StringConverter: converter.encoding selects Java's character sets", async () => {
  const cases = [
    ["utf8", "61c3a9e282ac", "aé€"],
    ["ISO-8859-1", "61e93f", "aé?"],
    ["US-ASCII", "613f3f", "a??"],
    ["UTF-16", "feff006100e920ac", "aé€"],
    ["UTF-16LE", "6100e900ac20", "aé€"],
  ];
  for (const [encoding, hex, decoded] of cases) {
    const { encode, decode } = await open("String", { "converter.encoding": encoding });
    assertEquals([encode("aé€"), decode(hex)], [hex, decoded]);
  }
  const { encode, decode } = await open("String");
  assertEquals([encode("\ud800"), decode("efbbbfff")], ["3f", "\ufeff\ufffd"]);
  const plugin = await new Catalog().require("converter", "String").load();
  const create = () => plugin.create({ "converter.encoding": "x" }, "key", {} as PluginContext);
  assertThrows(create, ConfigError, "Use UTF-8");
});

Deno.test("SimpleHeaderConverter: keeps the digits and text that Java drops", async () => {
  const { decode } = await open("SimpleHeader");
  const parse = (text: string) => decode(new TextEncoder().encode(text).toHex());
  for (const text of ["12:30", "1,2", "[1] x", "2024-02-30", "[".repeat(10_000), "1e99999"]) {
    assertEquals(parse(text), text);
  }
  assertEquals(parse("1.23456789012"), 1.23456789012);
  assertEquals(parse("1.2345678901234567890123"), Decimal.parse("1.2345678901234567890123"));
  assertEquals(parse('[1,"a\\"b",null,0.1]'), [1n, 'a"b', null, 0.1]);
  assertEquals(parse("[16777217,0.5]"), [16777217n, 0.5]);
});
