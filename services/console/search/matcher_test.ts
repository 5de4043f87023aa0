import { parseMask } from "../../../config/mask_fields.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { BatchView } from "../../../protocol/records/batch.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Masks } from "../../records/masks.ts";
import type { StoredRecord } from "../../../client/consumer/stored_records.ts";
import { ConditionError, parseCondition } from "../../records/scan/conditions.ts";
import { type Filter, type Formats, Matcher } from "../../records/scan/matcher.ts";
import { SearchWorker } from "./search_worker.ts";
import { parserOf, withParsers } from "../../registry/schemas/parsers.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const batch = new BatchView(buildBatch([{ timestamp: 1 }]));

function record(value: string | Uint8Array | null, rest: Partial<StoredRecord> = {}): StoredRecord {
  const bytes = typeof value === "string" ? encode(value) : value;
  const plain = { offset: 0, timestamp: 1, key: null, headers: [], control: null };
  return { ...plain, value: bytes, transaction: null, batch, ...rest };
}

function matches(filter: Filter, found: StoredRecord, ...masks: string[]): boolean {
  const matcher = new Matcher(filter, new Masks(masks.map(parseMask), "orders"));
  return matcher.matches({ record: found, key: null, value: null });
}

Deno.test("Matcher: field conditions compare numbers exactly and strings by character", () => {
  const order = record(
    '{"id":9007199254740993,"price":12.50,"state":"paid","tags":["new",7],"items":[{"n":1},{"n":5}]}',
  );
  const cases: [string, boolean][] = [
    ["$.id == 9007199254740993", true],
    ["$.id == 9007199254740992", false],
    ["$.id > 9007199254740992", true],
    ["$.price == 12.5", true],
    ["$.price<=12.49", false],
    ['$.state == "paid"', true],
    ["$.state == paid", true],
    ["$['state'] contains ai", true],
    ["$.state == 1", false],
    ["$.tags contains 7", true],
    ["$.tags[1] == 7", true],
    ["$.items.n == 5", true],
    ["$.items[0].n == 5", false],
    ["$.items[*].n >= 5", true],
    ["$.gone exists", false],
    ["$.tags", true],
    ["$.gone != 1", true],
    ["$.state != paid", false],
    ["$.state == 'paid'", true],
    ["$.state != 张三", true],
    ["$.state matches ^p.*d$", true],
    ["$.state matches '^ai'", false],
    ["$.tags matches ^7$", true],
  ];
  for (const [condition, expected] of cases) {
    assertEquals([condition, matches({ fields: [condition] }, order)], [condition, expected]);
  }
  assertEquals(matches({ fields: ["$.id"] }, record("no JSON")), false);
});

Deno.test("parseCondition: rejects invalid conditions", () => {
  for (
    const text of [
      "id == 3",
      "$.a ~ 3",
      "$.a ==",
      "$.a == two words",
      "$.a exists 3",
      "$.a === 3",
      "$.a matches (",
      "$.a matches a{999}",
    ]
  ) {
    assertThrows(() => parseCondition(text), ConditionError);
  }
});

Deno.test("Matcher: text is found in keys, values and headers, including binary data", () => {
  assertEquals(
    matches({ text: "c-17" }, record(new Uint8Array([0xff, ...encode("c-17"), 0]))),
    true,
  );
  assertEquals(matches({ text: "c-17" }, record("x", { key: encode("c-17") })), true);
  assertEquals(
    matches({ text: "c-17" }, record("x", { headers: [[encode("id"), encode("c-17")]] })),
    true,
  );
  assertEquals(matches({ text: "É" }, record("é")), false);
  assertEquals(matches({ text: "É", ignoreCase: true }, record("é")), true);
});

Deno.test("Matcher: matches keys as displayed, tombstones and headers", () => {
  assertEquals(matches({ key: "c-1" }, record("x", { key: encode("c-17") })), false);
  assertEquals(matches({ key: "c-17" }, record("x", { key: encode("c-17") })), true);
  assertEquals(
    matches({ key: "00000007" }, record("x", { key: new Uint8Array([0, 0, 0, 7]) })),
    true,
  );
  assertEquals(matches({ key: "" }, record("x")), false);
  assertEquals([
    matches({ tombstones: true }, record(null)),
    matches({ tombstones: false }, record(null)),
  ], [true, false]);
  const traced = record("x", {
    headers: [[encode("trace"), encode("a")], [encode("trace"), encode("b")]],
  });
  assertEquals(matches({ headers: [{ name: "trace", value: "b" }] }, traced), true);
  assertEquals(matches({ headers: [{ name: "trace", value: "c" }] }, traced), false);
  assertEquals(matches({ headers: [{ name: "trace" }, { name: "span" }] }, traced), false);
  assertEquals(matches({}, record("x", { control: "COMMIT" })), false);
});

Deno.test("Matcher: masked data never matches", () => {
  const masked = record('{"id":1,"email":"a@b.c"}', {
    headers: [[encode("email"), encode("a@b.c")]],
  });
  assertEquals(matches({ text: "a@b.c" }, masked, "email"), false);
  assertEquals(matches({ fields: ['$.email == "a@b.c"'] }, masked, "email"), false);
  assertEquals(matches({ headers: [{ name: "email", value: "a@b.c" }] }, masked, "email"), false);
  assertEquals(matches({ fields: ["$.id == 1"] }, masked, "email"), true);
});

