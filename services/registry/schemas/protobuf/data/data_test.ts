import { assertEquals, assertThrows } from "../../../../../lib/testing/assert.ts";
import { SchemaDataError } from "../../parsed_schema.ts";
import { parseProtobufSchema } from "../mod.ts";

function parse(text: string, references: Readonly<Record<string, string>> = {}) {
  const named = Object.entries(references).map(([name, text]) => ({ name, text }));
  return parseProtobufSchema({ text, references: named });
}

Deno.test("Protobuf: fromJson() encodes the selected message with its message indexes", () => {
  const schema = parse(`syntax = "proto3"; package shop;
    enum State { NEW = 0; }
    message First { int32 id = 1; }
    message Second { map<string, int32> counts = 1; message Inner { string name = 1; } }`);
  assertEquals(schema.messageNames!(), ["shop.First", "shop.Second", "shop.Second.Inner"]);
  const encode = (json: string, message: string) => schema.fromJson(json, { message });
  assertEquals([...encode('{"id":5}', "shop.First")], [0, 8, 5]);
  assertEquals([...encode("{}", ".shop.Second")], [2, 2]);
  const inner = encode('{"name":"A"}', "shop.Second.Inner");
  assertEquals([...inner], [4, 2, 0, 10, 1, 65]);
  assertEquals(schema.recordName(inner), "shop.Second.Inner");
  assertThrows(() => encode("{}", "Second"), SchemaDataError, "are: shop.First, shop.Second,");
  const compiled = parse(schema.formatted("serialized")!);
  assertEquals(compiled.messageNames!(), schema.messageNames!());
});

Deno.test("Protobuf: fromJson() does not replace an escaped map key with an earlier one", () => {
  const schema = parse(`syntax = "proto3"; message A { map<string, int32> counts = 1; }`);
  for (const key of ["\\", "\n", '"']) {
    const json = JSON.stringify({ counts: { first: 1, [key]: 2 } });
    assertEquals(schema.toJson(schema.fromJson(json)), json);
  }
});

Deno.test("Protobuf: fromJson() reads an escaped field name after rejecting a similar one", () => {
  const schema = parse(`syntax = "proto3"; message A { int32 id = 1; int32 x = 2; }`);
  // V8 confuses names only while an object with the earlier name is alive.
  const earlier = JSON.parse(String.raw`{"id":1,"\\":2}`);
  assertThrows(() => schema.fromJson(JSON.stringify(earlier)), SchemaDataError, "is unknown");
  assertEquals(schema.toJson(schema.fromJson(String.raw`{"id":1,"\u0078":2}`)), '{"id":1,"x":2}');
  assertEquals(earlier.id, 1);
});

Deno.test("Protobuf: fromJson() accepts deep messages with exact numbers or escaped names", () => {
  const schema = parse(`syntax = "proto3"; message A { repeated A a = 1; int64 i = 2; }`);
  const nested = (leaf: string) => `${'{"a":['.repeat(90)}${leaf}${"]}".repeat(90)}`;
  const expected = schema.fromJson(nested('{"i":"9007199254740993"}'));
  for (const leaf of ['{"i":9007199254740993}', String.raw`{"\u0069":"9007199254740993"}`]) {
    assertEquals(schema.fromJson(nested(leaf)), expected);
  }
});

Deno.test("Protobuf: edition features determine the encoding", () => {
  const cases = [
    ["", "int32 a = 1;", '{"a":0}', "0800"],
    ["field_presence = IMPLICIT", "int32 a = 1;", '{"a":0}', ""],
    ["", "repeated int32 a = 1;", '{"a":[1,2]}', "0a020102"],
    ["repeated_field_encoding = EXPANDED", "repeated int32 a = 1;", '{"a":[1,2]}', "08010802"],
    ["message_encoding = DELIMITED", "A a = 1;", '{"a":{}}', "0b0c"],
    ["message_encoding = DELIMITED", "map<int32, B> a = 1;", '{"a":{"1":{}}}', "0a0408011200"],
    ["enum_type = CLOSED", "E a = 1; enum E { X = 5; }", '{"a":"X"}', "0805"],
    ["", "E a = 1; enum E { X = 0; }", '{"a":7}', "0807"],
  ];
  for (const edition of ["2023", "2024"]) {
    for (const [feature, body, json, hex] of cases) {
      const option = feature && `option features.${feature};`;
      const text = parse(`edition = "${edition}"; ${option} message A { ${body} } message B {}`);
      for (const schema of [text, parse(parse(text.formatted("serialized")!).canonical)]) {
        assertEquals(schema.fromJson(json).toHex(), `00${hex}`, `${feature} ${body}`);
        assertEquals(schema.toJson(Uint8Array.fromHex(`00${hex}`)), json);
      }
    }
  }
});

