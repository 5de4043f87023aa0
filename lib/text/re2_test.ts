import { assertEquals, assertThrows } from "../testing/assert.ts";
import { compilePattern, PatternError } from "./re2.ts";

Deno.test("re2: matches() requires a match of the whole text", () => {
  const pattern = compilePattern("orders-(eu|us)");
  assertEquals(pattern.matches("orders-eu"), true);
  assertEquals(pattern.matches("orders-eu-2"), false);
  assertEquals(pattern.matches("old-orders-eu"), false);
});

Deno.test("re2: malformed patterns, lookarounds and backreferences are rejected", () => {
  for (const source of ["(", "[a", "a{1001}", "a(?=b)", "(a)\\1", "*", "(?<!a)b", "\\8"]) {
    assertThrows(() => compilePattern(source), PatternError);
  }
});

Deno.test("re2: patterns that cause catastrophic backtracking elsewhere still finish", () => {
  const text = "a".repeat(249);
  for (const source of ["(a+)+b", "(a|a)*b", "(.*)*b", `${"a?".repeat(100)}b`]) {
    assertEquals(compilePattern(source).matches(text), false, source);
  }
});

Deno.test("re2: oversized patterns are rejected before compilation", () => {
  const oversized = [
    "(a{0,1000})".repeat(200),
    "((a{0,100}){0,10}){0,1}".repeat(30),
    "(abcdefghij{3}){1000}(abcdefghij){1000}",
    "a".repeat(20_001),
  ];
  for (const source of oversized) assertThrows(() => compilePattern(source), PatternError, "large");
});

Deno.test("re2: long alternations and common repetitions are accepted", () => {
  const names = Array.from({ length: 300 }, (_, i) => `topic\\.of\\.team-${i}`).join("|");
  assertEquals(compilePattern(names).matches("topic.of.team-299"), true);
  for (const source of ["[a-z]{1,249}", "(\\d{4}-\\d{2}-\\d{2}){1,3}", "[[:alpha:]]{2,}[])(]{3}"]) {
    compilePattern(source);
  }
});

Deno.test("re2: a pattern whose character classes take long to compile is rejected", () => {
  const slow = [
    "\\pL".repeat(33),
    `(?i)${"[B-\\x{1e900}]".repeat(3)}`,
    `(?si:${"[B-\u{1e900}]".repeat(3)})`,
  ];
  for (const source of slow) assertThrows(() => compilePattern(source), PatternError, "too large");
  assertEquals(compilePattern(`(?i)\\pL${"[а-я]".repeat(10)}`).matches(`a${"Я".repeat(10)}`), true);
});
