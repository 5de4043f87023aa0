import { assert } from "../../../lib/testing/assert.ts";
import { parseAvroSchema } from "./avro/avro_schema.ts";
import { parseJsonSchema } from "./json/mod.ts";
import type { ResolvedReference, SchemaType } from "./parsed_schema.ts";
import { parseProtobufSchema } from "./protobuf/mod.ts";
import { storedBytesMin } from "./stored_size.ts";

const PARSERS = { AVRO: parseAvroSchema, JSON: parseJsonSchema, PROTOBUF: parseProtobufSchema };

/** Returns the bound as a fraction of the smaller of the canonical and the normalized size. */
function ratio(type: SchemaType, text: string, references: ResolvedReference[] = []): number {
  const source = { text, references, isStored: true };
  const parsed = PARSERS[type](source);
  const sizes = [parsed.canonical, parsed.normalized()].map((each) => JSON.stringify(each).length);
  return storedBytesMin(type, source) / Math.min(...sizes);
}

const LONG = "x".repeat(1000);
const NUMBERS = Array.from({ length: 100 }, (_, i) => i + 1);
const record = (fields: unknown[], name = "R") => JSON.stringify({ type: "record", name, fields });
const proto = (body: string) => `syntax = "proto3"; message A { ${body} }`;

Deno.test("storedBytesMin() does not count what the canonical form drops", () => {
  const fixed = { type: "fixed", name: "F", size: 1, doc: LONG };
  const declarations = NUMBERS.map((i) => `int32 f${i} = ${i};`).join(" ");
  const cases: [SchemaType, string, ResolvedReference[]?][] = [
    ["JSON", `{"title":"${LONG}",   "title":"${"\\u0041".repeat(100)}"}`],
    ["JSON", `{"default":[0e${"0".repeat(100)}1, 1e20, -0, [], {}, null]}`],
    ["AVRO", `/* ${LONG} */ {"type":"int","doc":"${LONG}","name":"${LONG}"} // "${LONG}"`],
    ["AVRO", record([{ name: "a", type: fixed }, { name: "b", type: fixed }])],
    ["AVRO", record([{ name: "a", type: fixed }]), [{ name: "F", text: JSON.stringify(fixed) }]],
    [
      "AVRO",
      record(NUMBERS.map((i) => ({ name: `f${i}`, type: `${LONG}.R`, doc: "" })), `${LONG}.R`),
    ],
    ["AVRO", JSON.stringify({ ...fixed, symbols: [LONG], fields: [{ name: LONG, type: "int" }] })],
    ["PROTOBUF", proto(`/* ; ${declarations} */ // ; ${declarations}\n ${";".repeat(1000)}`)],
    [
      "PROTOBUF",
      proto(`// it's\n /* " */ int32 a = ${"0".repeat(1000)}1; /* ' ; ${declarations} */`),
    ],
    ["PROTOBUF", proto(`option (${LONG.slice(900)}) = "//"; /* \n ; ${declarations} */`)],
  ];
  for (const [type, text, references] of cases) assert(ratio(type, text, references) <= 1, text);
});

Deno.test("storedBytesMin() is close to the stored size of a typical schema", () => {
  const properties = Object.fromEntries(NUMBERS.map((i) => [`f${i}`, { type: "string" }]));
  const ratios = [
    ratio("JSON", JSON.stringify({ properties }, null, 2)),
    ratio(
      "AVRO",
      record(NUMBERS.map((i) => ({ name: `f${i}`, type: ["null", "int"], default: null }))),
    ),
    ratio("PROTOBUF", proto(NUMBERS.map((i) => `string f${i} = ${i};`).join("\n"))),
  ];
  assert(ratios.every((each) => each > 0.9 && each <= 1), String(ratios));
});
