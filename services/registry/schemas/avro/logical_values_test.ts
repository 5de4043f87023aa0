import { assertEquals, assertThrows } from "../../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { SchemaDataError } from "../parsed_schema.ts";
import { parseAvroSchema } from "./avro_schema.ts";

const LOGICAL = { logicalTypes: true };

const parse = (schema: unknown) =>
  parseAvroSchema({ text: JSON.stringify(schema), references: [] });
const of = (type: string, logicalType: string) => ({ type, logicalType });
const fixed = (size: number, logicalType: string) => ({
  ...of("fixed", logicalType),
  name: "F",
  size,
});
const bytesJson = (hex: string) => JSON.stringify(String.fromCharCode(...Uint8Array.fromHex(hex)));

const PRICE = { ...of("bytes", "decimal"), precision: 6, scale: 2 };
const WIDE = { ...fixed(16, "decimal"), precision: 38, scale: 9 };
const BIG = of("bytes", "big-decimal");
const DATE = of("int", "date");
const MILLIS = of("long", "timestamp-millis");
const NANOS = of("long", "timestamp-nanos");
const LOCAL = of("long", "local-timestamp-micros");
const UUID = fixed(16, "uuid");
const DURATION = fixed(12, "duration");

/** A schema, a raw form, and the readable form of the same value. */
const FORMS: readonly (readonly [unknown, string, string])[] = [
  [PRICE, bytesJson("0c1b"), "30.99"],
  [PRICE, bytesJson("00"), "0.00"],
  [PRICE, bytesJson("80"), "-1.28"],
  [PRICE, bytesJson("0080"), "1.28"],
  [PRICE, bytesJson("3100"), "125.44"],
  [WIDE, bytesJson("ff".repeat(16)), "-0.000000001"],
  [WIDE, bytesJson("4b3b4ca85a86c47a098a223fffffffff"), `${"9".repeat(29)}.999999999`],
  [BIG, bytesJson("04009604"), "1.50"],
  [BIG, bytesJson("02fb03"), "-5e2"],
  [DATE, "20813", '"2026-12-26"'],
  [DATE, "-719528", '"0000-01-01"'],
  [DATE, "2932896", '"9999-12-31"'],
  [of("int", "time-millis"), "86399999", '"23:59:59.999"'],
  [of("long", "time-micros"), "1", '"00:00:00.000001"'],
  [MILLIS, "-1", '"1969-12-31T23:59:59.999Z"'],
  [of("long", "timestamp-micros"), "253402300799999999", '"9999-12-31T23:59:59.999999Z"'],
  [NANOS, "9223372036854775807", '"2262-04-11T23:47:16.854775807Z"'],
  [NANOS, "-9223372036854775808", '"1677-09-21T00:12:43.145224192Z"'],
  [of("long", "local-timestamp-millis"), "0", '"1970-01-01T00:00:00.000"'],
  [LOCAL, "1", '"1970-01-01T00:00:00.000001"'],
  [of("long", "local-timestamp-nanos"), "1", '"1970-01-01T00:00:00.000000001"'],
  [UUID, bytesJson("123e4567e89b12d3a456426614174000"), '"123e4567-e89b-12d3-a456-426614174000"'],
  [
    DURATION,
    bytesJson("0100000002000000ffffffff"),
    '{"months":1,"days":2,"milliseconds":4294967295}',
  ],
];

/** Puts a type, and the JSON of one of its values, in a union in a map in an array in a record. */
const nested = (type: unknown) => ({
  type: "record",
  name: "R",
  fields: [{ name: "a", type: { type: "array", items: { type: "map", values: ["null", type] } } }],
});
function nestedJson(schema: unknown, json: string): string {
  const { name, type } = schema as { name?: string; type: string };
  return `{"a":[{"k":{"${name ?? type}":${json}},"none":null}]}`;
}

Deno.test("Avro logical types: raw and readable forms encode to the same bytes, at any depth", () => {
  for (const [type, raw, readable] of FORMS) {
    const cases = [
      [parse(type), raw, readable],
      [parse(nested(type)), nestedJson(type, raw), nestedJson(type, readable)],
    ] as const;
    for (const [schema, raw, readable] of cases) {
      const payload = schema.fromJson(raw);
      assertEquals(schema.toJson(payload), raw);
      assertEquals(schema.toJson(payload, LOGICAL), readable);
      assertEquals(schema.fromJson(readable, LOGICAL), payload, readable);
      assertEquals(schema.fromJson(raw, LOGICAL), payload, raw);
      assertThrows(() => schema.fromJson(readable), SchemaDataError);
    }
  }
});

