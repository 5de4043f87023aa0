import { assertEquals, assertThrows } from "../../../../lib/testing/assert.ts";
import { SchemaDataError } from "../parsed_schema.ts";
import { SchemaDocuments } from "./documents.ts";
import { parseJson } from "./json_text.ts";
import { Patterns } from "./patterns.ts";
import { createValidator } from "./validation.ts";

/** Records the patterns that the validator compiles. */
class RecordedPatterns extends Patterns {
  readonly requested: string[] = [];

  override get(source: string) {
    this.requested.push(source);
    return super.get(source);
  }
}

function validatorOf(schema: object, patterns = new Patterns(false)) {
  const documents = new SchemaDocuments({ text: JSON.stringify(schema), references: [] });
  const validate = createValidator(documents, patterns, false);
  return (data: unknown) => validate(parseJson(JSON.stringify(data)));
}

Deno.test("JSON Schema: a definition is compiled once, when data first reaches it", () => {
  const patterns = new RecordedPatterns(false);
  const validate = validatorOf({
    properties: { a: { $ref: "#/definitions/a" }, b: { items: { $ref: "#/definitions/b" } } },
    definitions: { a: { pattern: "^a" }, b: { pattern: "^b" } },
  }, patterns);
  validate({ a: "a" });
  validate({ a: "ab" });
  assertEquals(patterns.requested, ["^a"]);
  assertThrows(() => validate({ b: ["b", "c"] }), SchemaDataError, "/b/1 must match pattern");
  assertEquals(patterns.requested, ["^a", "^b"]);
});

Deno.test("JSON Schema: unevaluatedProperties sees the properties of a definition that is already compiled", () => {
  const base = { $ref: "#/$defs/base" };
  const validate = validatorOf({
    $schema: "https://json-schema.org/draft/2020-12/schema",
    properties: { open: base, closed: { allOf: [base], unevaluatedProperties: false } },
    $defs: { base: { allOf: [{ $ref: "#/$defs/a" }] }, a: { properties: { a: true } } },
  });
  validate({ open: { a: 1, b: 1 } });
  validate({ closed: { a: 1 } });
  assertThrows(() => validate({ closed: { a: 1, b: 1 } }), SchemaDataError, '/closed has "b"');
});

Deno.test("JSON Schema: different patterns with lookaheads are not confused", () => {
  const validate = validatorOf({
    properties: { a: { pattern: "^(?!a)" }, b: { pattern: "^(?!b)" } },
  });
  validate({ a: "b", b: "a" });
  assertThrows(() => validate({ b: "b" }), SchemaDataError, "/b must match pattern");
});

Deno.test("JSON Schema: patternProperties works after a branch with properties has failed", () => {
  for (const rest of [{}, { unevaluatedProperties: false }]) {
    const validate = validatorOf({
      $schema: "https://json-schema.org/draft/2020-12/schema",
      anyOf: [{ required: ["a"], properties: { a: true } }, { required: ["b"] }],
      patternProperties: { "^b": { type: "number" } },
      ...rest,
    });
    validate({ b: 1 });
    assertThrows(() => validate({ b: "" }), SchemaDataError, "/b must be number");
  }
});

Deno.test("JSON Schema: an empty enum matches nothing", () => {
  const validate = validatorOf({ properties: { a: { enum: [] }, b: { not: { enum: [] } } } });
  validate({ b: 1 });
  assertThrows(() => validate({ a: 1 }), SchemaDataError, "/a");
});
