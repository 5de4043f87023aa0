import { assertEquals, assertMatch } from "./testing/assert.ts";
import { SeededRandom } from "./testing/seeded_random.ts";
import { hyphenatedUuid, randomUuidBytes } from "./uuid.ts";

Deno.test("hyphenatedUuid() formats a UUID with the version and variant in their RFC 9562 positions", () => {
  const bytes = Uint8Array.from({ length: 16 }, (_, i) => i);
  assertEquals(hyphenatedUuid(bytes), "00010203-0405-0607-0809-0a0b0c0d0e0f");
  assertMatch(
    hyphenatedUuid(randomUuidBytes(new SeededRandom(1))),
    /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/,
  );
});
