import {
  assertEquals,
  assertStringIncludes,
  assertThrows,
} from "../../../../lib/testing/assert.ts";
import { InvalidSchemaError, SchemaDataError } from "../parsed_schema.ts";
import { parseProtobufSchema } from "./mod.ts";

function parse(text: string, references: Readonly<Record<string, string>> = {}) {
  const named = Object.entries(references).map(([name, text]) => ({ name, text }));
  return parseProtobufSchema({ text, references: named });
}

const proto3 = (text: string) => `syntax = "proto3"; ${text}`;

function reasons(before: string, after: string): string[] {
  const found = parse(proto3(after)).incompatibilities(parse(proto3(before)));
  return found.map(({ kind, path }) => `${kind} ${path}`);
}

const ORDER = `// An order.
syntax = "proto3";
package shop;
import "google/protobuf/timestamp.proto";
option java_package = "com.shop";
message Order { // A trailing comment.
  repeated Item items = 3; string id = 1 [deprecated=true, json_name='ID'];
  google.protobuf.Timestamp at = 2;
  map<string, Item> by_name = 4;
  message Item { int32 count = 1; enum Kind { NONE = 0; } }
  oneof payment { string card = 6; bool cash = 5; }
  reserved 9 to max, 8; reserved "old";
}`;

Deno.test("Protobuf: the canonical text has a fixed format", () => {
  assertEquals(
    parse(ORDER).canonical,
    `syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";

option java_package = "com.shop";

message Order {
  reserved 9 to max, 8;
  reserved "old";

  repeated Item items = 3;
  string id = 1 [
    deprecated = true,
    json_name = "ID"
  ];
  google.protobuf.Timestamp at = 2;
  map<string, Item> by_name = 4;

  oneof payment {
    string card = 6;
    bool cash = 5;
  }

  message Item {
    int32 count = 1;
${"  "}
    enum Kind {
      NONE = 0;
    }
  }
}
`,
  );
});

Deno.test("Protobuf: normalization sorts fields by number and qualifies type names", () => {
  const normalized = parse(ORDER).normalized();
  assertStringIncludes(normalized, "  reserved 8;\n  reserved 9 to max;\n");
  assertStringIncludes(
    normalized,
    "  .google.protobuf.Timestamp at = 2;\n  repeated .shop.Order.Item items = 3;",
  );
  assertStringIncludes(normalized, "  map<string, .shop.Order.Item> by_name = 4;");
  assertStringIncludes(normalized, "    bool cash = 5;\n    string card = 6;");
  assertEquals(parse(normalized).normalized(), normalized);
});

Deno.test("Protobuf: a base64 descriptor is accepted as a schema", () => {
  const serialized = parse(ORDER).formatted("serialized")!;
  const compiled = parse(serialized);
  assertEquals(compiled.normalized(), parse(ORDER).normalized());
  assertEquals(compiled.formatted("serialized"), serialized);
  assertEquals(compiled.incompatibilities(parse(ORDER)), []);
});

Deno.test("Protobuf: a payload starts with its message indexes", () => {
  const schema = parse(proto3(`
    enum State { NEW = 0; PAID = 1; }
    message First { int64 id = 1; State state = 2; bytes raw = 3; }
    message Second { message Inner { string name = 1; } }`));
  const written = schema.fromJson('{"id":"9007199254740993","state":"PAID","raw":"/w=="}');
  assertEquals([...written.subarray(0, 3)], [0, 8, 0x81]);
  assertEquals(schema.toJson(written), '{"id":"9007199254740993","state":"PAID","raw":"/w=="}');
  // Two indexes, 1 and 0, as zigzag varints.
  const inner = new Uint8Array([4, 2, 0, 10, 1, 65]);
  assertEquals(schema.toJson(inner), '{"name":"A"}');
  assertEquals(schema.toJson(new Uint8Array([2, 0, 8, 5])), '{"id":"5","state":"NEW","raw":""}');
  assertThrows(
    () => schema.toJson(new Uint8Array([2, 8])),
    SchemaDataError,
    "no message at indexes [4]",
  );
  assertThrows(() => schema.toJson(new Uint8Array([0, 8])), SchemaDataError);
  assertThrows(() => schema.toJson(new Uint8Array()), SchemaDataError);
  assertThrows(() => schema.fromJson('{"id":"x"}'), SchemaDataError, "id");
});

