import {
  assert,
  assertEquals,
  assertStringIncludes,
  assertThrows,
} from "../../../../lib/testing/assert.ts";
import { type CompatibilityPolicy, InvalidSchemaError, SchemaDataError } from "../parsed_schema.ts";
import { parseJsonSchema } from "./mod.ts";

function parse(schema: unknown, references: Record<string, unknown> = {}) {
  return parseJsonSchema({
    text: typeof schema === "string" ? schema : JSON.stringify(schema),
    references: Object.entries(references).map(([name, text]) => {
      return { name, text: JSON.stringify(text) };
    }),
  });
}

const write = (schema: unknown, data: unknown) => {
  return new TextDecoder().decode(parse(schema).fromJson(JSON.stringify(data)));
};

/** Returns the kind and path of each incompatibility. */
function reasons(before: unknown, after: unknown, policy?: CompatibilityPolicy): string[] {
  const found = parse(after).incompatibilities(parse(before), policy);
  return found.map(({ kind, path }) => `${kind} ${path}`);
}

Deno.test("JSON Schema: the canonical text preserves key order and numeric precision", () => {
  const text =
    `{ "title": "T\\u00e9\\/", "properties": {"b": {}, "10": {}, "2": {"multipleOf": 1.50}},
    "maximum": 12345678901234567890, "minimum": 1e2, "default": -0.00000012 }`;
  assertEquals(
    parse(text).canonical,
    '{"title":"Té/","properties":{"b":{},"10":{},"2":{"multipleOf":1.50}},' +
      '"maximum":12345678901234567890,"minimum":1E+2,"default":-1.2E-7}',
  );
  assertEquals(
    parse('{"b":1,"a":{"d":[2,1],"c":null}}').normalized(),
    '{"a":{"c":null,"d":[2,1]},"b":1}',
  );
});

Deno.test("JSON Schema: an invalid schema is rejected with the location of the error", () => {
  const rejected = {
    "": "line 1, column 1",
    '{"a":1': "expected a comma or }, got end of input",
    '{"a":1} x': "expected end of input",
    "[]": "an object, true or false",
    '{"properties":{"a":{"type":"text"}}}': '#/properties/a: "type" must be one of string',
    '{"properties":{"a":{"minLength":"2"}}}': '"minLength" must be an integer, got the string "2"',
    '{"items":{"pattern":"(a"}}': "#/items: invalid pattern",
    '{"$ref":"#/definitions/a"}':
      'cannot resolve $ref "#/definitions/a": that location does not exist',
    '{"$ref":"other.json"}': "add the target schema to references",
  };
  for (const [text, message] of Object.entries(rejected)) {
    assertStringIncludes(
      assertThrows(() => parse(text), InvalidSchemaError).message,
      message,
      text,
    );
  }
  assertThrows(() => parse('{"not":'.repeat(5000) + "{}" + "}".repeat(5000)), InvalidSchemaError);
});

Deno.test("JSON Schema: $ref resolves to definitions, anchors and other schemas", () => {
  const address = { $id: "http://example.com/address.json", type: "object", required: ["city"] };
  const schemas = [
    [{ $ref: "address.json" }, { "address.json": { ...address, $id: undefined } }],
    [{ $id: "http://example.com/order.json", $ref: "address.json" }, { "address.json": address }],
    [{ $ref: "http://example.com/address.json" }, { "address.json": address }],
    [{ $ref: "all.json#/definitions/a~1b" }, { "all.json": { definitions: { "a/b": address } } }],
    [{ $ref: "#/$defs/a", definitions: { a: address } }, {}],
    [{
      $schema: "https://json-schema.org/draft/2020-12/schema",
      $ref: "#here",
      $defs: { a: { $anchor: "here", type: "object", required: ["city"] } },
    }, {}],
  ] as const;
  for (const [schema, references] of schemas) {
    const parsed = parse(schema, references);
    parsed.fromJson('{"city":"Ulm"}');
    assertThrows(() => parsed.fromJson("{}"), SchemaDataError, "city");
  }
});

Deno.test("JSON Schema: valid data is written unchanged except for defaults, and invalid data is rejected", () => {
  const schema = {
    type: "object",
    properties: { id: { type: "integer" }, state: { type: "string", default: "new" } },
    required: ["id", "state"],
  };
  const text = '{"id":12345678901234567890,"more":1.50}';
  const written = parse(schema).fromJson(text, { addDefaults: true });
  const expected = '{"id":12345678901234567890,"more":1.50,"state":"new"}';
  assertEquals(new TextDecoder().decode(written), expected);
  assertEquals(parse(schema).toJson(written), expected);
  assertThrows(
    () => write(schema, { id: "x", state: "new" }),
    SchemaDataError,
    "/id must be integer",
  );
  assertThrows(() => write({ multipleOf: 0.1 }, 0.25), SchemaDataError, "must be multiple of 0.1");
  assertEquals(write({ multipleOf: 0.1 }, 0.3), "0.3");
  assertThrows(() => parse({}).toJson(new Uint8Array([0xff])), SchemaDataError, "UTF-8");
});

