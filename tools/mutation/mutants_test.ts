import { assert, assertEquals, assertNotEquals, assertThrows } from "../../lib/testing/assert.ts";
import { ArgumentError } from "../../lib/text/args.ts";
import { findMutants } from "./mutants.ts";
import { filesInScope } from "./scope.ts";
import { sample, testFilesOf } from "./selection.ts";

const mutantsOf = (body: string) => findMutants("a.ts", `function f() { ${body} }`);

const CASES: Readonly<Record<string, readonly string[]>> = {
  "if (a) b();": ["a  ->  false", "a  ->  true", "b()  ->  void 0"],
  "return a && {};": ["a && {}  ->  false", "a  ->  true"],
  "if (!a) return;": ["!a  ->  false"],
  "if (a || b || c) throw d;": ["a  ->  false", "b  ->  false", "c  ->  false"],
  "return a && (b);": ["a && (b)  ->  false", "a  ->  true", "b  ->  true"],
  "while (a >= b) a--;": ["a >= b  ->  >", "a--  ->  void 0"],
  "return Math.min(a, b ?? c);": ["Math.min  ->  Math.max"],
  "if (a !== null) return a;": ["a !== null  ->  false"],
  "if (a === null) return; return a.b;": [],
  "invariant(a < b, c);": [],
  "if (a) this.logger.warn(b);": [],
  "throw new RangeError(a ? b : c);": [],
};

Deno.test("findMutants() changes decisions, but not assertions, messages or checks for types", () => {
  for (const [body, expected] of Object.entries(CASES)) {
    assertEquals(mutantsOf(body).map(({ description }) => description), expected, body);
  }
});

Deno.test("a sample depends on its seed, and not on line numbers", () => {
  const body = "if (a) b();".repeat(50);
  const keys = (text: string, seed: number) => sample(mutantsOf(text), 9, seed).map((it) => it.key);
  assertEquals(new Set(keys(body, 1)).size, 9);
  assertEquals(keys(`c();\n${body}`, 1), keys(body, 1));
  assertNotEquals(keys(body, 2), keys(body, 1));
});

Deno.test("--tests selects tiers and paths, and rejects a name that matches nothing", () => {
  const tiers = new Map([["a/a_test.ts", "system"], ["ab/b_test.ts", "quick"]] as const);
  assertEquals(testFilesOf("quick", tiers), ["ab/b_test.ts"]);
  assertEquals(testFilesOf("./a/,ab/b_test.ts", tiers), [...tiers.keys()]);
  assertThrows(() => testFilesOf("quik", tiers), ArgumentError, "quik");
});

Deno.test("every file in the scope of mutation testing exists", () => {
  for (const path of filesInScope([])) {
    assert(Deno.statSync(new URL(`../../${path}`, import.meta.url)).isFile);
  }
});
