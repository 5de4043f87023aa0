import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { assertPairs, assertRejected, assertStops, read } from "../../testing/read_file.ts";
import { formatOriginal } from "../original.ts";
import { EXPORT_WRITERS } from "../write.ts";

const OLD = "topic,partition,offset,timestamp,key_encoding,key,value_encoding,value,headers\r\n";
const NEW = EXPORT_WRITERS.csv.header;
const PAIRS = [["a", "1"], ["b", "2"]];

Deno.test("csv: a key,value table is read the same however it was saved", async () => {
  const files = [
    "key,value\na,1\nb,2\n",
    "key,value\ra,1\rb,2",
    "key,value\r\r\na,1\r\r\nb,2\r\r\n",
    "\ufeffKEY;Value\r\na;1\r\nb;2\r\n",
    "key\tvalue\na\t1\nb\t2\n",
    "key|value\na|1\nb|2\n",
    "| key | value |\n|---|:---:|\n| a | 1 |\n| b | 2 |\n",
    "sep=;\nkey;value\na;1\nsep=;\nkey;value\nb;2\n",
    "sep=;\r\nkey;value\r\na;1\r\nb;2\r\n",
    '"sep=:"\nkey:value\na:1\nb:2\n',
    'key, value\na, 1\nb, "2"\n',
    "key,\tvalue\na,\t1\nb,\t2\n",
    "key  | value\na    | 1\nb    | 2\n",
    "key  ,value\na    ,1\nb    ,2\n",
    " key , value \na,1\nb,2\n",
    '"key","value"\n"a","1"\n"",""\n"b","2"\n',
    "value,key\n1,a\n2,b\n",
    "\n\nOrders, March\n\nkey;value\n;\na;1\n  \nb;2\n;;;\n",
    '"Orders\nof March",\nExported:,today\n# key, value\nkey,value\na,1\nb,2\n',
    ",key,value,,\n,a,1,,\n,b,2\n",
    'key,value\na,1\n\ufeff"Key","Value"\nb,2\n',
    "key,value\na,1\nvalue,key\n2,b\n",
    "key_encoding,key,value\ntext,a,1\n,b,2\n",
    "```csv\nkey,value\na,1\nb,2\n```\n",
  ];
  for (const file of files) await assertPairs(file, PAIRS);
});

Deno.test("csv: the description names the encoding, the separator and the columns", async () => {
  const text = "\ufeffKey\tValue\r\na\t已付款\r\n";
  const bytes = new Uint8Array(Uint16Array.from(text, (each) => each.charCodeAt(0)).buffer);
  const { items } = await assertPairs(bytes, [["a", "已付款"]]);
  assertEquals(items[0], {
    type: "description",
    encoding: "utf-16le",
    format: "csv",
    separator: "\t",
    columns: ["Key", "Value"],
  });
});

Deno.test("csv: cell text is preserved, and lines are counted inside quotes", async () => {
  const { items, warnings } = await assertPairs(
    `key,value\na,"1\r\n2\r3\n"\nb,27" screen\n'=c,'s-Hertogenbosch\nd, 5\ne,""""\n`,
    [["a", "1\r\n2\r3\n"], ["b", '27" screen'], ["'=c", "'s-Hertogenbosch"], ["d", " 5"], [
      "e",
      '"',
    ]],
  );
  assertEquals(items.flatMap((item) => item.type === "record" ? [item.line] : []), [2, 6, 7, 8, 9]);
  assertEquals(warnings, ['8: The spaces around " 5" are imported as part of the cell.']);
});

Deno.test("csv: each line of a value-only file is a value", async () => {
  await assertPairs('value\n1,5\n\n"a\nb"\n""\n', [[null, "1,5"], [null, "a\nb"], [null, ""]]);
});

Deno.test("csv: a row with the wrong shape rejects only itself", async () => {
  const { pairs, rejected } = await read('key,value\na,1\nx,y,z\nx\nx,"y"z\nb,2\n');
  assertEquals(pairs, PAIRS);
  assertEquals(rejected.map((message) => message.split(".")[0]), [
    "3: The row has 3 cells, but the header has 2",
    "4: The row has 1 of 2 cells",
    "5: Cell 2 has text after its closing quote",
  ]);
  await assertRejected("key,value,\na,1,note\n", "2: Column 3 has no name");
  await assertRejected("a,1\nkey,value\n", "1: The row is above the header on line 2");
  await assertRejected(`${OLD}t,0,0,1,text,a,text,pa`, "8 of 9 cells");
  await assertRejected(`${OLD}a,1\n`, "2 of 9 cells");
});

