import { assertEquals, assertMatch, assertThrows } from "../lib/testing/assert.ts";
import { fc } from "../lib/testing/fast_check.ts";
import {
  boolean,
  className,
  type ConfigKey,
  double,
  int,
  list,
  long,
  MAX_LONG,
  password,
  short,
  string,
} from "./define.ts";
import { canonicalValue, ConfigError, listOf, numberOf } from "./parse.ts";

const DOC = { doc: "A key." };

function assertCanonical(key: ConfigKey, cases: Record<string, string>): void {
  for (const [text, canonical] of Object.entries(cases)) {
    assertEquals(canonicalValue("a.key", key, text), canonical, `"${text}"`);
  }
}

/** Asserts that each value is rejected with a message that names the key, the value and the fix. */
function assertInvalid(key: ConfigKey, values: readonly string[], remedy: string): void {
  for (const text of values) {
    const error = assertThrows(() => canonicalValue("a.key", key, text), ConfigError, remedy);
    assertEquals(error.key, "a.key");
    assertMatch(error.message, /^Invalid value .*for configuration a\.key: /s);
    assertEquals(error.message.includes(`Invalid value ${text} for`), true, error.message);
  }
}

Deno.test("canonicalValue: booleans are case-insensitive and trimmed", () => {
  const key = boolean(false, DOC);
  assertCanonical(key, { "true": "true", " FALSE ": "false", "True": "true" });
  assertInvalid(key, ["", "yes", "1", "truefalse"], "Expected value to be either true or false");
});

Deno.test("canonicalValue: integers lose whitespace, plus signs and leading zeros", () => {
  assertCanonical(int(0, DOC), { " 42 ": "42", "+7": "7", "-0012": "-12", "00": "0" });
});

Deno.test("canonicalValue: rejects an integer outside the range of its type", () => {
  const edges: [ConfigKey, string, string, string, string][] = [
    [short(0, DOC), "-32768", "32767", "-32769", "32768"],
    [int(0, DOC), "-2147483648", "2147483647", "-2147483649", "2147483648"],
    [long(0, DOC), `-${MAX_LONG.slice(0, -1)}8`, MAX_LONG, `-${MAX_LONG.slice(0, -1)}9`, "1e3"],
  ];
  for (const [key, min, max, below, above] of edges) {
    assertCanonical(key, { [min]: min, [max]: max });
    assertInvalid(
      key,
      [below, above, "", "1.5", "0x10", "1_000", "ten", "9".repeat(40)],
      `Not a number of type ${key.type.toUpperCase()}`,
    );
  }
});

Deno.test("canonicalValue: enforces min and max, except for the value in `or`", () => {
  const key = int(-1, { ...DOC, min: 1, max: 9, or: -1 });
  assertCanonical(key, { "-1": "-1", "1": "1", "9": "9" });
  assertInvalid(key, ["0", "-2"], "Value must be at least 1");
  assertInvalid(key, ["10"], "Value must be no more than 9");
});

Deno.test("canonicalValue: formats doubles like Java", () => {
  assertCanonical(double("0.5", DOC), {
    "1": "1.0",
    "0.5": "0.5",
    " .25 ": "0.25",
    "+2.": "2.0",
    "1e2": "100.0",
    "0.001": "0.001",
    "0.0001": "1.0E-4",
    "10000000": "1.0E7",
    "12345678.9": "1.23456789E7",
    "0": "0.0",
    "-3.5": "-3.5",
    "1e999": "Infinity",
    "-Infinity": "-Infinity",
  });
  assertInvalid(
    double("0.5", DOC),
    ["", "half", "0x10", "1e", "."],
    "Not a number of type DOUBLE",
  );
  const ratio = double("0.5", { ...DOC, min: 0, max: 1 });
  assertInvalid(ratio, ["-0.1"], "Value must be at least 0");
  assertInvalid(ratio, ["1.1"], "Value must be no more than 1");
});

