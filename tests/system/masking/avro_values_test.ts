/** Masks and search filters see Avro logical types and top-level bytes as the console shows them. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { sharedSerdes } from "../../../services/registry/serdes.ts";
import { HttpNode } from "./http_node.ts";
import { assertNoSecret, SECRET } from "./secret.ts";

const MONEY = { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 };
const PERSON = {
  type: "record",
  name: "Person",
  fields: Object.entries({
    salary: ["null", MONEY],
    born: { type: "int", logicalType: "date" },
    leave: ["null", { type: "fixed", name: "Leave", size: 12, logicalType: "duration" }],
    fee: MONEY,
  }).map(([name, type]) => ({ name, type })),
};

async function write(
  fixture: HttpNode,
  topic: string,
  schema: unknown,
  json: string,
): Promise<void> {
  await fixture.createTopics(topic);
  const serdes = sharedSerdes(fixture.node.broker.serviceHost);
  const text = JSON.stringify(schema);
  const registered = await serdes.resolve({ subject: `${topic}-value`, type: "AVRO", text });
  const value = serdes.encode(registered, json, { logicalTypes: true });
  await fixture.produce(topic, { value, timestamp: 1 });
}

/** The values that the search worker exports for these filters. */
async function exportMatching(
  fixture: HttpNode,
  topic: string,
  ...fields: string[]
): Promise<string[]> {
  const { text } = await fixture.call("POST", `/api/v1/topics/${topic}/export`, { fields });
  return text.split("\n").filter((line) => line !== "").map((line) => JSON.parse(line).value.data);
}

Deno.test("masking: Avro logical types are masked and searched in their readable form", async () => {
  await using fixture = await HttpNode.start({
    "takhin.mask.fields": "masked:$.salary,masked:born,masked:$.leave.days",
  });
  const json = '{"salary":{"bytes":1234.50},"born":"1990-01-31",' +
    '"leave":{"Leave":{"months":1,"days":2,"milliseconds":3}},"fee":30.90}';
  for (const topic of ["masked", "open"]) await write(fixture, topic, PERSON, json);
  assertEquals(await exportMatching(fixture, "open", '$.born == "1990-01-31"', "$.fee > 30.5"), [
    json,
  ]);
  assertEquals(await exportMatching(fixture, "masked", '$.born == "1990-01-31"'), []);
  assertEquals(await exportMatching(fixture, "masked", "$.fee > 30.5"), [
    '{"salary":"***","born":"***","leave":{"Leave":{"months":1,"days":"***","milliseconds":3}},"fee":30.90}',
  ]);
});

Deno.test("masking: a top-level Avro bytes value is masked as a whole", async () => {
  await using fixture = await HttpNode.start({ "takhin.mask.fields": "masked:pan" });
  const json = JSON.stringify(`\x04${SECRET}`);
  for (const topic of ["masked", "open"]) await write(fixture, topic, "bytes", json);
  assertEquals(await exportMatching(fixture, "open"), [json]);
  assertEquals(await exportMatching(fixture, "masked"), ["***"]);
  assertNoSecret((await fixture.call("GET", "/api/v1/topics/masked/records")).text, "the list");
});