Deno.test("csv: an unclosed quote stops the read at the row that opens it", async () => {
  await assertStops('key,value\na,1\nb,"2\nc,3\n', 1, "Line 3: A quoted cell is never closed");
  await assertStops('key,value\na,1\nb,"2\nc,"3"\n', 1, "Line 3: A quoted cell runs on to line 4");
});

Deno.test("csv: missing, unknown and duplicate columns stop the read after the description", async () => {
  const optionNames = { table: "--table", columns: "--columns" };
  const headerless = await assertStops("a,1\nb,2\n", 0, "no header row", { optionNames });
  assertEquals(headerless.errorOptions, ["table", "columns"]);
  assertStringIncludes(headerless.error!, "--columns");
  const extra = await assertStops("key;value;time\na;1;2\n", 0, 'also "time"');
  assertEquals(extra.items.map(({ type }) => type), ["description"]);
  await assertStops("Value\nkey,value\na,1\n", 0, "second header row");
  await assertStops("key,value,Value\na,1,2\n", 0, "occurs twice");
  await assertStops("key_encoding,value\ntext,1\n", 0, 'no "key" column');
  await assertPairs("a;1\nb;2\n", PAIRS, { columns: ["key", "value"] });
  await assertStops("a;1,5\n", 0, "The separator could be", { columns: ["key", "value"] });
  await assertPairs("key:value\na:1\nb:2", PAIRS, { separator: ":" });
});

Deno.test("csv: a tombstone is written only on request", async () => {
  const { warnings } = await assertPairs("key,value\na,\nb,\n", [["a", ""], ["b", ""]]);
  assertEquals(warnings.length, 1);
  await assertPairs("key,value,tombstone\na,,TRUE\nb,,\n", [["a", null], ["b", ""]]);
  await assertPairs("key,value_encoding,value\na,null,\nb,text,\n", [["a", null], ["b", ""]]);
  await assertPairs(`${OLD}t,0,0,1,text,a,,,\nt,0,1,1,,,,,\n`, [["a", null], [null, null]]);
  await assertRejected(`${OLD},,,,,a,,,\n`, "Set value_encoding to null");
  await assertRejected(`${NEW}t,0,0,1,text,a,,,,,,,,,,,\n`, "Set value_encoding to null");
  await assertRejected("key,value,tombstone\na,1,true\n", "tombstone is true");
  await assertRejected("key,value_encoding,value\na,null,1\n", "value_encoding is null");
  const totals = await read(`${OLD}t,0,5,1,text,a,text,1,\nTotal,0,5,,,,,,\n`);
  assertEquals([totals.pairs, totals.rejected.length], [[["a", "1"]], 1]);
});

Deno.test("csv: an edited export keeps its encodings, and only formula guards are removed", async () => {
  const headers = '"[{""name"":""h"",""value"":{""encoding"":""hex"",""data"":""ff""}}]"';
  const result = await assertPairs(
    `${OLD}t,1,0,5,hex,00ff,text,'=1+1,${headers}\nt,0,1,6,text,''s,schema:7,{},\n` +
      `t,0,2,7,text,'s,text,'-5\n,,,,,,,,\n,,,,,c,,'=by hand,\n${NEW}t,0,3,,,,text,x,,,none,,,,,,\n`,
    [["0x00ff", "=1+1"], ["'s", { json: "{}", schemaId: 7 }], ["'s", "'-5"], ["c", "'=by hand"], [
      null,
      "x",
    ]],
  );
  assertEquals(result.headers[0], [["h", "0xff"]]);
  assertEquals(result.records.map(({ timestamp }) => timestamp), [5, 6, 7, undefined, -1]);
  assertEquals(result.records[0].partition, 1);
  await assertRejected(`${OLD}t,0,0,1,,,masked,***,\n`, "masked");
  await assertRejected(`${OLD}t,0,0,1,,,hex,f,\n`, "not valid hex");
  await assertRejected(`${OLD}t,0,0,1,,,text,a,x=1\n`, "The headers cell is not valid JSON");
});

Deno.test("csv: original bytes are used unless the text was edited, and aborted rows are skipped", async () => {
  const original = formatOriginal(Uint8Array.of(0xff), { text: "1", schemaId: 7, message: "M" });
  const row = (value: string, state: string) =>
    `t,0,0,1,,,schema:7,${value},,,create,,${state},,M,,${original}\n`;
  const { items, records } = await assertPairs(
    NEW + row("1", "committed") + row("2", "") + row("1", "aborted"),
    [[null, "0xff"], [null, { json: "2", schemaId: 7, message: "M", isEdited: true }]],
  );
  assertEquals(records[0].valueSource, { json: "1", schemaId: 7, message: "M" });
  assertEquals(items.at(-1), { type: "skipped", line: 4, ordinal: 3, reason: "aborted" });
});

