import {
  InvalidSchemaError,
  SchemaDataError,
} from "../../../services/registry/schemas/parsed_schema.ts";
import { parseProtobufSchema } from "../../../services/registry/schemas/protobuf/mod.ts";
import { bytesOf, inputOf, KIB, type Target } from "../harness.ts";

const ORDER = `syntax = "proto3"; package a.b; import "google/protobuf/timestamp.proto";
option java_package = "a\\x41\\n" 'b'; /* c */ // d
message M { int64 id = 1 [json_name = "id"]; repeated M next = 2; map<string, E> tags = 3;
oneof o { bytes b = 4; double d = 5; } google.protobuf.Timestamp t = 6; reserved 8 to 9, 0x10; }
enum E { A = 0; B = -1; } service S { rpc Get(stream M) returns (.a.b.M); }`;
const ORDER_JSON =
  '{"id":"12","next":[{"b":"YQ=="}],"tags":{"k":"B"},"d":1.5,"t":"2024-01-02T03:04:05Z"}';
const PROTO2 = `syntax = "proto2"; message M { optional bytes b = 1 [default = "\\001"];
repeated group G = 2 { required float f = 3 [default = -inf]; } extensions 100 to max; }
extend M { optional int32 x = 100; }`;
const CUSTOM_OPTION =
  `import "google/protobuf/descriptor.proto"; message O { repeated int32 b = 1; }
extend google.protobuf.FileOptions { optional O a = 5000; } ⟦option (a).b = ⓪;⟧`;

const parse = (text: string) => parseProtobufSchema({ text, references: [] });
const order = parse(ORDER);

export const PROTOBUF_TARGETS: readonly Target[] = [{
  name: "Protobuf schema",
  parse(text) {
    // The registry first looks a schema up, without the checks for new schemas.
    parseProtobufSchema({ text, references: [], isStored: true }).normalized();
    const schema = parse(text);
    return schema.incompatibilities(schema);
  },
  errors: [InvalidSchemaError],
  samples: [
    ORDER,
    PROTO2,
    'edition = "2023"; option features.field_presence = IMPLICIT; ⟦message M⓪ { M0 a = 1; }⟧',
    'syntax = "proto3"; message M { ⟦int32 f⓪ = 2⓪1; reserved 2⓪2; reserved "r⓪";⟧ }',
    "enum E { ⟦V⓪ = ⓪; reserved -①;⟧ }",
    "⟦message M {⟧⟦}⟧",
    "option (a).b = ⟦{ c: [1, 2] d: ⟧1⟦}⟧;",
    CUSTOM_OPTION,
    "package ⟦a.⟧b; ⟦message M⓪ { optional M0 a = 1; }⟧",
    "message ⟦aaaaaaaa⟧ { ⟦message M⓪ { optional M0 a = 1; }⟧ }",
    "message A {} message M { ⟦optional A f⓪ = 2⓪1;⟧ }",
    '⟦import "f⓪";⟧ ⟦service S⓪ {}⟧',
  ],
  regressions: [
    ["message M { option map_entry = true; optional int32 key = 1; optional M value = 2; }", 1],
    ["package ⟦a.⟧b; ⟦message M⓪ { optional google.protobuf.Any a = 1; }⟧", 256 * KIB],
    ["option ⟦(a)⟧ = 1;", 64 * KIB],
    [CUSTOM_OPTION, 1024 * KIB],
  ],
}, {
  name: "Protobuf descriptor",
  parse: (input) => parse(bytesOf(input).toBase64()),
  errors: [InvalidSchemaError],
  samples: [ORDER, PROTO2].map((text) => atob(parse(text).formatted("serialized")!)),
}, {
  name: "Protobuf data",
  parse: (input) => order.toJson(bytesOf(input)),
  errors: [SchemaDataError],
  samples: [inputOf(order.fromJson(ORDER_JSON))],
}, {
  name: "Protobuf JSON encoding",
  parse: (input) => order.fromJson(input),
  errors: [SchemaDataError],
  samples: [ORDER_JSON, '⟦{"next":[⟧{}⟦]}⟧'],
}];
