/** Masks match the fields of Avro, Protobuf and JSON Schema records, however the JSON renders them. */
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { concatenate } from "../../../lib/bytes.ts";
import type { SchemaType } from "../../../services/registry/schemas/parsed_schema.ts";
import { sharedSerdes } from "../../../services/registry/serdes.ts";
import { HttpNode } from "./http_node.ts";
import { assertNoSecret, encode, SECRET } from "./secret.ts";

const CARD = {
  type: "record",
  name: "Card",
  namespace: "shop",
  fields: [{ name: "number", type: ["null", "string"], aliases: ["pan"] }, {
    name: "brand",
    type: "string",
  }],
};
const card = { "shop.Card": { number: { string: SECRET }, brand: "visible" } };
const order = (type: unknown) => ({
  type: "record",
  name: "Order",
  fields: [{ name: "card", type }],
});

const proto = (fields: string, rest = "", syntax = "proto3") =>
  `syntax = "${syntax}"; package shop; import "google/protobuf/any.proto"; import "google/protobuf/struct.proto";
   import "google/protobuf/wrappers.proto";
   message Order { ${fields} } ${rest}
   message Card { optional string card_number = 1; optional string brand = 2; }`;
const protoCard = { cardNumber: SECRET, brand: "visible" };
const packed = (type: string, fields: object) => ({
  "@type": `type.googleapis.com/${type}`,
  ...fields,
});

type Case = readonly [rule: string, type: SchemaType, schema: unknown, data: unknown];

const CASES: readonly Case[] = [
  ["$.card.number", "AVRO", order(["null", CARD]), { card }],
  ["card.number", "AVRO", order(["null", CARD]), { card }],
  ["$.*.number", "AVRO", order(["null", CARD]), { card }],
  ["$.card['shop.Card'].number", "AVRO", order(["null", CARD]), { card }],
  ["$.card.pan", "AVRO", order(["null", CARD]), { card }],
  ["pan", "AVRO", order(["null", CARD]), { card }],
  ["$.number", "AVRO", ["null", CARD], card],
  ["$.card[0].number", "AVRO", order(["null", { type: "array", items: ["null", CARD] }]), {
    card: { array: [card] },
  }],
  ["$.card.number", "AVRO", order(["null", { type: "array", items: ["null", CARD] }]), {
    card: { array: [null, card] },
  }],
  ["$.card.*.number", "AVRO", order(["null", { type: "map", values: ["null", CARD] }]), {
    card: { map: { work: card } },
  }],
  ["$.card.number", "AVRO", order(["null", "string"]), {
    card: { string: JSON.stringify({ number: SECRET, brand: "visible" }) },
  }],
  ["card_number", "PROTOBUF", proto("Card card = 1;"), { card: protoCard }],
  ["cardNumber", "PROTOBUF", proto("Card card = 1;"), { card: protoCard }],
  ["$.my_card.card_number", "PROTOBUF", proto('Card my_card = 1 [json_name = "c"];'), {
    c: protoCard,
  }],
  ["$.myCard.cardNumber", "PROTOBUF", proto('Card my_card = 1 [json_name = "c"];'), {
    c: protoCard,
  }],
  ["$.all_cards.card_number", "PROTOBUF", proto("repeated Card all_cards = 1;"), {
    allCards: [protoCard],
  }],
  ["$.by_use.at_work.card_number", "PROTOBUF", proto("map<string, Card> by_use = 1;"), {
    byUse: { at_work: protoCard },
  }],
  ["$.card.card_number", "PROTOBUF", proto("oneof paid_by { Card card = 1; }"), {
    card: protoCard,
  }],
  ["$.paid_by.card.card_number", "PROTOBUF", proto("oneof paid_by { Card card = 1; }"), {
    card: protoCard,
  }],
  ["paid_by", "PROTOBUF", proto("oneof paid_by { string iban = 1; } string brand = 2;"), {
    iban: SECRET,
    brand: "visible",
  }],
  ["$.extra.card_number", "PROTOBUF", proto("google.protobuf.Any extra = 1;"), {
    extra: packed("shop.Card", protoCard),
  }],
  ["$.extra.pan", "PROTOBUF", proto("google.protobuf.Any extra = 1;"), {
    extra: packed("google.protobuf.Struct", { value: { pan: SECRET, brand: "visible" } }),
  }],
  ["$.meta_data.pan", "PROTOBUF", proto("google.protobuf.Struct meta_data = 1;"), {
    metaData: { pan: SECRET, brand: "visible" },
  }],
  ["$.pan.value", "PROTOBUF", proto("google.protobuf.StringValue pan = 1; string brand = 2;"), {
    pan: SECRET,
    brand: "visible",
  }],
  [
    "$.ext_card.card_number",
    "PROTOBUF",
    proto("extensions 10 to 20;", "extend Order { optional Card ext_card = 10; }", "proto2"),
    { "[shop.ext_card]": protoCard },
  ],
  ["$.card.number", "JSON", { type: "object" }, { card: { number: SECRET, brand: "visible" } }],
];

