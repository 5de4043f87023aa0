import { assertEquals } from "../lib/testing/assert.ts";
import { fc } from "../lib/testing/fast_check.ts";
import { scaled } from "../lib/testing/runs.ts";
import { replaceReferences } from "./provider_references.ts";

const GRAMMAR = /\$\{([^}:]*):(?:([^}]*?):)?([^}:]*)\}/g;

Deno.test("provider references: the scanner finds the variables that the grammar defines", () => {
  const unit = fc.constantFrom("${", "$", "{", "}", ":", "a", "\n");
  const property = fc.property(fc.string({ unit, maxLength: 30, size: "max" }), (text) => {
    assertEquals(
      replaceReferences(text, ({ provider, path, key }) => `<${provider}|${path}|${key}>`),
      text.replace(GRAMMAR, "<$1|$2|$3>"),
    );
  });
  fc.assert(property, { numRuns: scaled(2_000) });
});
