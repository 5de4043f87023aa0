import { assertEquals, assertThrows } from "../../../../lib/testing/assert.ts";
import { SchemaDataError } from "../parsed_schema.ts";
import { parseJsonSchema } from "./mod.ts";

const OLD_DRAFTS = ["draft-04", "draft-06", "draft-07"];
const NEW_DRAFTS = ["draft/2019-09", "draft/2020-12"];

function write(draft: string, schema: object, json: string, addDefaults: boolean): string {
  const text = JSON.stringify({ $schema: `http://json-schema.org/${draft}/schema`, ...schema });
  const payload = parseJsonSchema({ text, references: [] }).fromJson(json, { addDefaults });
  return new TextDecoder().decode(payload);
}

const UNIT = { properties: { unit: { type: "string", default: "EUR" } } };

Deno.test("JSON Schema defaults: a valid record is stored unchanged if defaults would invalidate it", () => {
  const cash = { properties: { kind: { enum: ["cash"] } }, additionalProperties: false };
  const card = { properties: { kind: { enum: ["card"] }, fee: { default: 3 } } };
  const schemas = [
    { properties: { note: { type: "string", default: null } } },
    { oneOf: [card, cash] },
    { allOf: [cash, UNIT] },
    { ...UNIT, maxProperties: 1 },
  ];
  for (const draft of [...OLD_DRAFTS, ...NEW_DRAFTS]) {
    for (const schema of schemas) {
      for (const addDefaults of [false, true]) {
        assertEquals(write(draft, schema, '{"kind":"cash"}', addDefaults), '{"kind":"cash"}');
      }
    }
  }
});

Deno.test("JSON Schema defaults: they are added only on request, and only for drafts 4 to 7", () => {
  const required = { ...UNIT, required: ["unit"] };
  for (const draft of [...OLD_DRAFTS, ...NEW_DRAFTS]) {
    for (const addDefaults of [false, true]) {
      const adds = addDefaults && OLD_DRAFTS.includes(draft);
      assertEquals(
        write(draft, { items: UNIT }, '[{"n":1.50}]', addDefaults),
        adds ? '[{"n":1.50,"unit":"EUR"}]' : '[{"n":1.50}]',
      );
      if (adds) assertEquals(write(draft, required, "{}", true), '{"unit":"EUR"}');
      else assertThrows(() => write(draft, required, "{}", addDefaults), SchemaDataError, "unit");
      assertThrows(() => write(draft, UNIT, '{"unit":1}', addDefaults), SchemaDataError, "/unit");
    }
  }
});
