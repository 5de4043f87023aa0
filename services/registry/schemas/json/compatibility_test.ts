import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { fc } from "../../../../lib/testing/fast_check.ts";
import { scaled } from "../../../../lib/testing/runs.ts";
import {
  type CompatibilityPolicy,
  type ParsedSchema,
  type ResolvedReference,
  SchemaDataError,
} from "../parsed_schema.ts";
import { parseJsonSchema } from "./mod.ts";

const parse = (text: string, references: readonly ResolvedReference[] = []) =>
  parseJsonSchema({ text, references });

/**
 * The incompatibilities that Confluent Schema Registry 8.5 reports for reading `before` data with
 * `after`.
 */
interface Verdict {
  readonly before: string;
  readonly after: string;
  readonly policy?: CompatibilityPolicy;
  readonly kinds: readonly string[];
}

Deno.test("JSON Schema: compatibility results match Confluent Schema Registry", async () => {
  const file = new URL("testdata/confluent_8_5.jsonl", import.meta.url);
  for (const line of (await Deno.readTextFile(file)).trim().split("\n")) {
    const { before, after, policy, kinds }: Verdict = JSON.parse(line);
    const found = parse(after).incompatibilities(parse(before), policy);
    assertEquals([...new Set(found.map(({ kind }) => kind))].sort(), [...kinds], line);
  }
});

type Schema = Readonly<Record<string, unknown>>;

const small = fc.integer({ min: 0, max: 4 });
const optional = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined });
const NAMES = ["a", "b", "c"];
const LETTERS = ["x", "y", "z"];

/**
 * Generates schemas that use only keywords that the comparison checks, and whose alternatives are
 * mutually exclusive.
 */
const { schema } = fc.letrec<{ schema: Schema; object: Schema; choice: Schema }>((tie) => ({
  schema: fc.oneof(
    { maxDepth: 3, withCrossShrink: true },
    fc.record({
      type: fc.constant("string"),
      minLength: optional(small),
      maxLength: optional(small),
    }),
    fc.record({
      type: fc.constantFrom("integer", "number"),
      minimum: optional(small),
      exclusiveMaximum: optional(small),
      multipleOf: optional(fc.constantFrom(0.5, 1, 2)),
    }),
    fc.record({ enum: fc.subarray([...LETTERS, 1, null], { minLength: 1 }) }),
    fc.constant({ type: "boolean" }),
    fc.constant({}),
    tie("object"),
    tie("choice"),
    fc.record({
      type: fc.constant("array"),
      items: optional(tie("schema")),
      maxItems: optional(small),
    }),
  ),
  object: fc.record({
    type: fc.constant("object"),
    properties: fc.dictionary(fc.constantFrom(...NAMES), tie("schema"), { maxKeys: 3 }),
    additionalProperties: optional(fc.oneof(fc.boolean(), tie("schema"))),
    isRequired: fc.boolean(),
  }).map(({ isRequired, ...object }) => {
    return isRequired ? { ...object, required: Object.keys(object.properties) } : object;
  }),
  choice: fc.record({ object: tie("object"), maxLength: small, isWide: fc.boolean() })
    .map(({ object, maxLength, isWide }) => ({
      oneOf: [object, { type: "string", maxLength }, ...isWide ? [{ type: "null" }] : []],
    })),
}));

/** Applies at most one mutation to a schema. */
function change(schema: Schema, other: Schema, at: number): Schema {
  const keywords = Object.keys(schema).filter((keyword) => keyword !== "type");
  if (keywords.length === 0) return other;
  const keyword = keywords[at % keywords.length];
  const value = schema[keyword];
  if (keyword === "properties" || keyword === "items") {
    const isItems = keyword === "items";
    const schemas = (isItems ? { "": value } : value ?? {}) as Record<string, Schema>;
    const names = Object.keys(schemas);
    const name = names[at % names.length] ?? "a";
    const changed = change(schemas[name] ?? {}, other, at >> 2);
    return { ...schema, [keyword]: isItems ? changed : { ...schemas, [name]: changed } };
  }
  if (typeof value === "number") return { ...schema, [keyword]: value + (at % 3) - 1 || 1 };
  const { [keyword]: _, ...rest } = schema;
  return at % 2 === 0 ? rest : { ...rest, ...other };
}