Deno.test("Matcher: terms, patterns and header readings cannot test a masked value", () => {
  const pin = Uint8Array.of(0, 0, 0, 7);
  const secret = record('{"id":1,"email":"a@b.c"}', { headers: [[encode("email"), pin]] });
  const filters: Filter[] = [
    { terms: ["id", "a@"] },
    { patterns: ['"email":"a'] },
    { patterns: ['"email":".{5}"'] },
    { fields: ["$.email matches ^a"] },
    { headers: [{ name: "email", value: "7" }] },
    { headers: [{ name: "email", value: "00000007" }] },
  ];
  for (const filter of filters) {
    const results = [matches(filter, secret), matches(filter, secret, "email")];
    assertEquals([filter, results], [filter, [true, false]]);
  }
});

Deno.test("Matcher: a number format matches the displayed number, unless it is masked", () => {
  const numbered = record("x", { key: Uint8Array.of(0, 0, 1, 0) });
  const test = (filter: Filter, formats: Formats, ...masks: string[]) => {
    const matcher = new Matcher(filter, new Masks(masks.map(parseMask), "orders"), formats);
    return matcher.mayMatch(numbered.key!) &&
      matcher.matches({ record: numbered, key: null, value: null });
  };
  for (const filter of [{ key: "256" }, { text: "25" }, { patterns: ["^256$"] }]) {
    assertEquals(test(filter, { keyFormat: "int32" }), true);
    assertEquals(test(filter, { keyFormat: "int64" }), false);
    assertEquals(test(filter, { keyFormat: "int32" }, "email"), false);
  }
});

Deno.test("Matcher: patterns that could block the event loop run in the worker", async () => {
  const worker = new SearchWorker(systemClock);
  const large = JSON.stringify({ note: `${"a".repeat(50_000)}c-17` });
  const cases: [Filter, string, boolean, "inline" | "worker"][] = [
    [{ patterns: ["c-1[0-9]"] }, "c-17", true, "inline"],
    [{ patterns: ["c-1[0-9]"] }, large, true, "worker"],
    [{ patterns: ["c-1[0-9]", "c-2[0-9]"] }, large, false, "worker"],
    [{ patterns: ["[ab]{400}c"] }, "a".repeat(1_000), false, "worker"],
    [{ fields: ['$.note matches "c-17$"'] }, large, true, "worker"],
    [{ fields: ['$.note matches "^c-17"'] }, large, false, "worker"],
    [{ patterns: ["c-1[0-9]"], text: "absent" }, large, false, "inline"],
  ];
  try {
    for (const [filter, value, expected, thread] of cases) {
      const result = new Matcher(filter, new Masks([], "orders"))
        .matchesWithoutBlocking({ record: record(value), key: null, value: null }, worker);
      const actual = [filter, await result, result instanceof Promise ? "worker" : "inline"];
      assertEquals(actual, [filter, expected, thread]);
    }
  } finally {
    worker.close();
  }
});

Deno.test("Matcher: a path finds the optional Avro field that the same path masks", async () => {
  const optional = (name: string, type: unknown) => ({ name, type: ["null", type] });
  const fields = [
    { name: "id", type: "int", aliases: ["number"] },
    optional("note", "string"),
    optional("tags", { type: "array", items: ["null", "string"] }),
    optional("map", { type: "map", values: "int" }),
  ];
  const text = JSON.stringify({
    type: "record",
    name: "E",
    fields: [optional("after", { type: "record", name: "a.V", fields })],
  });
  const schema = await withParsers(() => parserOf("AVRO")({ text, references: [] }));
  const row = {
    id: 4,
    note: { string: "gift" },
    tags: { array: [{ string: "x" }] },
    map: { map: { int: 1 } },
  };
  const json = JSON.stringify({ after: { "a.V": row } });
  const value = {
    id: 1,
    type: "AVRO" as const,
    subject: "s",
    json,
    shape: schema.jsonShape!(new Uint8Array()),
  };
  const finds = (condition: string, ...masks: string[]) =>
    new Matcher({ fields: [condition] }, new Masks(masks.map(parseMask), "t")).matches({
      record: record("bytes"),
      key: null,
      value,
    });
  const found = [
    "$.after.id == 4",
    "$.after.number > 3",
    "$.after['a.V'].id == 4",
    "$.*.id == 4",
    "$.after.note == gift",
    "$.after.note.string == gift",
    "$.after.note matches ^g",
    "$.after.tags contains x",
    "$.after.tags[0] == x",
    "$.after.map.int == 1",
  ];
  for (const condition of found) {
    const [path] = condition.split(" ");
    assertEquals([finds(condition), finds(condition, "other"), finds(condition, path)], [
      true,
      true,
      false,
    ], condition);
  }
  for (const condition of ["$.after.note != gift", "$.after == 4", "$.id", "$.after.map == 1"]) {
    assertEquals(finds(condition), false, condition);
  }
});
