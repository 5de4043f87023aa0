import { readRecordFile } from "../../../client/record_files/read/read.ts";
import { type ReadOptions, RecordFileError } from "../../../client/record_files/types.ts";
import { DataError } from "../../../connect/data/errors.ts";
import { parseNumber } from "../../../connect/transforms/kafka/numbers.ts";
import { CsvParser, CsvSyntaxError } from "../../../lib/text/csv_parser.ts";
import { compilePattern, PatternError } from "../../../lib/text/re2.ts";
import { JsonMasker } from "../../../services/records/json_masker.ts";
import {
  ConditionError,
  evaluateCondition,
  parseCondition,
} from "../../../services/records/scan/conditions.ts";
import { bytesOf, KIB, MIB, type Target } from "../harness.ts";

const CSV = [
  'key,value,timestamp,partition,headers\r\n⟦a,"b ""c""\n",2024-01-02T03:04:05Z,0,"{""h"":""v""}"\r\n⟧',
  "\xef\xbb\xbfkey;value\n1.50;⟦a ⟧b\n",
];

function readFile(input: string, options: ReadOptions = {}): Promise<unknown> {
  const half = input.length >> 1;
  const chunks = [input.slice(0, half), input.slice(half)].map(bytesOf);
  return Array.fromAsync(readRecordFile(ReadableStream.from(chunks), options));
}

export const RECORD_TARGETS: readonly Target[] = [{
  name: "CSV",
  parse(input) {
    const parser = new CsvParser(",", MIB);
    return [...parser.push(input), ...parser.end()];
  },
  errors: [CsvSyntaxError],
  samples: CSV,
}, {
  name: "record file",
  parse: readFile,
  errors: [RecordFileError],
  samples: [
    ...CSV,
    '⟦{"key":"a","value":{"b":1.0},"timestamp":1700000000000,"partition":0,"headers":{"h":"v"}}\n⟧',
    '[\n {\n  "value": "a",\n  "headers": [⟦{"key":"h⓪","value":"v"},⟧{"key":"z","value":null}]\n }\n]',
  ],
}, {
  name: "table file",
  parse: (input) => readFile(input, { table: {} }),
  errors: [RecordFileError],
  samples: ['⟦c⓪,⟧id\n⟦1.50,⟧"a"\n', '{⟦"c⓪":1,⟧"id":"a"}\n'],
}, {
  name: "search condition",
  parse: (input) => evaluateCondition(parseCondition(input), { a: 1, b: ["x", { c: "y" }] }),
  errors: [ConditionError],
  samples: [
    "$.a >= 10.5e3",
    "$.b[*]['c'] != 'x\\'y'",
    '$.b[0] contains "x"',
    '$["b"] matches "^(x|[a-z]){1,3}$"',
    "$⟦.b⟧ exists",
  ],
  regressions: [["$.a == 1⟦0⟧1", 2 * MIB], ["$.a == ⟦[⟧1.0⟦]⟧", 64 * KIB], [
    '$.a contains {"toString":1}',
    1,
  ], ["$.a contains ⟦[⟧1⟦]⟧", 64 * KIB]],
}, {
  name: "Java number",
  parse: (input) => [parseNumber(input, "int64"), parseNumber(input, "float32")],
  errors: [DataError],
  samples: ["-⟦0⟧12", " 16777217.⟦0⟧e0f "],
}, {
  name: "RE2 pattern",
  parse: compilePattern,
  errors: [PatternError],
  samples: ["(?i)^(a|[^b-d[:alpha:]\\]]){1,3}\\pL\\x{41}\\Q.\\E$", "⟦(⟧a⟦)⟧", "[⟦[:alpha:]⟧]"],
}, {
  name: "field masker",
  parse: (input) => new JsonMasker(["email", ["a", null]]).maskText(input),
  errors: [],
  samples: ['{"a":[1.0],"b":"{\\"email\\":1}","c":"email=x"}', '⟦[⟧{"email":1}⟦]⟧'],
}];
