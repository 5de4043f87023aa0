/** Runs the bundled sink of docs/connect/plugins.md. The argument is the file that it appends to. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import process from "node:process";
import { testSink } from "takhin/connect";
import sink from "./plugins/lines/plugin.js";

const path = process.argv[2];
const records = [{ value: "a" }, { value: 1 }, { value: "b" }];
const { rejected } = await testSink(sink, records, { config: { path } });
assert.equal(readFileSync(path, "utf8"), "a\nb\n");
assert.deepEqual(rejected.map(({ error }) => error.message), ["the value is not a string"]);