/** Everything that the REST API shows of a topic, on the event loop and in the search worker. */
async function fetchResponses(fixture: HttpNode, topic: string): Promise<string[]> {
  const path = `/api/v1/topics/${topic}`;
  return [
    (await fixture.call("GET", `${path}/records`)).text,
    (await fixture.call("GET", `${path}/records?valueAs=hex`)).text,
    (await fixture.call("POST", `${path}/export`, { valueAs: "base64" })).text,
  ];
}

async function encodeWithSchema(
  fixture: HttpNode,
  subject: string,
  [, type, schema, data]: Case,
): Promise<Uint8Array> {
  const serdes = sharedSerdes(fixture.node.broker.serviceHost);
  const text = typeof schema === "string" ? schema : JSON.stringify(schema);
  return serdes.encode(await serdes.resolve({ subject, type, text }), JSON.stringify(data));
}

Deno.test("masking: rules match through unions, aliases, JSON names, oneofs and Any", async () => {
  const rules = CASES.map(([rule], i) => `t${i}:${rule}`).join(",");
  await using fixture = await HttpNode.start({ "takhin.mask.fields": rules });
  for (const [i, testCase] of CASES.entries()) {
    const topic = `t${i}`;
    await fixture.createTopics(topic);
    await fixture.produce(topic, {
      value: await encodeWithSchema(fixture, `${topic}-value`, testCase),
      timestamp: 1,
    });
    for (const text of await fetchResponses(fixture, topic)) {
      assertNoSecret(text, `case ${i}, ${testCase[0]}`);
      assertEquals(text.includes("visible"), true, `case ${i}, ${testCase[0]}: ${text}`);
    }
    const probe = { fields: ["$.*.*.*.* contains 4111"] };
    assertEquals((await fixture.call("POST", `/api/v1/topics/${topic}/export`, probe)).text, "");
  }
});

Deno.test("masking: bytes that the schema does not account for are never shown", async () => {
  await using fixture = await HttpNode.start({ "takhin.mask.fields": "card_number" });
  await fixture.createTopics("t");
  const valid = await encodeWithSchema(fixture, "t-value", [
    "",
    "PROTOBUF",
    proto("string brand = 1;"),
    {
      brand: "visible",
    },
  ]);
  const unknownField = concatenate([Uint8Array.of(0x12, SECRET.length), encode(SECRET)]);
  // This Protobuf message has only printable bytes, and its schema ID is in a header.
  const printable = encode(`\n ${SECRET.padEnd(32)}`);
  const unknownSchema = [[encode("__value_schema_id"), Uint8Array.of(0, 0, 0, 0, 99)]] as const;
  await fixture.produce(
    "t",
    { value: concatenate([valid, unknownField]), timestamp: 1 },
    {
      value: concatenate([valid, unknownField.subarray(0, 1), Uint8Array.of(99), encode(SECRET)]),
      timestamp: 1,
    },
    { value: printable, headers: unknownSchema, timestamp: 1 },
  );
  for (const text of await fetchResponses(fixture, "t")) {
    assertNoSecret(text, "an undecodable record");
  }
  assertEquals((await fixture.call("POST", "/api/v1/topics/t/export", { text: SECRET })).text, "");
});

Deno.test("masking: a schema with the same ID in another context cannot rename a masked field", async () => {
  await using fixture = await HttpNode.start({ "takhin.mask.fields": "t:pan" });
  await fixture.createTopics("t", "unmasked");
  const withField = (name: string) => ({
    type: "record",
    name: "Card",
    fields: [{ name, type: "string" }, { name: "brand", type: "string" }],
  });
  const data = { pan: SECRET, brand: "visible" };
  const value = await encodeWithSchema(fixture, "shop.Card", ["", "AVRO", withField("pan"), data]);
  for (const topic of ["t", "unmasked"]) await fixture.produce(topic, { value, timestamp: 1 });
  const register = async (subject: string, field: string) => {
    const body = { schema: JSON.stringify(withField(field)) };
    const { text } = await fixture.call("POST", `/registry/subjects/${subject}/versions`, body);
    assertEquals(JSON.parse(text).id, 1);
  };
  await register(":.other:unmasked-value", "renamed");
  assertMatch((await fetchResponses(fixture, "unmasked"))[0], /renamed/);
  for (const text of await fetchResponses(fixture, "t")) assertMatch(text, /visible/);
  await register(":.other:t-value", "renamed");
  for (const text of await fetchResponses(fixture, "t")) assertNoSecret(text, "a shadowed schema");
  assertEquals((await fixture.call("POST", "/api/v1/topics/t/export", { text: SECRET })).text, "");
});
