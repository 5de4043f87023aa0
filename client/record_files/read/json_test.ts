import { assertEquals } from "../../../lib/testing/assert.ts";
import { assertPairs, assertRejected, assertStops, read } from "../../testing/read_file.ts";
import { JsonSplitter } from "./json_splitter.ts";
import type { JsonDialect } from "../types.ts";

const A = { key: "a", value: "1", headers: [{ key: "h", value: "}" }] };
const B = { key: "b", value: "2" };
const [LINE_A, LINE_B] = [A, B].map((record) => JSON.stringify(record));
const PAIRS = [["a", "1"], ["b", "2"]];

const KCAT = '{"topic":"t","partition":2,"offset":0,"tstype":"create","ts":5,"broker":1,';
const RPK = '"topic":"t","timestamp":5,"partition":2,"offset":0';

const indented = (value: unknown) => JSON.stringify(value, null, 2);
const latin1 = (text: string) => Uint8Array.from(text, (each) => each.charCodeAt(0));

Deno.test("json: lines, arrays, indented objects and API bodies give the same records", async () => {
  const files = [
    `${LINE_A}\n${LINE_B}\n`,
    `\ufeff\r\n  ${LINE_A}\r\r\ufeff${LINE_B}`,
    LINE_A + LINE_B,
    `${LINE_A},\n${LINE_B},\n`,
    `[${LINE_A},${LINE_B}]`,
    `[${LINE_A}]\n[]\n[${LINE_B}]`,
    indented([A, B]),
    `${indented(A)}\n${indented(B)}\n`,
    `${indented(A)}\n${indented(B)}`.replace(/^ +/gm, ""),
    '{"Key": "a",\n "Value": 1\n}\n{"key":"b","payload":"2"}',
    indented({ records: [A, { key: { data: "b" }, value: { data: "2" } }], compression: "gzip" }),
    JSON.stringify({
      items: [A, B],
      next: null,
      isAtEnd: true,
      unreadable: [],
      unavailablePartitions: [],
    }),
  ];
  for (const file of files) await assertPairs(file, PAIRS);
});

Deno.test("json: each record has its first line and its ordinal", async () => {
  const positions = async (file: string) =>
    (await read(file)).items.flatMap((item) =>
      "ordinal" in item ? [[item.line, item.ordinal]] : []
    );
  assertEquals(await positions(`[${LINE_A},null,${LINE_B}]`), [[1, 1], [1, 2], [1, 3]]);
  assertEquals(await positions(indented([B, B]).replaceAll("\n", "\r\n")), [[2, 1], [6, 2]]);
  assertEquals(await positions(indented({ records: [B, B] })), [[3, 1], [7, 2]]);
});

Deno.test("json: a line that is broken in any way rejects only itself", async () => {
  const truncated = Array.from(LINE_A.slice(1), (_, i) => LINE_A.slice(0, i + 1));
  const others = [
    "not json",
    "[1]",
    "null",
    '"a"',
    `${LINE_B}}`,
    `${LINE_B},"x":1}`,
    "{'value':1}",
  ];
  for (const broken of [...truncated, ...others]) {
    const { pairs, rejected, error } = await read(
      `${broken}\n${LINE_A}\n${broken}\n${LINE_B}\n${broken}`,
    );
    assertEquals([error, pairs], [undefined, PAIRS], broken);
    assertEquals(rejected.map((message) => parseInt(message)), [1, 3, 5], broken);
  }
});

Deno.test("json: broken structure stops the read before a header is mistaken for a record", async () => {
  const nested = indented({ ...A, headers: [...A.headers, ...A.headers] });
  await assertStops(`[${LINE_A},\n${LINE_B}`, 2, "has no closing ]");
  await assertStops(`[${LINE_A},\n{"key":"b`, 1, "Line 2: The record is never closed");
  await assertStops(`[\n${LINE_A},\n// note\n${LINE_B}]`, 1, "Line 3: The array of records has");
  await assertStops(nested.replace("    {\n", ""), 0, "Line 1: The brackets");
  await assertStops(nested.replace('"1"', '"1'), 0, "A string on line 3 is not closed");
  await assertStops(nested.slice(2), 0, "nested in a record", { format: "json" });
});

