import { temporaryCopy } from "./bytes.ts";
import { assertEquals } from "./testing/assert.ts";
import { SeededRandom } from "./testing/seeded_random.ts";

Deno.test("temporaryCopy: neither the source nor a later copy changes a copy", () => {
  const random = new SeededRandom(1);
  const originals = Array.from({ length: 100 }, () => random.bytes(random.below(2500)));
  const copies = originals.map((original) => {
    const source = original.slice();
    const copy = temporaryCopy(source);
    source.fill(0);
    return copy;
  });
  assertEquals(copies.map((copy) => copy.toHex()), originals.map((bytes) => bytes.toHex()));
});
