import {
  assertEquals,
  assertStringIncludes,
  assertThrows,
} from "../../../../lib/testing/assert.ts";
import { fc } from "../../../../lib/testing/fast_check.ts";
import { scaled } from "../../../../lib/testing/runs.ts";
import { InvalidSchemaError } from "../parsed_schema.ts";
import { parseProtobufSchema } from "./mod.ts";
import { FileDescriptorProtoSchema, fromBinary, toBinary } from "./runtime.ts";
import { bytesToString, quote, stringToBytes, unescapeLiterals } from "./syntax/strings.ts";

function parse(text: string, references: Readonly<Record<string, string>> = {}) {
  const named = Object.entries(references).map(([name, text]) => ({ name, text }));
  return parseProtobufSchema({ text, references: named });
}

function descriptorOf(text: string) {
  const bytes = Uint8Array.fromBase64(parse(text).formatted("serialized")!);
  return fromBinary(FileDescriptorProtoSchema, bytes);
}

const oneLine = (text: string) => text.replace(/\s+/g, " ");

const OPTIONS = `package p; import "google/protobuf/descriptor.proto";
  message R { repeated int32 n = 1; optional double d = 2; repeated R r = 3;
    optional google.protobuf.Any any = 4; map<string, int32> m = 5; extensions 100 to 199;
    oneof o { int32 x = 6; int32 y = 7; } }
  extend R { optional bool secret = 100; }
  extend google.protobuf.FieldOptions { optional R r = 50001; }`;
const withOption = (option: string) => `${OPTIONS} message A { optional int32 a = 1 [${option}]; }`;
const withDefault = (type: string, value: string) => {
  return `message A { optional ${type} a = 1 [default = ${value}]; }`;
};

/** Sources that protoc accepts, and a part of their canonical text. */
const CANONICAL: readonly (readonly [source: string, expected: string])[] = [
  ["package a . b; message A { optional a.b\n  .A a = 1; }", "optional a.b.A a = 1;"],
  ["message A { map<string, . /* c */ A> a = 1; repeated.A b = 2; }", ".A> a = 1; repeated .A b"],
  ["package a; message A {} service S { rpc M(stream a\n.A) returns (a. A); }", "(stream a.A)"],
  ["message A {} service S { rpc M(stream.A) returns (A); }", "(stream .A)"],
  ["enum E { A = 0; reserved-2 to-1; }", "reserved -2 to -1;"],
  [withDefault("bytes", '""'), '[default = ""]'],
  [withDefault("bytes", String.raw`"\0\xff\"\303" "\251"`), String.raw`"\000\377\"é"`],
  [withDefault("string", String.raw`"\303\251\U0001F600\ud83d\ude00"`), '"é😀😀"'],
  [withDefault("double", "- inf"), "[default = -inf]"],
  ["enum E { A = 0; B = -0x1; C = - 010; }", "A = 0; B = -1; C = -8;"],
  ["enum E { A = 0; reserved 5 to 536870911, 600000000 to max; }", "536870911, 600000000 to max"],
  ['import weak "google/protobuf/any.proto";', 'import weak "google/protobuf/any.proto";'],
  [
    "message A { optional group G = 1 [deprecated = true] { reserved 2; enum E { X = 1; } " +
    "optional group H = 1 {} } }",
    "group G = 1 [deprecated = true] { reserved 2; optional group H = 1 {} enum E { X = 1; } }",
  ],
  ["message A { extensions 1; } extend A { repeated group G = 1 {} }", "repeated group G = 1 {}"],
  ["message A { oneof o { group G = 1 {} } }", "oneof o { group G = 1 {} }"],
  ['edition = "2023"; message A { reserved b, c; }', "reserved b, c;"],
  ['edition = "2023"; option features.enum_type = CLOSED; enum E { A = 1; }', "A = 1;"],
  ['edition = "2023"; enum E { option features = { enum_type: CLOSED }; A = 1; }', "A = 1;"],
  ['edition = "2023"; message A { map<string, A> m = 1; A a = 2; }', "map<string, A> m = 1; A a"],
  [
    'edition = "2024"; import option "google/protobuf/cpp_features.proto"; ' +
    "option features.(pb.cpp).string_type = STRING; export message A { local enum E { X = 0; } }",
    'option "google/protobuf/cpp_features.proto"; option features.(pb.cpp).string_type = STRING; ' +
    "export message A { local enum E",
  ],
  [withOption("(r) = { r [{ n: 1 }, <n: 2>] }"), "r: [ { n: 1 }, { n: 2 } ]"],
];

Deno.test("Protobuf: the canonical text keeps the meaning of the source, and is stable", () => {
  for (const [source, expected] of CANONICAL) {
    const schema = parse(source);
    assertStringIncludes(oneLine(schema.canonical), expected);
    assertEquals(parse(schema.canonical).canonical, schema.canonical);
    assertEquals(parse(schema.normalized()).normalized(), schema.normalized());
  }
});

Deno.test("Protobuf: a schema survives the conversion to a descriptor and back", () => {
  const sources = [
    ...CANONICAL.map(([source]) => source),
    withOption("(r).y = 1, (r).x = 2"),
    withOption('(r) = { d: -0.0 n: [1, 1] [p.secret]: true m { key: "k" value: 1 } }'),
    'syntax = "proto3"; extend google.protobuf.FileOptions { optional int32 x = 50000; }',
  ];
  for (const source of sources) {
    const schema = parse(source);
    const serialized = schema.formatted("serialized")!;
    assertEquals(parse(parse(serialized).canonical).formatted("serialized"), serialized, source);
    // The descriptor adds imports that the source omits, and has its own spelling of features.
    const body = (text: string) => text.replace(/^import .*\n|\n/gm, "");
    if (source.includes("option features.")) continue;
    assertEquals(body(parse(serialized).normalized()), body(schema.normalized()), source);
  }
});

