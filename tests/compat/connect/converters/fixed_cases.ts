/** The cases that random generation does not reach: headers, and Avro from other producers. */
import avro from "avsc";
import { Buffer } from "node:buffer";
import type { ConverterCase } from "../../../support/connect/converter_cases.ts";

const HEADERS = [
  ...[
    "",
    " ",
    "abc",
    "a b",
    "true",
    " true",
    "false",
    "True",
    "true x",
    '"quoted"',
    "1a",
    "-",
    "+",
  ],
  ...["0", "-0", "007", "+5", "127", "128", "-32769", "2147483648", "9223372036854775807", " 12 "],
  ...[
    "9223372036854775808",
    "1.0",
    "1.",
    "1.5",
    "-.5",
    ".5",
    "1e3",
    "1e-3",
    "1e40",
    "1.2.3",
    "NaN",
  ],
  ...["2024-02-29", "13:14:15.678Z", "2024-02-29T13:14:15.678Z", "2024-02-29T13:14:15Z x"],
  ...["[1,2]", "[1, 300]", "[1,2.5]", '["a","b"]', "[true]", "[[1],[2]]", "[a]", "[1", "[1,,2]"],
  ...[
    '["2024-02-29"]',
    '{"a":1}',
    '{"a": 1, "b": 70000}',
    "{1:2}",
    '{"a":{"b":"c"}}',
    "{a:1}",
    '{"a"}',
  ],
  "550e8400-e29b-41d4-a716-446655440000",
];

const record = (name: string, fields: readonly object[], more = {}) => ({
  type: "record",
  name,
  fields,
  ...more,
});
const SUIT = { type: "enum", name: "Suit", doc: "A suit", symbols: ["A", "B"], default: "A" };
const HASH = { type: "fixed", name: "x.Hash", size: 2 };
const POINT = record("Point", [{ name: "x", type: "int", default: 1 }]);
const DECIMAL = { logicalType: "decimal", precision: 9, scale: 2 };

/** Each entry is a field's attributes and its value. */
const FIELDS: readonly (readonly [object, unknown])[] = [
  [{ type: SUIT }, "B"],
  [{ type: SUIT, default: "B", doc: "Its doc" }, "A"],
  [{ type: ["null", SUIT], default: null }, { "a.b.Suit": "B" }],
  [{ type: HASH, default: "\u00ff\u0001" }, Buffer.of(1, 2)],
  [{ type: { ...HASH, ...DECIMAL, size: 4 } }, Buffer.of(255, 255, 255, 1)],
  [{ type: { type: "bytes", ...DECIMAL }, default: "\u0001" }, Buffer.of(0, 128)],
  [{ type: { type: "int", logicalType: "date" }, default: 3 }, 19_000],
  [{ type: { type: "int", logicalType: "time-millis" } }, 5],
  [{ type: { type: "long", logicalType: "timestamp-millis" } }, -5],
  [{ type: { type: "long", logicalType: "timestamp-micros" } }, 5],
  [{ type: { type: "string", logicalType: "uuid", "avro.java.string": "String" } }, "u"],
  [{ type: ["string", "null"], default: "s" }, null],
  [{ type: ["int"] }, { int: 4 }],
  [{ type: ["null", "int", "string"], default: null }, { string: "s" }],
  [{ type: ["null", "int", "string"] }, null],
  [{ type: ["long", "double", "boolean", "bytes"] }, { double: 1.5 }],
  [{ type: ["string", POINT, HASH] }, { "a.b.Point": { x: 2 } }],
  [{ type: ["int", SUIT] }, { "a.b.Suit": "B" }],
  [{ type: [{ type: "array", items: "int" }, { type: "map", values: "long" }] }, { map: { k: 1 } }],
  [{ type: { type: "array", items: ["null", POINT] }, default: [] }, [null, {
    "a.b.Point": { x: 1 },
  }]],
  [{ type: { type: "map", values: "float" }, default: { k: 1.5 } }, { a: 0.25 }],
  [{ type: "double", default: 1 }, 2],
  [{ type: "long", default: 5 }, 2],
  [{ type: "null" }, null],
];

const CONFIGS: readonly Record<string, string>[] = [
  {},
  { "enhanced.avro.schema.support": "true" },
  { "connect.meta.data": "false", "flatten.singleton.unions": "false" },
];

export const FIXED_CASES: readonly ConverterCase[] = [
  ...HEADERS.map((input) => ({ kind: "header", input } as const)),
  ...FIELDS.flatMap(([attributes, f]) => {
    const schema = record("R", [{ name: "f", ...attributes }], { namespace: "a.b", doc: "An R" });
    const type = avro.Type.forSchema(schema as avro.Schema, { wrapUnions: true });
    const hex = type.toBuffer({ f }).toString("hex");
    return CONFIGS.map((
      config,
    ) => ({ kind: "avro", input: JSON.stringify(schema), hex, config } as const));
  }),
];
