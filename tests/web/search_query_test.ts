import { assertEquals } from "../../lib/testing/assert.ts";
import { parseCondition } from "../../services/records/scan/conditions.ts";
import { parseSearchQuery } from "../../services/console/web/pages/records/search_query.ts";

function describe(query: string): string[] {
  const { clauses, problem } = parseSearchQuery(query);
  for (const clause of clauses) if (clause.kind === "field") parseCondition(clause.text);
  return problem === null ? clauses.map((clause) => Object.values(clause).join("|")) : [problem];
}

Deno.test("parseSearchQuery: anything that is not clearly a clause is text", () => {
  const texts = [
    "$499",
    "R&&D",
    "it's O'Brien",
    "user exists",
    "level=warn",
    "YWJj==",
    "<b>5</b>",
    "/api/orders/",
    '"state": "paid"',
    "this or that",
    "monkey:1",
    '27" screen',
    "&&",
  ];
  for (const text of texts) assertEquals(describe(text), [`text|${text}`]);
  assertEquals(describe('"key:a == b"'), ["text|key:a == b"]);
  assertEquals(describe("  "), []);
});

Deno.test("parseSearchQuery: clauses can be combined, and the server accepts their conditions", () => {
  const cases: [string, ...string[]][] = [
    ["$.name == 张三", "field|$.name == 张三"],
    ["$.name == 'Ana Maria'", 'field|$.name == "Ana Maria"'],
    ['$.note contains "R&&D"', 'field|$.note contains "R&&D"'],
    ["$.a==1&&$.b = 2", "field|$.a == 1", "field|$.b == 2"],
    ["$['a b'][0] && $.c exists", "field|$['a b'][0] exists", "field|$.c exists"],
    ["state == paid and order.total>5", "field|$.state == paid", "field|$.order.total > 5"],
    [String.raw`$.id matches "\bc-\d"`, String.raw`field|$.id matches "\\bc-\\d"`],
    ["key:Ana Maria  Silva", "key|Ana Maria  Silva"],
    ["key:c-17 && paid", "key|c-17", "text|paid"],
    ['key:"c-17" paid', "key|c-17", "text|paid"],
    ["key:c-17 $.a == 1", "key|c-17", "field|$.a == 1"],
    ['key: "a b" tombstones', "key|a b", "tombstones"],
    ['key:{"id":"a b"}', 'key|{"id":"a b"}'],
    ["paid && in full", "text|paid", "text|in full"],
    ["header:trace header:app='a b'", "header|trace", "header|app|a b"],
    [String.raw`regex:c-\d+|x`, String.raw`regex|c-\d+|x`],
  ];
  for (const [query, ...expected] of cases) assertEquals(describe(query), expected);
});

Deno.test("parseSearchQuery: a query that cannot mean what was intended is a problem", () => {
  assertEquals(describe("$.a == 1 || $.a == 2"), ["or"]);
  assertEquals(describe("key:a key:b"), ["twoKeys"]);
  for (const query of ["$.a ==", "header:", "regex:"]) {
    assertEquals(describe(query), ["incomplete"]);
  }
});
