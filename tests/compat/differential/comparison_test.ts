import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import type { Json } from "../../../protocol/codec/json.ts";
import { CaseMismatchError, Comparison, REQUEST_PATH } from "./comparison.ts";
import { compareResponses } from "./report.ts";

function line(label: string, response: Json, request = "{}"): string {
  return JSON.stringify({ label, request, response });
}

Deno.test("Comparison: a known difference excuses only its own field", () => {
  const comparison = new Comparison([{ label: /^a$/, path: /^lag$/, reason: "test" }], true);
  comparison.add([line("a", { errorCode: 0, lag: 1 })], [line("a", { errorCode: 25, lag: 2 })]);
  assertEquals(comparison.differences, [
    { label: "a", request: "{}", path: "errorCode", kafka: 0, ours: 25 },
  ]);
});

Deno.test("Comparison: list items with the same name are all compared", () => {
  const synonyms = (value: number) => line("a", [{ name: "x", value }, { name: "x", value: 9 }]);
  const comparison = new Comparison([], false);
  comparison.add([synonyms(1)], [synonyms(2)]);
  assertEquals(comparison.differences.map(({ path }) => path), ["[x].value"]);
});

Deno.test("Comparison: only a test case that differs in every attempt fails", () => {
  const attempt = (...responses: number[]) => responses.map((each, i) => line("abc"[i], each));
  const comparison = new Comparison([], false);
  comparison.add(attempt(0, 1, 2), attempt(0, 0, 0));
  comparison.add(attempt(1, 0, 3), attempt(0, 0, 0));
  assertEquals(comparison.differences.map(({ label }) => label), ["c"]);
  assertEquals(comparison.kafkaTranscript, attempt(0, 0, 3));
});

Deno.test("Comparison: a request that differs from the recorded one is never excused", () => {
  const comparison = new Comparison([{ label: /./, path: /./, reason: "test" }], true);
  comparison.add([line("a", 0, "old")], [line("a", 0, "new")]);
  assertEquals(comparison.differences.map(({ path }) => path), [REQUEST_PATH]);
});

Deno.test("Comparison: added, removed and renamed test cases and empty suites are rejected", () => {
  const [a, b] = [line("a", 0), line("b", 0)];
  for (const [kafka, ours] of [[[a], [a, b]], [[a, b], [a]], [[a], [b]], [[], []]]) {
    assertThrows(() => new Comparison([], true).add(kafka, ours), CaseMismatchError);
  }
});

Deno.test("compareResponses: a difference has the test case's label and the field path", () => {
  const testCase = { label: "Heartbeat v1 demo: a", request: "{}" };
  const [kafka, ours] = [0, 25].map((errorCode) => ({ ...testCase, response: { errorCode } }));
  assertEquals(compareResponses(kafka, ours), [
    { ...testCase, path: "errorCode", kafka: 0, ours: 25 },
  ]);
});