Deno.test("Protobuf: a group that was registered as a descriptor is encoded as a group", () => {
  const source = parse("message A { optional group G = 1 { optional int32 n = 2; } }");
  const schema = parse(parse(source.formatted("serialized")!).canonical);
  assertEquals(schema.fromJson('{"g":{"n":3}}').toHex(), "000b10030c");
});

Deno.test("Protobuf: records can be encoded if one import depends on another", () => {
  const schema = parse('import "b.proto"; import "c.proto"; message A { optional C c = 1; }', {
    "b.proto": "message B { optional int32 n = 1; }",
    "c.proto": 'import "b.proto"; message C { optional B b = 1; }',
  });
  assertEquals(schema.toJson(schema.fromJson('{"c":{"b":{"n":1}}}')), '{"c":{"b":{"n":1}}}');
});

const VALUES = `message A {
  optional int64 i = 1; repeated uint64 u = 2; optional google.protobuf.Int64Value w = 3;
  optional google.protobuf.Any any = 4; optional google.protobuf.Timestamp at = 5;
  optional google.protobuf.Duration span = 6; optional string s = 7; optional double d = 8;
  optional int32 foo_bar = 9; optional int32 fooBar = 10; optional E e = 11; enum E { X = 1; }
  optional google.protobuf.Struct free = 12;
}
message B { extensions 1; } extend B { optional int32 other = 1; }`;

Deno.test("Protobuf: fromJson() keeps every digit and every field", () => {
  const schema = parse(VALUES);
  const any = (value: string) => {
    return `{"any":{"@type":"type.googleapis.com/google.protobuf.UInt64Value","value":${value}}}`;
  };
  const cases = [
    ['{"i":9007199254740993}', '{"i":"9007199254740993"}'],
    ['{"i":-9.223372036854775807e18}', '{"i":"-9223372036854775807"}'],
    ['{"u":[1e3,18446744073709551615]}', '{"u":["1000","18446744073709551615"]}'],
    ['{"w":9007199254740993,"d":1e300}', '{"w":"9007199254740993","d":1e+300}'],
    [any("9007199254740993"), any('"9007199254740993"')],
    ['{"d":-0.0}', '{"d":-0.0}'],
    ['{"foo_bar":1,"fooBar":2}', '{"foo_bar":1,"fooBar":2}'],
  ];
  for (const [json, expected] of cases) {
    assertEquals(JSON.parse(schema.toJson(schema.fromJson(json))), {
      u: [],
      ...JSON.parse(expected),
    });
  }
});

Deno.test("Protobuf: fromJson() rejects input that it cannot encode in full", () => {
  const schema = parse(VALUES);
  const duration = "type.googleapis.com/google.protobuf.Duration";
  const cases = [
    ['{"unknown":1}', '"unknown" is unknown'],
    ['{"[other]":1}', "[other] extends B, not A"],
    ['{"i":1.0000000000000000001}', "is not an integer"],
    ['{"i":9223372036854775808}', "out of range"],
    ['{"i":9007199254740993,"s":"a","s":"b"}', "duplicate"],
    ['{"s":"a","\\u0073":"b"}', "duplicate"],
    ['{"s":9007199254740993}', "expected string"],
    ['{"s":"\\ud800"}', "UTF8"],
    ['{"free":{"a":"\\ud800"}}', "unpaired surrogate"],
    ['{"free":{"a":1e999}}', "out of range"],
    ['{"e":2}', "A.E"],
    ['{"at":"2031-02-30T00:00:00Z"}', "is not a valid date"],
    ['{"span":"1s500ms"}', "is not a duration"],
    [`{"any":{"@type":"${duration}","value":"1s","more":1}}`, '"more" is unknown'],
    ['{"any":{"@type":"example.com/B"}}', "cannot be preserved"],
    ['{"any":{"@type":"type.googleapis.com/C"}}', 'Any contains "type.googleapis.com/C"'],
  ];
  for (const [json, message] of cases) {
    assertThrows(() => schema.fromJson(json), SchemaDataError, message);
  }
});

Deno.test("Protobuf: toJson() names the unknown type of an Any", () => {
  assertThrows(
    () => parse(VALUES).toJson(Uint8Array.fromHex("0022050a03782f43")),
    SchemaDataError,
    'Any contains "x/C", which neither the schema nor its references define',
  );
});
