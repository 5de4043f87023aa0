/** Files that parse, but do not mean what they seem to. Each must be read correctly, rejected or warned about. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { assertPairs, assertRejected, assertStops, read } from "../../testing/read_file.ts";
import type { ReadOptions } from "../types.ts";

const TABLE = { table: {} };

const latin1 = (text: string) => Uint8Array.from(text, (each) => each.charCodeAt(0));
const utf16 = (text: string) =>
  new Uint8Array(Uint16Array.from(text, (each) => each.charCodeAt(0)).buffer);

async function assertWarns(file: string, warning: string, options?: ReadOptions): Promise<void> {
  const { error, rejected, warnings } = await read(file, options);
  assertEquals([error, rejected], [undefined, []], file);
  assert(warnings.some((each) => each.includes(warning)), `${file}: ${warnings}`);
}

Deno.test("table mode: two rows that could each be the header stop the read", async () => {
  const table = "id,name\n1,Ann\n2,Bo\n";
  for (const title of ["Staff,March", "Exported:,today", "Staff,March\n,", "Date,2026-01-31\n"]) {
    await assertStops(`${title}\n${table}`, 0, "could each be the header", TABLE);
  }
  await assertStops("Staff\nid\n1\n2\n", 0, "Lines 1 and 2 could each be the header", TABLE);
  await assertWarns("name,age\nAnn,n/a\nBo,4\nCy,5\n", '2: The row has "n/a"', TABLE);
  await assertWarns("name,zip\nAnn,SW1A\nBo,10115\nCy,20095\n", '2: The row has "SW1A"', TABLE);
});

Deno.test("table mode: a header that the rows do not confirm causes a warning", async () => {
  for (const file of ["Staff,March\nname,city\nAnn,Oslo\n", "Staff\nname\nAnn\n", "Ann,Oslo\n"]) {
    await assertWarns(file, "1: This line is read as the header", TABLE);
  }
  assertEquals((await read("id,name\n1,Ann\n", TABLE)).warnings, []);
});

Deno.test("table mode: the header is the row with the columns that the user names", async () => {
  const options = { table: { keyColumn: "Name" } };
  await assertPairs("Staff\nname\nAnn\n", [["Ann", '{"name":"Ann"}']], options);
  const file = "Staff,March\n\nname,city\nAnn,Oslo\n";
  const { warnings } = await assertPairs(file, [["Ann", '{"name":"Ann","city":"Oslo"}']], options);
  assertEquals(warnings.length, 1);
});

Deno.test("table mode: a comment or a fence is not the header of a single column", async () => {
  const files = [
    '#TYPE Selected.X\r\n"Name"\r\n"a"\r\n',
    "# a\n# b\nName\na\n",
    "```csv\nName\na\n```\n",
  ];
  for (const file of files) await assertPairs(file, [[null, '{"Name":"a"}']], TABLE);
});

Deno.test("csv: units, totals, notes and placeholders cause a warning", async () => {
  await assertWarns("id,price\n,$\n1,5\n2,6\n", '2: The row has "$"', TABLE);
  await assertWarns("key,value\n,(EUR)\na,1\n", "2: An empty key");
  await assertWarns("key;value\na;1\nSumme;1\n", "3: The row");
  await assertWarns("id,name,n\n1,a,1\n,Total,1\n", "3: The row", TABLE);
  await assertWarns("id,n\na,1\n,\nSource: SAP,\n", "4: The row", TABLE);
  for (const cell of ["NA", "\\N", "NULL", "#NAME?", "#N/A"]) {
    await assertWarns(`key,value\na,${cell}\n`, "placeholder");
  }
  await assertWarns("key,value\na,1\n\ufeffb,2\n", "3: The row contains the invisible");
});

Deno.test("csv: the rule and the row count of a query tool are rejected", async () => {
  await assertRejected("key,value\n---,-----\n", "query tool");
  await assertRejected("value\n(2 rows)\n", "query tool");
  await assertPairs('value\n"(2 rows)"\n---\n', [[null, "(2 rows)"], [null, "---"]]);
});

Deno.test("csv: the message for a row index says how to omit it", async () => {
  await assertRejected(",key,value\n0,a,1\n", "index=False");
});

Deno.test("record files: the end-of-file character of Windows is not a record", async () => {
  for (const file of ["value\r\na\r\n\x1a", '{"value":"a"}\r\n\x1a']) {
    await assertPairs(file, [[null, "a"]]);
  }
});

Deno.test("csv: text that is not in the detected encoding is rejected", async () => {
  const appended = Uint8Array.of(...latin1("key,value\r\na,1\r\n"), ...utf16("b,2\r\n"));
  const { pairs, rejected } = await read(appended);
  assertEquals(pairs, [["a", "1"]]);
  assert(rejected.every((message) => message.includes("UTF-16")), String(rejected));
  await assertRejected(Uint8Array.of(...utf16("\ufeffvalue\r\n"), ...latin1("ab\r\n")), "UTF-16");
  await assertStops(utf16("Имя,Город\r\nИван,Москва\r\n"), 0, "UTF-16", TABLE);
});

Deno.test("record files: UTF-8 that is read in a legacy encoding causes a warning", async () => {
  const options = { encoding: "windows-1252" };
  await assertWarns("value\nZoë\n", "may be UTF-8", options);
  for (const file of ["value\nZo\xeb\n", "value\nZoe\n"]) {
    assertEquals((await read(latin1(file), options)).warnings, []);
  }
});

Deno.test("record files: GBK that happens to be valid UTF-8 causes a warning", async () => {
  const gbk = latin1("key,value\na,\xd0\xa1\xca\xb1\nb,\xc5\xae\n");
  const { warnings } = await read(gbk);
  assert(warnings[0]?.includes("may be GBK"), String(warnings));
  await assertPairs(gbk, [["a", "小时"], ["b", "女"]], { encoding: "gbk" });
  assertEquals((await read(gbk, { encoding: "utf-8" })).warnings, []);
  for (const text of ["Miloš", "škoda", "é", "да", "Ů 女"]) {
    assertEquals((await read(`value\n${text}\n`)).warnings, [], text);
  }
});

Deno.test("record files: other kinds of files are named, and are not read as a table", async () => {
  const files = [
    ["{\\rtf1\\ansi\nid,n\\\n", "rich text"],
    ['<?xml version="1.0"?>\n<a/>\n', "XML"],
    ["<!DOCTYPE html>\n<html>\n", "HTML"],
    ["%PDF-1.7\n%\xe2\xe3\n", "PDF"],
    ["BZh91AY&SY\xc1", "bzip2"],
    ["\xfd7zXZ\0", "xz"],
    ["SQLite format 3\0\n", "not a text file"],
  ];
  for (const [file, cause] of files) await assertStops(latin1(file), 0, cause, TABLE);
  for (const line of ["{'a': 1, 'b': 2}", "{“a”:1,“b”:2}", "[1,2]", '["a","b"]']) {
    await assertRejected(`${line}\n`, "JSON", TABLE);
  }
});

Deno.test("json: a table that is stored by column is not silently one record", async () => {
  const pandas = '{"key":{"0":"a","1":"b"},"value":{"0":"x","1":"y"}}';
  await assertRejected(pandas, 'orient="records"');
  assertEquals((await read(pandas, { defaultDialect: "compact" })).records.length, 1);
  await assertWarns(pandas, "by column", TABLE);
  await assertWarns('{"key":["a","b"],"value":["x","y"]}', "by column");
});

Deno.test("record files: a typed timestamp that is not in milliseconds causes a warning", async () => {
  for (const timestamp of ["46053", "20260131", "20260131093000", "1767225600000000"]) {
    await assertWarns(`value,timestamp\na,${timestamp}\n`, "read as milliseconds");
    await assertWarns(`{"value":"a","timestamp":${timestamp}}`, "read as milliseconds");
  }
});

Deno.test("record files: the caller can lower the size limit of a record", async () => {
  const options = { recordCharactersMax: 20 };
  await assertRejected(`{"value":"${"x".repeat(20)}"}`, "more than 20 characters", options);
  await assertStops(`value\n${"x".repeat(21)}\n`, 0, "more than 20 characters", options);
});