Deno.test("canonicalValue: lists are trimmed and deduplicated", () => {
  const key = list("", DOC);
  assertCanonical(key, { "": "", " ": "", "a": "a", " a ,b,  c ": "a,b,c", "b,a, b": "b,a" });
  assertInvalid(key, ["a,,b", ",", "a,"], "List values must not be empty");
});

Deno.test("canonicalValue: enforces `nonEmpty` and `in` for lists", () => {
  assertInvalid(list("a", { ...DOC, nonEmpty: true }), [""], "Value must not be empty");
  const policies = list("delete", { ...DOC, in: ["compact", "delete"] });
  assertCanonical(policies, { "": "", "compact, delete": "compact,delete" });
  assertInvalid(policies, ["shrink", "delete,Compact"], "one of: compact, delete");
});

// Kafka does not deduplicate these lists.
Deno.test("canonicalValue: voter and throttled replica lists keep duplicates", () => {
  for (const name of ["controller.quorum.voters", "leader.replication.throttled.replicas"]) {
    assertEquals(canonicalValue(name, list("", DOC), "1:2, 1:2"), "1:2,1:2");
  }
});

Deno.test("canonicalValue: rejects a value that fails the key's custom check", () => {
  const check = (value: string) => value.includes("x") ? "it must not have an x" : null;
  for (const key of [string("", { ...DOC, check }), list("", { ...DOC, check })]) {
    assertCanonical(key, { "abc": "abc" });
    assertInvalid(key, ["axc"], "it must not have an x");
  }
});

Deno.test("canonicalValue: strings must be in `in`, case-sensitively unless `ignoreCase` is set", () => {
  const exact = string("a", { ...DOC, in: ["CreateTime", "LogAppendTime"] });
  assertCanonical(exact, { " CreateTime ": "CreateTime" });
  assertInvalid(exact, ["createtime", ""], "String must be one of: CreateTime, LogAppendTime");
  const folded = string("a", { ...DOC, in: ["GSSAPI", "PLAIN"], ignoreCase: true });
  assertCanonical(folded, { "plain": "plain", "GSSAPI": "GSSAPI" });
  assertInvalid(string("a", { ...DOC, nonEmpty: true }), ["", "  "], "Value must not be empty");
});

Deno.test("canonicalValue: class names and passwords are only trimmed", () => {
  assertCanonical(className(null, DOC), { " a.B ": "a.B" });
  assertCanonical(password(null, DOC), { " se cret ": "se cret" });
});

Deno.test("canonicalValue is idempotent", () => {
  const keys = [int(0, DOC), long(0, DOC), double("0.0", DOC), list("", DOC), string("", DOC)];
  const texts = fc.oneof(fc.string(), fc.integer().map(String), fc.double().map(String));
  fc.assert(
    fc.property(fc.constantFrom(...keys), texts, (key, text) => {
      let canonical: string;
      try {
        canonical = canonicalValue("a.key", key, text);
      } catch (error) {
        if (error instanceof ConfigError) return;
        throw error;
      }
      assertEquals(canonicalValue("a.key", key, canonical), canonical);
    }),
    { seed: 1 },
  );
});

Deno.test("numberOf: integers outside the safe range become infinite", () => {
  assertEquals(numberOf(MAX_LONG), Infinity);
  assertEquals(numberOf("-9223372036854775808"), -Infinity);
  assertEquals(numberOf("9007199254740991"), Number.MAX_SAFE_INTEGER);
  assertEquals(numberOf("0.5"), 0.5);
  assertEquals(numberOf("1.0E-4"), 0.0001);
});

Deno.test("listOf: an empty string has no elements", () => {
  assertEquals(listOf(""), []);
  assertEquals(listOf("a,b"), ["a", "b"]);
});

Deno.test("canonicalValue: a list's custom check receives trimmed values, including duplicates", () => {
  const seen: string[] = [];
  const check = (value: string) => {
    seen.push(value);
    return null;
  };
  canonicalValue("key", list("", { ...DOC, check }), " a ,  b,a ");
  assertEquals(seen, ["a,b,a"]);
});