Deno.test("Avro logical types: other spellings of a value are accepted", () => {
  const cases = [
    [PRICE, "30.9", "30.90"],
    [PRICE, "3.09900e1", "30.99"],
    [PRICE, "1E3", "1000.00"],
    [PRICE, "-0e999999999", "0.00"],
    [MILLIS, '"2026-01-01T01:30:00+02:00"', '"2025-12-31T23:30:00.000Z"'],
    [MILLIS, '"2026-01-01 00:00:00.120000-0530"', '"2026-01-01T05:30:00.120Z"'],
    [LOCAL, '"2024-02-29T12:30"', '"2024-02-29T12:30:00.000000"'],
  ] as const;
  for (const [type, written, shown] of cases) {
    const schema = parse(type);
    assertEquals(schema.toJson(schema.fromJson(written, LOGICAL), LOGICAL), shown);
  }
});

Deno.test("Avro logical types: a value that would be rounded or guessed at is rejected", () => {
  const cases = [
    [PRICE, "30.991", "0.001", "10000", "1e999999999", "1e-999999999", '"30.99"', "true"],
    [PRICE, '"12"', '"-5"', '"1e3"', '"30,99"', '" 7"', '"$12"', '"12 EUR"', '""'],
    [WIDE, '"1234567890123456"'],
    [BIG, '"12"', "1e99999999999", "9".repeat(1001)],
    [DATE, '"2026-02-29"', '"2026-13-01"', '"26.12.2026"', '"2026-12-26T00:00:00Z"'],
    [of("int", "time-millis"), '"24:00:00"', '"23:59:60"', '"00:00:00.0001"'],
    [MILLIS, '"2026-01-01T00:00:00"', '"2026-01-01T00:00:00.0001Z"', '"2026-01-01"', "1.5"],
    [NANOS, '"2262-04-11T23:47:16.854775808Z"'],
    [LOCAL, '"2026-01-01T00:00:00Z"'],
    [UUID, '"123e4567-e89b-12d3-a456-42661417400g"'],
    [DURATION, '{"months":1}', '{"months":-1,"days":0,"milliseconds":0}', '"P1Y2M3DT4H5M"'],
  ] as const;
  for (const [type, ...values] of cases) {
    const schema = parse(nested(type));
    for (const json of values) {
      assertThrows(
        () => schema.fromJson(nestedJson(type, json), LOGICAL),
        SchemaDataError,
        "a[0].k",
      );
    }
  }
});

Deno.test("Avro logical types: out-of-range values and invalid logical types keep the raw form", () => {
  const cases = [
    [PRICE, bytesJson("0f4240")],
    [PRICE, '""'],
    [{ ...PRICE, precision: 100_000 }, bytesJson("7f".repeat(1000))],
    [{ ...PRICE, scale: 7 }, bytesJson("01")],
    [of("bytes", "decimal"), bytesJson("01")],
    [{ ...fixed(1, "decimal"), precision: 3 }, bytesJson("01")],
    [BIG, bytesJson("0201")],
    [BIG, bytesJson("02010000")],
    [DATE, "2932897"],
    [DATE, "-719529"],
    [of("long", "date"), "1"],
    [of("int", "time-millis"), "86400000"],
    [of("long", "time-micros"), "-1"],
    [MILLIS, "9223372036854775807"],
    [of("int", "timestamp-millis"), "1"],
    [of("long", "unknown"), "1"],
    [fixed(2, "uuid"), '"ab"'],
    [fixed(2, "duration"), '"ab"'],
  ] as const;
  for (const [type, raw] of cases) {
    const schema = parse(type);
    assertEquals(schema.toJson(schema.fromJson(raw), LOGICAL), raw);
  }
});

Deno.test("Avro logical types: random values round-trip through their readable form", () => {
  const random = new SeededRandom(28);
  const below = (limit: number) => Math.floor(random.fraction() * limit);
  const integer = (bits: number) =>
    String(BigInt.asIntN(1 + below(bits), BigInt(`0x${random.bytes(8).toHex()}`)));
  for (const type of new Set(FORMS.map(([type]) => type))) {
    const { type: kind, size } = type as { type: string; size?: number };
    const schema = parse(nested(type));
    for (let i = 0; i < 200; i++) {
      const raw = kind === "int" || kind === "long"
        ? integer(kind === "int" ? 32 : 64)
        : bytesJson(random.bytes(size ?? below(5)).toHex());
      const payload = schema.fromJson(nestedJson(type, raw));
      const readable = schema.toJson(payload, LOGICAL);
      // A value out of range is shown in its raw form, which may look like a quoted number.
      const isRaw = readable === schema.toJson(payload);
      const written = schema.fromJson(readable, { logicalTypes: !isRaw });
      assertEquals(schema.toJson(written, LOGICAL), readable);
      // A decimal on `bytes` may have redundant leading bytes, which are not part of its value.
      if (kind !== "bytes") assertEquals(written, payload, readable);
    }
  }
  const big = parse(BIG);
  for (let i = 0; i < 200; i++) {
    const json = `${integer(64)}.${String(below(1e9)).padStart(below(20), "0")}`;
    assertEquals(big.toJson(big.fromJson(json, LOGICAL), LOGICAL), json);
  }
});
