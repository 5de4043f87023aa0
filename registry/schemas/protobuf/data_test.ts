import { assertEquals, assertThrows } from "../../../lib/assert.ts";
import { SchemaDataError } from "../parsed_schema.ts";
import { parseProtobufSchema } from "./mod.ts";

const parse = (text: string) => parseProtobufSchema({ text, references: [] });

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
