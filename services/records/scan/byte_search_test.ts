import { assertEquals } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { ByteSearch } from "./byte_search.ts";

Deno.test("ByteSearch: agrees with string search", () => {
  const strings = (maxLength: number) =>
    fc.string({ unit: fc.constantFrom("a", "b", "é"), maxLength });
  const encoder = new TextEncoder();
  fc.assert(
    fc.property(strings(4), strings(12), (pattern, text) => {
      const search = new ByteSearch(encoder.encode(pattern));
      const bytes = encoder.encode(text);
      assertEquals([search.occursIn(bytes), search.equals(bytes)], [
        text.includes(pattern),
        text === pattern,
      ]);
    }),
    { seed: 1, numRuns: scaled(2_000) },
  );
});