Deno.test("json: a record over the size limit is dropped while it is read", () => {
  const splitter = new JsonSplitter(30);
  const fragments = [...splitter.push(`${LINE_A}\n${LINE_B}\n`)];
  assertEquals(fragments.map(({ text }) => text), [null, LINE_B]);
});

Deno.test("json: an object value keeps its numbers, member order and duplicates", async () => {
  await assertPairs(
    '{"key": 9007199254740993, "value": {"b": 1.10, "2": 1e3, "1": ["\\u00e9 \\ud800"], "b": -0}}',
    [["9007199254740993", '{"b":1.10,"2":1e3,"1":["é \\ud800"],"b":-0}']],
  );
});

Deno.test("json: a record that would lose or alter data is rejected", async () => {
  const cases = [
    ['{"key":"a"}', 'no "value"'],
    ['{"id":1}', 'Unknown field "id"'],
    ['{"id":1,"items":[{"value":1}]}', 'Unknown field "id"'],
    ['{"kye":"a","value":null}', 'Unknown field "kye"'],
    ['{"value":"a","value":null}', "twice"],
    [`{"value":{"data":"a"}${',"n":1'.repeat(1000)},"key":"a"}`, "more than 1000 fields"],
    ['{"value":"a","payload":"b"}', "both"],
    ['{"value":{"encoding":"schema","data":"1","subject":"s"}}', "ambiguous"],
    ['{"records":[{"source":{},"value":{"data":"1"}}]}', '"source" cannot be imported'],
    ['{"value":"a","valueBase64":"YQ"}', "both"],
    ['{"value":"\\ud800"}', "surrogate"],
    ['{"value":"\\udc80"}', "surrogate"],
    ['{"valueBase64":"?"}', "base64"],
    ['{"value":"a","headers":["a"]}', "headers"],
    ['{"value":"a","headers":[{"value":"b"}]}', "no name"],
    ['{"value":"a","partition":-2}', "partition"],
    ['{"value":"a","partition":0,"partitionCount":0}', "partition count"],
    ['{"value":"a","timestamp":1.5}', "timestamp"],
    ['{"value":"C:\\dir"}', "write a backslash as"],
    ['{"value":{"encoding":"text","data":"a","masked":true}}', "masked"],
    ['{"value":{"encoding":"text","data":"a","truncated":true}}', "truncated"],
    ['{"value":{"encoding":"text","data":"\ufffd","size":1}}', "binary data"],
    ['{"value":{"encoding":"schema","data":"1"}}', "no schema ID"],
  ];
  for (const [line, cause] of cases) await assertRejected(line, cause);
});

Deno.test("json: an object with a data field follows the evidence, then the default dialect", async () => {
  const object = '{"data":"x"}';
  const cases: [line: string, none: string | null, exported: string | null, compact: string][] = [
    [`{"value":${object}}`, null, "x", object],
    [`{"key":${object},"value":${object}}`, "x", "x", object],
    [`{"key":"k","value":${object}}`, null, null, object],
    [`{"keyBase64":"YQ","value":${object}}`, object, object, object],
    [`{${RPK},"key":"k","value":${object}}`, object, object, object],
    [`{"timestampType":"create","value":${object}}`, "x", "x", "x"],
    ['{"value":{"data":"x","id":1}}', '{"data":"x","id":1}', null, '{"data":"x","id":1}'],
  ];
  const dialects: (JsonDialect | undefined)[] = [undefined, "export", "compact"];
  for (const [line, ...values] of cases) {
    for (const [i, defaultDialect] of dialects.entries()) {
      if (values[i] === null) await assertRejected(line, "ambiguous", { defaultDialect });
      else assertEquals((await read(line, { defaultDialect })).pairs[0]?.[1], values[i], line);
    }
  }
  await assertPairs(`{"key":"k","value":${object}}`, [["k", "x"]], { dialect: "export" });
});