Deno.test("JSON Schema: keywords are interpreted according to the schema's draft", () => {
  const draft = (name: string, schema: object) => {
    return { $schema: `http://json-schema.org/${name}/schema#`, ...schema };
  };
  const rejected = [
    [draft("draft-04", { minimum: 3, exclusiveMinimum: true }), 3],
    [draft("draft-06", { exclusiveMinimum: 3 }), 3],
    [draft("draft-07", { items: [{ type: "string" }], additionalItems: false }), ["a", "b"]],
    [draft("draft-07", { dependencies: { a: ["b"] } }), { a: 1 }],
    [draft("draft-07", { format: "date" }), "today"],
    [draft("draft/2019-09", { dependentRequired: { a: ["b"] } }), { a: 1 }],
    [draft("draft/2020-12", { prefixItems: [{ type: "string" }], items: false }), ["a", "b"]],
  ] as const;
  for (const [schema, data] of rejected) {
    assertThrows(() => write(schema, data), SchemaDataError);
  }
  // Keywords that a draft does not support are ignored.
  assertEquals(write(draft("draft-04", { const: 1 }), 2), "2");
  assertEquals(
    write(draft("draft-07", { $ref: "#/definitions/a", type: "null", definitions: { a: {} } }), 2),
    "2",
  );
  assertEquals(write(draft("draft/2020-12", { format: "date" }), "today"), '"today"');
});

Deno.test("JSON Schema: adding a property requires a closed content model unless the policy is LENIENT", () => {
  const open = { type: "object", properties: { a: { type: "string" } } };
  const closed = { ...open, additionalProperties: false };
  const more = { a: { type: "string" }, b: { type: "string" } };
  const added = "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/b";
  assertEquals(reasons(open, { ...open, properties: more }), [added]);
  assertEquals(reasons(open, { ...open, properties: more }, "LOGICAL"), [added]);
  assertEquals(reasons(open, { ...open, properties: more }, "LENIENT"), []);
  assertEquals(reasons(closed, { ...closed, properties: more }), []);
  assertEquals(reasons({ ...closed, properties: more }, closed), [
    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/b",
  ]);
  assertEquals(reasons({ ...open, properties: more }, open), []);
});

Deno.test("JSON Schema: an incompatibility message describes the difference", () => {
  const before = parse({ properties: { a: { type: "string", maxLength: 10, enum: ["x", "y"] } } });
  const after = parse({ properties: { a: { type: "string", maxLength: 10, enum: ["x"] } } });
  const [{ message }] = after.incompatibilities(before);
  assertStringIncludes(message, "A type at path '#/properties/a' is different between");
  assertStringIncludes(message, 'is missing "y" in the %reader schema');
});

Deno.test("JSON Schema: comparing recursive schemas terminates", () => {
  const tree = (type: string) => ({
    $ref: "#/definitions/node",
    definitions: {
      node: {
        type: "object",
        properties: { value: { type }, next: { oneOf: [{ type: "null" }, { $ref: "#" }] } },
      },
    },
  });
  assertEquals(reasons(tree("string"), tree("string")), []);
  assertEquals(reasons(tree("integer"), tree("number")), []);
  assert(reasons(tree("number"), tree("integer")).length > 0);
  const cycle = { $ref: "#/definitions/a", definitions: { a: { $ref: "#/definitions/a" } } };
  assertEquals(reasons(cycle, cycle), []);
});

Deno.test("JSON Schema: a comparison that exceeds the work limit reports TOO_COMPLEX", () => {
  // Each alternative must be compared with every alternative of the other schema.
  const choice = (prefix: string) => ({
    oneOf: Array.from({ length: 800 }, (_, i) => ({
      properties: { [prefix + i]: { type: "string" } },
      required: [prefix + i],
    })),
  });
  assertEquals(reasons(choice("a"), choice("a")), []);
  assertEquals(reasons(choice("a"), choice("b")), ["TOO_COMPLEX #/"]);
  const evil = { patternProperties: { "^(?!x)(a+)+$": {} }, additionalProperties: false };
  const name = `${"a".repeat(40)}b`;
  assertEquals(reasons({ properties: { [name]: {} } }, evil), ["TOO_COMPLEX #/"]);
  assertThrows(() => write(evil, { [name]: 1 }), SchemaDataError, "takes too long");
});

Deno.test("JSON Schema: tags can be listed, added and removed by path", () => {
  const schema = parse({
    type: "object",
    "confluent:tags": ["R"],
    properties: {
      a: { type: "string", "confluent:tags": ["PII", "X"] },
      b: { type: "array", items: { type: "object", properties: { c: { type: "string" } } } },
      d: { oneOf: [{ type: "null" }, { type: "string" }, { $ref: "#/definitions/e" }] },
    },
    definitions: { e: { type: "object", properties: { f: { "confluent:tags": ["T"] } } } },
  });
  const [record, a, f] = schema.tagged!();
  assertEquals(record, { path: "object", kind: "sr_record", tags: ["R"] });
  assertEquals(a, { path: "object.a", kind: "sr_field", tags: ["PII", "X"] });
  assertEquals(f.path, "object.definitions.e.object.f");
  const changed = parse(schema.retagged!(
    [{ path: "object.b.array.object.c", kind: "sr_field", tags: ["NEW"] }],
    [{ ...a, tags: ["X"] }, record, f],
  ));
  assertEquals(changed.tagged!().map(({ path, tags }) => [path, ...tags]), [
    ["object.a", "PII"],
    ["object.b.array.object.c", "NEW"],
  ]);
  assertEquals(schema.tagged!().length, 3);
  assertThrows(
    () => schema.retagged!([{ ...a, path: "object.x" }], []),
    InvalidSchemaError,
    "object.x",
  );
  assertEquals([schema.hasField!("a"), schema.hasField!("c")], [true, false]);
});

Deno.test("JSON Schema: a schema stored by another registry is readable even if it could not be registered", () => {
  for (const schema of [{ $ref: "https://example.com/a.json" }, { pattern: "a++" }]) {
    const source = { text: JSON.stringify({ properties: { a: schema } }), references: [] };
    assertThrows(() => parseJsonSchema(source), InvalidSchemaError);
    const stored = parseJsonSchema({ ...source, isStored: true });
    assertEquals(stored.incompatibilities(stored), []);
    assertEquals(stored.toJson(new TextEncoder().encode('{"a":1}')), '{"a":1}');
  }
});