Deno.test("Protobuf: descriptors have defaults and generated names as protoc writes them", () => {
  const defaultOf = (type: string, value: string) => {
    return descriptorOf(withDefault(type, value)).messageType[0].field[0].defaultValue;
  };
  assertEquals(defaultOf("bytes", String.raw`"é\0\n"`), String.raw`\303\251\000\n`);
  assertEquals([defaultOf("int32", "-0x10"), defaultOf("float", "010")], ["-16", "8"]);
  const { messageType: [message], extension } = descriptorOf(`syntax = "proto3";
    message A { optional int32 _a = 1; map<int32, int32> _b_c = 2; }
    extend google.protobuf.FileOptions { optional int32 x = 50000; }`);
  assertEquals([message.oneofDecl[0].name, message.nestedType[0].name], ["X_a", "BCEntry"]);
  assertEquals(extension[0].proto3Optional, true);
});

Deno.test("Protobuf: normalization keeps the meaning of options and enums", () => {
  const cases = [
    [withOption("(r).(secret) = true"), "(p.r) = { [p.secret]: true }"],
    [withOption("(r).n = 1, (r).n = 1"), "n: [ 1, 1 ]"],
    [withOption("(r).y = 1, (r).x = 2"), "(p.r) = { x: 2 }"],
    [withOption("(r).d = -0.0"), "d: -0.0"],
    [withOption("(r) = { any { [type.googleapis.com/p.R] { n: 1 } } }"), ".com/p.R]: { n: 1 }"],
    [`${OPTIONS} message A { message p {} optional int32 a = 1 [(r).n = 1]; }`, "[(.p.r) = {"],
    ['syntax = "proto3"; enum E { Z = 0; B = 1; N = -1; }', "Z = 0; N = -1; B = 1;"],
  ];
  for (const [source, expected] of cases) {
    assertStringIncludes(oneLine(parse(source).normalized()), expected);
  }
});

Deno.test("Protobuf: a type that is not imported does not hide an imported one", () => {
  const schema = parse('package a.b; import "outer.proto"; message A { optional T t = 1; }', {
    "inner.proto": "package a.b; message T {}",
    "outer.proto": 'package a; import "inner.proto"; message T {}',
  });
  assertStringIncludes(schema.normalized(), "optional .a.T t = 1;");
});

Deno.test("Protobuf: any bytes survive a string literal", () => {
  const byte = fc.oneof(fc.nat(255), fc.constantFrom(0, 0x31, 0xc3, 0xa9, 0xef, 0xbb, 0xbf, 0xbd));
  fc.assert(
    fc.property(fc.array(byte), (bytes) => {
      const literal = quote(bytesToString(Uint8Array.from(bytes)));
      assertEquals(literal.isWellFormed(), true);
      assertEquals([...stringToBytes(unescapeLiterals([literal.slice(1, -1)]))], bytes);
    }),
    { numRuns: scaled(500), seed: 9 },
  );
});

Deno.test("Protobuf: unsupported editions and constructs are rejected with the reason", () => {
  const edition = descriptorOf('edition = "2024"; message A {}');
  const serialize = (changes: object) => {
    return toBinary(FileDescriptorProtoSchema, { ...edition, ...changes }).toBase64();
  };
  const cases = [
    ['edition = "2099";', 'unsupported edition "2099" (supported: 2023, 2024)'],
    [serialize({ edition: 1002 }), "unsupported edition number 1002"],
    [serialize({ package: "a b" }), "the descriptor is not a valid .proto file"],
    ['edition = "2023"; message A { optional int32 a = 1; }', "use features.field_presence"],
    ['edition = "2023"; message A { group G = 1 {} }', "groups are not supported in editions"],
    [
      'edition = "2023"; option features.enum_type = CLOSE;',
      'invalid value for option "enum_type"',
    ],
    ['edition = "2023"; option features.enum_typ = CLOSED;', 'unknown option "enum_typ"'],
    ['edition = "2023"; export message A {}', '"export" requires edition 2024'],
    ['edition = "2023"; enum E { A = 1; }', "the first enum value must be 0"],
    ["message A { optional group G = 1 { optional int32 a = 0; } }", "A.G: the field number of a"],
  ];
  for (const [text, message] of cases) assertThrows(() => parse(text), InvalidSchemaError, message);
});

Deno.test("Protobuf: compatibility checks cover groups and edition features", () => {
  const kinds = (before: string, after: string) => {
    return parse(after).incompatibilities(parse(before)).map(({ kind }) => kind);
  };
  const edition = (field: string) => `edition = "2023"; message A { ${field} }`;
  const group = (type: string) => `message A { optional group G = 1 { optional ${type} a = 1; } }`;
  assertEquals(kinds(group("int32"), group("string")), ["FIELD_SCALAR_KIND_CHANGED"]);
  assertEquals(kinds(group("int32"), "message A {}"), []);
  const required = edition("int32 a = 1 [features.field_presence = LEGACY_REQUIRED];");
  assertEquals(kinds(edition(""), required), ["REQUIRED_FIELD_ADDED"]);
  assertEquals(kinds("message A { required int32 a = 1; }", required), []);
  const delimited = edition("A a = 1 [features.message_encoding = DELIMITED];");
  assertEquals(kinds(edition("A a = 1;"), delimited), ["FIELD_KIND_CHANGED"]);
});