const LOCATIONS = ["inline", "definition", "reference"] as const;
type SchemaLocation = typeof LOCATIONS[number];

/**
 * Parses a schema after moving property `a`, or else the whole schema, to a definition or a
 * reference.
 */
function parseAt(schema: Schema, location: SchemaLocation): ParsedSchema {
  if (location === "inline") return parse(JSON.stringify(schema));
  const properties = schema.properties as Readonly<Record<string, Schema>> | undefined;
  const moved = properties?.a ?? schema;
  const $ref = location === "definition" ? "#/definitions/D" : "other.json";
  const rest = properties?.a ? { ...schema, properties: { ...properties, a: { $ref } } } : { $ref };
  if (location === "definition") {
    return parse(JSON.stringify({ ...rest, definitions: { D: moved } }));
  }
  return parse(JSON.stringify(rest), [{ name: "other.json", text: JSON.stringify(moved) }]);
}

const anything = fc.constantFrom<unknown>("", ...LETTERS, "xyz", null, true, 0, 1, 2, [], {});

/** Generates data that probably matches the schema. */
function dataFor(schema: unknown): fc.Arbitrary<unknown> {
  if (schema === false) return anything;
  const {
    type,
    properties,
    additionalProperties,
    items,
    enum: values,
    oneOf,
    minimum,
    multipleOf,
  } = schema as Record<string, never>;
  if (values !== undefined) return fc.constantFrom(...values as unknown[]);
  if (oneOf !== undefined) return fc.oneof(...(oneOf as unknown[]).map(dataFor));
  switch (type as string | undefined) {
    case "string":
      return fc.string({ unit: fc.constantFrom(...LETTERS), maxLength: 5 });
    case "integer":
    case "number":
      return small.map((times) => (minimum ?? 0) + times * (multipleOf ?? 1));
    case "boolean":
      return fc.boolean();
    case "null":
      return fc.constant(null);
    case "array":
      return fc.array(dataFor(items ?? {}), { maxLength: 3 });
    case "object": {
      const members = Object.entries(properties).map(([name, schema]) => [name, dataFor(schema)]);
      if (additionalProperties !== false) members.push(["d", dataFor(additionalProperties ?? {})]);
      return fc.record(Object.fromEntries(members), { requiredKeys: [] });
    }
    default:
      return anything;
  }
}

function accepts(schema: ParsedSchema, value: unknown): boolean {
  try {
    schema.fromJson(JSON.stringify(value));
    return true;
  } catch (error) {
    if (error instanceof SchemaDataError) return false;
    throw error;
  }
}

Deno.test("JSON Schema: a compatible reader schema accepts all of the writer's data", () => {
  let compared = 0;
  const location = fc.constantFrom(...LOCATIONS);
  fc.assert(
    fc.property(schema, schema, fc.nat(1000), location, location, fc.gen(), (...drawn) => {
      const [before, other, at, oldLocation, newLocation, draw] = drawn;
      const writer = parseAt(before, oldLocation);
      const reader = parseAt(change(before, other, at), newLocation);
      if (reader.incompatibilities(writer).length > 0) return;
      for (let i = 0; i < 10; i++) {
        const value = draw(dataFor, before);
        if (!accepts(writer, value)) continue;
        compared++;
        const text = `${
          JSON.stringify(value)
        } of ${writer.canonical}, read with ${reader.canonical}`;
        assertEquals(accepts(reader, value), true, text);
      }
    }),
    { numRuns: scaled(300), seed: 11 },
  );
  assert(compared > 200, `only ${compared} values were compared`);
});