Deno.test("csv: a timestamp is Unix milliseconds or ISO 8601 with a zone", async () => {
  const file = (timestamp: string) => `value;timestamp\nv;${timestamp}\n`;
  const valid = [
    "1767225600000",
    "1767225600000.0",
    "1,767,225,600,000",
    "2026-01-01T00:00:00Z",
    "2026-01-01 01:00+01:00",
    "2025-12-31T18:30:00.000000-0530",
    "2026-01-01 00:00:00 UTC",
  ];
  for (const text of valid) {
    assertEquals((await read(file(text))).records[0]?.timestamp, 1767225600000, text);
  }
  const invalid = [
    ["1.798E+12", "rounded by a spreadsheet"],
    ["1,798E+12", "rounded by a spreadsheet"],
    ["2026-01-01 00:00:00", "no time zone"],
    ["2026-02-30T00:00:00Z", "not a valid date"],
    ["01/02/2026", "not in a supported format"],
    ["1.000", "not in a supported format"],
    ["1767225600", "seconds"],
  ];
  for (const [text, cause] of invalid) {
    await assertRejected(file(text), cause);
    await assertPairs(file(text), [[null, "v"]], { discardTimestamps: true });
  }
  const rounded = await read(`${NEW}t,0,0,1.77E+12,,,text,v,,2026-01-01T00:00:00.000Z,,,,,,,\n`);
  assertEquals(rounded.records[0].timestamp, 1767225600000);
});

Deno.test("table mode: each row becomes an object of strings, however the table was saved", async () => {
  const pairs = [["1", '{"id":"1","price":"1,5"}'], ["2", '{"id":"2","price":"2,5"}']];
  const files = [
    'id,price\n1,"1,5"\n2,"2,5"\n',
    "id;price\n1;1,5\n2;2,5\n",
    "Prices;;\n;;\nid;price;\n1;1,5;\n2;2,5;\n",
    "# Prices, in EUR\nid\tprice\n1\t1,5\nid\tprice\n2\t2,5\n",
  ];
  for (const file of files) await assertPairs(file, pairs, { table: { keyColumn: "ID" } });
  const table = {};
  await assertPairs("a,b\nb,a\n1,2\n", [[null, '{"b":"1","a":"2"}']], { table });
  await assertPairs("By:,me\n#,a,b\n1,2,3\n", [[null, '{"#":"1","a":"2","b":"3"}']], { table });
  await assertPairs("name\nAnn\nLee, Bo\n", [[null, '{"name":"Ann"}'], [
    null,
    '{"name":"Lee, Bo"}',
  ]], { table });
  for (const file of ["name;\nAnn;\n", "Our staff\n\nname\nAnn\n"]) {
    await assertPairs(file, [[null, '{"name":"Ann"}']], { table });
  }
  await assertPairs("Staff, 2026\na,b,c\nx,y,z\n", [[null, '{"a":"x","b":"y","c":"z"}']], {
    table,
  });
  await assertRejected(",name\nx,Ann\n", "Column 1 has no name", { table });
  await assertStops("a;b, EUR\nx;1,5\n", 0, "The separator could be", { table });
  await assertStops("1,Ann\n2,Bo\n", 0, "looks like data", { table });
  await assertStops("a,b\n1,2\n", 0, 'no column "c"', { table: { keyColumn: "c" } });
  await assertRejected("a,b\n1,2,3\n", "3 cells", { table });
});

Deno.test("table mode: declared types are exact, and a cell of another type is rejected", async () => {
  const table = { types: new Map([["n", "number"], ["b", "boolean"], ["j", "json"]] as const) };
  await assertPairs("n;b;j;s\n12345678901234567890.10;TRUE;[1, 2];007\n;;;x\n", [
    [null, '{"n":12345678901234567890.10,"b":true,"j":[1,2],"s":"007"}'],
    [null, '{"n":null,"b":null,"j":null,"s":"x"}'],
  ], { table });
  await assertRejected("n;b;j\n1,5;true;1\n", 'Column "n" has "1,5"', { table });
  await assertRejected("n;b;j\n1;yes;1\n", 'Column "b"', { table });
});