Deno.test("json: an export's uncommitted and control records are skipped", async () => {
  const line = (fields: object) =>
    JSON.stringify({ offset: "1", timestampType: "none", value: { data: "x" }, ...fields });
  const { items, records } = await assertPairs(
    [{ transaction: "committed" }, { transaction: "aborted" }, { transaction: "pending" }, {
      control: "COMMIT",
    }]
      .map(line).join("\n"),
    [[null, "x"]],
  );
  assertEquals(records[0].timestamp, -1);
  const reasons = items.flatMap((item) => item.type === "skipped" ? [item.reason] : []);
  assertEquals(reasons, ["aborted", "pending", "control"]);
});

Deno.test("json: null with a schema is data, and a tombstone keeps its base64 key", async () => {
  await assertPairs('{"value":null,"valueSchema":{"id":3}}\n{"keyBase64":"AP8=","value":null}', [
    [null, { json: "null", schemaId: 3 }],
    ["0x00ff", null],
  ]);
});

Deno.test("kcat: every header form, tombstones and decoded Avro are read", async () => {
  const forms = [
    '["a","1","a","2","n",null]',
    '{"a":["1","2"],"n":[null]}',
    '{"a":"1","a":"2","n":null}',
  ];
  for (const form of forms) {
    const line = `${KCAT}"headers":${form},"key":"k","payload":null}`;
    const { headers, records: [record] } = await assertPairs(line, [["k", null]]);
    assertEquals(headers, [[["a", "1"], ["a", "2"], ["n", null]]]);
    assertEquals([record.timestamp, record.partition], [5, 2]);
  }
  await assertPairs(`${KCAT}"key":null,"payload":{"n": 1},"value_schema_id":4}`, [
    [null, { json: '{"n":1}', schemaId: 4 }],
  ]);
  await assertRejected(`${KCAT}"key":"k","payload":null,"payload_error":"x"}`, "deserialize");
});

Deno.test("kcat: binary data is read unchanged, unless it may be text in another encoding", async () => {
  const binary =
    `${KCAT}"key":"\xff","payload":"\\u0000\xc3\xa9\xed\xa0\x80\xf0\x9f\x98\x80\xe2\x82"}\n`;
  await assertPairs(latin1(binary), [["0xff", "0x00c3a9eda080f09f9880e282"]]);
  const text = latin1(`${KCAT}"key":null,"payload":"Zo\xeb"}\n`);
  await assertRejected(text, "not valid UTF-8");
  await assertPairs(text, [[null, "0x5a6feb"]], { encoding: "utf-8" });
  await assertPairs(text, [[null, "Zoë"]], { encoding: "windows-1252" });
});

Deno.test("rpk: records whose value was omitted or replaced are rejected", async () => {
  await assertRejected(`{${RPK},"key":"k"}`, "rpk omits");
  await assertRejected(`{${RPK},"value_size":3}`, "--meta-only");
  await assertRejected(`{${RPK},"value":"a\\ufffd"}`, "binary data");
  await assertPairs(`{${RPK},"value":"\\\\ufffd \\u003c"}`, [[null, "\\ufffd <"]]);
  await assertPairs(`{${RPK},"value":"\\ufffd","headers":[]}`, [[null, "\ufffd"]]);
  const { warnings } = await assertPairs(`{${RPK},"value":"\ufffd"}`, [[null, "\ufffd"]]);
  assertEquals(warnings.length, 1);
});

Deno.test("table mode: each JSON object is a value", async () => {
  const table = { keyColumn: "id" };
  await assertPairs('[{"id": 1, "value": null}, {"id": "a", "items": []}]', [
    ["1", '{"id":1,"value":null}'],
    ["a", '{"id":"a","items":[]}'],
  ], { table });
  await assertRejected('{"name":"a"}', 'no field "id"', { table });
});

Deno.test("json: the partition -1 is no partition, and discarded partitions are not parsed", async () => {
  const unassigned = await read('{"value":"a","partition":-1}');
  const discarded = await read('{"value":"a","partition":"eu"}', { discardPartitions: true });
  for (const { records } of [unassigned, discarded]) {
    assertEquals(records.map(({ partition }) => partition), [undefined]);
  }
});
