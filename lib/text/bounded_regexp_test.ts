import { assert, assertEquals, assertThrows } from "../testing/assert.ts";
import { compileBounded, PatternStepsError } from "./bounded_regexp.ts";
import { fc } from "../testing/fast_check.ts";
import { scaled } from "../testing/runs.ts";

Deno.test("compileBounded() matches the same input as RegExp", () => {
  const atom = fc.constantFrom(
    "a",
    "b",
    ".",
    "[ab]",
    "[^a]",
    "\\w",
    "(?=a)",
    "(?!b)",
    "(?<=a)",
    "(?<!ab)",
    "(a|ab)",
    "(b)\\1",
    "(?:a|b*)",
    "^",
    "$",
    "\\b",
  );
  const repeated = fc.tuple(atom, fc.constantFrom("", "*", "+", "?", "{2}", "{1,2}", "*?", "+?"))
    .map(([text, times]) => times === "" ? text : `(?:${text})${times}`);
  const pattern = fc.array(fc.oneof(atom, repeated), { maxLength: 5 }).map((all) => all.join(""));
  const text = fc.string({ unit: fc.constantFrom("a", "b", "c"), maxLength: 7 });
  fc.assert(
    fc.property(pattern, text, (pattern, text) => {
      let expected;
      try {
        expected = new RegExp(pattern, "u").test(text);
      } catch {
        return; // The generated backreference may be invalid.
      }
      assertEquals(compileBounded(pattern).test(text), expected, `${pattern} in ${text}`);
    }),
    { numRuns: scaled(2000), seed: 7 },
  );
});

Deno.test("compileBounded() aborts catastrophic backtracking", () => {
  const evil = compileBounded("^(?!x)(a+)+$");
  assert(evil.test("a".repeat(1000)));
  assertThrows(() => evil.test(`${"a".repeat(40)}b`), PatternStepsError);
});

Deno.test("compileBounded() matches long input without overflowing the stack", () => {
  assert(compileBounded("^(?=.*b$)[ab]*$").test(`${"a".repeat(50_000)}b`));
});

Deno.test("compileBounded() throws SyntaxError for a malformed pattern", () => {
  assertThrows(() => compileBounded("(a"), SyntaxError);
});
