import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { InvalidValue } from "./config_def.ts";
import { JavaPattern, parsePatternList } from "./java_pattern.ts";

Deno.test("JavaPattern: matches the whole text, with Java's meaning of each construct", () => {
  const cases = [
    ["a|b", "b", "ab"],
    [String.raw`\Qa.b\E\h`, "a.b\t", "axbh"],
    ["(?i)é[k-m]", "éK", "ÉK"],
    ["a(?i)b|c", "C", "Ab"],
    ["[a-z&&[^aeiou]]+", "xyz", "axe"],
    ["a*+ab|c", "c", "aab"],
    [".", "😀", "\x85"],
  ];
  for (const [source, matching, other] of cases) {
    const pattern = new JavaPattern(source);
    assertEquals([pattern.matches(matching), pattern.matches(other)], [true, false], source);
  }
});

Deno.test("JavaPattern: rejects malformed patterns and constructs that would match differently", () => {
  const nested = "(".repeat(5000) + ")".repeat(5000);
  for (
    const source of [
      "(",
      "a)",
      "[a",
      "*",
      "a{2,1}",
      "(?x)a b",
      "\\R",
      "(a)?\\1",
      "\\p{InGreek}",
      nested,
    ]
  ) {
    assertThrows(() => new JavaPattern(source), InvalidValue, "Invalid regex");
  }
});

Deno.test("JavaPattern: a replacement expands groups, and is rejected if Java would fail or differ", () => {
  const pattern = new JavaPattern("(?<db>[^.]++)\\.(x)?(.*)");
  assertEquals(pattern.replacer("$3-${db}$2$10\\$&")("shop.orders"), "orders-shopshop0$&");
  for (const replacement of ["$4", "${table}", "a$", "a\\"]) {
    assertThrows(() => pattern.replacer(replacement), InvalidValue);
  }
  assertThrows(() => new JavaPattern("(?:(a)|b)+").replacer("$1"), InvalidValue, "$1");
});

Deno.test("parsePatternList: splits at unescaped commas and ignores case", () => {
  const patterns = parsePatternList("public\\.orders, x{1\\,2},");
  assertEquals(patterns.map(({ source }) => source), ["public\\.orders", "x{1,2}"]);
  assertEquals(patterns.map((pattern) => pattern.matches("Public.ORDERS")), [true, false]);
});

Deno.test("JavaPattern: rejects a pattern that is too large before its first match", () => {
  assertEquals(new JavaPattern("(a)|".repeat(1000)).matches("a"), true);
  assertThrows(() => new JavaPattern("(a)|".repeat(1001)), InvalidValue, "more than 1000");
  assertThrows(() => new JavaPattern("a".repeat(65_536)), InvalidValue, "too large");
});