Deno.test("Protobuf: types resolve to references and built-in files", () => {
  const money = 'syntax = "proto3"; package bank; message Money { int32 cents = 1; }';
  const schema = parse(
    proto3(
      `import "bank/money.proto"; import "google/type/date.proto"; import "google/protobuf/wrappers.proto";
      message A { bank.Money money = 1; google.type.Date day = 2; google.protobuf.Int32Value n = 3; }`,
    ),
    { "bank/money.proto": money },
  );
  const text = '{"money":{"cents":5},"day":{"year":2030,"month":0,"day":0},"n":7}';
  assertEquals(schema.toJson(schema.fromJson(text)), text);
  assertThrows(
    () => parse(proto3("message A { Money m = 1; }")),
    InvalidSchemaError,
    'type "Money" is not defined',
  );
});

Deno.test("Protobuf: a file that contains only one public import delegates to it", () => {
  const schema = parse(proto3('import public "a.proto";'), {
    "a.proto": proto3("package p; message A { int32 a = 1; }"),
  });
  assertEquals(schema.toJson(schema.fromJson('{"a":5}')), '{"a":5}');
  assertEquals(schema.hasField!("a"), true);
});

Deno.test("Protobuf: proto2, groups and editions are supported", () => {
  const old = parse(
    `message A { required int32 a = 1 [default = 7]; optional group G = 2 { optional string s = 1; }
    extensions 100 to 199; } extend A { optional bool more = 100; }`,
  );
  assertEquals(
    old.toJson(old.fromJson('{"a":1,"g":{"s":"x"},"[more]":true}')),
    '{"a":1,"g":{"s":"x"},"[more]":true}',
  );
  assertThrows(() => old.fromJson("{}"), SchemaDataError, "a");
  const edition = parse(
    'edition = "2023"; message A { int32 a = 1; int32 b = 2 [features.field_presence = IMPLICIT]; }',
  );
  assertEquals(edition.toJson(edition.fromJson('{"a":0,"b":0}')), '{"a":0,"b":0}');
  assertEquals(edition.toJson(new Uint8Array([0])), '{"b":0}');
});

Deno.test("Protobuf: a syntax error is reported with its line and column", () => {
  const rejected = {
    "": "",
    'syntax = "proto4";':
      'line 1, column 10: unsupported syntax "proto4" (supported: proto2, proto3)',
    "message A {\n  int32 a = 1;\n}": "line 2, column 3: proto2 fields must start with",
    'syntax = "proto3";\nmessage A { int32 = 1; }':
      'line 2, column 19: expected an identifier or number, got "="',
    'syntax = "proto3"; message A { int32 a = 1 }': 'expected ";", got "}"',
    "message A {": "unexpected end of file",
    'option a = "x': "unterminated string",
    [`message A { ${"optional group B = 1 { ".repeat(1e5)}`]: "nested more than 32 levels deep",
    [`message A { ${"map<int32, ".repeat(1e5)}`]: 'expected ">", got "<"',
    [`${"message A { ".repeat(1e5)}`]: "nested more than 32 levels deep",
    [`option (a) = ${"{ a: ".repeat(1e5)}`]: "nested more than 100 levels deep",
  };
  for (const [text, message] of Object.entries(rejected)) {
    if (text !== "") {
      assertStringIncludes(
        assertThrows(() => parse(text), InvalidSchemaError).message,
        message,
        text.slice(0, 100),
      );
    }
  }
});

