import { assertEquals } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { ByteSearch } from "./byte_search.ts";

Deno.test("byte search: it finds what a search in texts finds", () => {
  const texts = (maxLength: number) =>
    fc.string({ unit: fc.constantFrom("a", "b", "é"), maxLength });
  const encoder = new TextEncoder();
  fc.assert(
    fc.property(texts(4), texts(12), (wanted, text) => {
      const search = new ByteSearch(encoder.encode(wanted));
      const bytes = encoder.encode(text);
      assertEquals([search.isIn(bytes), search.is(bytes)], [
        text.includes(wanted),
        text === wanted,
      ]);
    }),
    { seed: 1, numRuns: 2_000 },
  );
});