Deno.test("Protobuf: compatibility checks match fields by number", () => {
  assertEquals(
    reasons("message A { int32 a = 1; }", "message A { int64 b = 1; string c = 2; }"),
    [],
  );
  assertEquals(reasons("message A { int32 a = 1; }", "message A { string a = 1; }"), [
    "FIELD_SCALAR_KIND_CHANGED #/A/1",
  ]);
  assertEquals(reasons("message A { int32 a = 1; }", "message A { repeated int32 a = 1; }"), []);
  assertEquals(
    reasons("message A { optional int32 a = 1; }", "message A { repeated int32 a = 1; }"),
    ["FIELD_NUMERIC_LABEL_CHANGED #/A/1"],
  );
  assertEquals(reasons("message A { int32 a = 1; } message B {}", "message A { int32 a = 1; }"), [
    "MESSAGE_REMOVED #/B",
  ]);
  assertEquals(
    reasons(
      "message A { int32 a = 1; int32 b = 2; }",
      "message A { oneof c { int32 a = 1; int32 b = 2; } }",
    ),
    [
      "MULTIPLE_FIELDS_MOVED_TO_ONEOF #/A/c",
    ],
  );
  const [{ message }] = parse(proto3("message A { bool a = 1; }"))
    .incompatibilities(parse(proto3("message A { string a = 1; }")));
  assertEquals(
    message,
    "The kind of a SCALAR field at path '#/A/1' in the %reader schema does not match its " +
      "kind in the %writer schema: a is bool in the %reader schema but string in the %writer " +
      "schema",
  );
});

Deno.test("Protobuf: semantic errors are rejected in new schemas and tolerated in stored ones", () => {
  const rejected = {
    "message A { int32 a = 1; int32 b = 1; }": "A: a and b have the same number, 1",
    "message A { int32 a = 1; int32 a = 2; }": 'A: "a" is already defined',
    "message A { int32 a = 0; }": "the field number of a must be between 1",
    "message A { int32 a = 19000; }": "field numbers 19000 to 19999 are reserved",
    "message A { reserved 1 to 3; int32 a = 2; }": "a uses reserved number 2",
    'message A { reserved "a"; int32 a = 2; }': "the name a is reserved",
    "message A { map<double, int32> a = 1; }": "cannot have keys of type double",
    "message A { oneof a {} }": "oneof a must have at least one field",
    "message A { int32 a = 1 [default = 1]; }": "default values are not allowed in proto3",
    "enum E { ONE = 1; }": "the first enum value must be 0, but ONE is 1",
    "enum E { A = 0; B = 0; }": "set allow_alias",
    "enum E { A = 0; } enum F { A = 0; }": '"A" is already defined (redefined as a value of F)',
    "message A {} message A {}": '"A" is already defined',
    "message A { B b = 1; }": 'type "B" is not defined (in A)',
  };
  for (const [text, message] of Object.entries(rejected)) {
    const source = { text: proto3(text), references: [] };
    assertStringIncludes(
      assertThrows(() => parseProtobufSchema(source), InvalidSchemaError).message,
      message,
    );
    parseProtobufSchema({ ...source, isStored: true });
  }
});

Deno.test("Protobuf: tags can be listed, added and removed by path", () => {
  const schema = parse(`syntax = "proto3";
import "confluent/meta.proto";
message A {
  option (confluent.message_meta).tags = "R";
  string a = 1 [(confluent.field_meta) = { doc: "d", tags: ["PII", "X"] }];
  message B { oneof c { string d = 2; } }
}`);
  const [record, field] = schema.tagged!();
  assertEquals(record, { path: "A", kind: "sr_record", tags: ["R"] });
  assertEquals(field, { path: "A.a", kind: "sr_field", tags: ["PII", "X"] });
  const changed = parse(schema.retagged!(
    [{ path: ".A.B.d", kind: "sr_field", tags: ["NEW"] }],
    [{ path: "A.a", kind: "sr_field", tags: ["X"] }, record],
  ));
  assertEquals(changed.tagged!(), [
    { path: "A.a", kind: "sr_field", tags: ["PII"] },
    { path: "A.B.d", kind: "sr_field", tags: ["NEW"] },
  ]);
  assertStringIncludes(changed.canonical, 'doc: "d"');
  assertThrows(
    () => schema.retagged!([{ ...field, path: "A.x" }], []),
    InvalidSchemaError,
    "No matching path 'A.x'",
  );
  assertEquals([schema.hasField!("a"), schema.hasField!("d")], [true, false]);
});
