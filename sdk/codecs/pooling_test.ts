import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import type { Codec } from "../codecs.d.ts";
import { pooledEncoder } from "./pooled_encoders.ts";
import { codec } from "./codecs.ts";

/** The lengths lie on both sides of each limit at which the UTF-8 conversion changes its method. */
const TEXTS = [0, 1, 4, 12, 13, 64, 65, 2048, 2049].flatMap((length) =>
  ["a", "é", "€", "\ufffd", "\ufeff"].map((character) => character.repeat(length))
);

Deno.test("codecs: pooled results equal the public ones, which have a dedicated buffer", () => {
  const cases: [Codec<never>, unknown[]][] = [
    [codec.string, TEXTS],
    [codec.json(), TEXTS.map((text) => ({ text }))],
    [codec.number, [1.5, -7]],
    [codec.int32, [1, -7]],
    [codec.int64, [2 ** 40, -7]],
    [codec.double, [1.5, -7]],
  ] as never;
  for (const [{ encode, decode }, values] of cases) {
    const pooled = (values as never[]).map((value) => pooledEncoder(encode)!(value));
    assertEquals(pooled.map((bytes) => decode(bytes)), values);
    assertEquals((values as never[]).map((value) => new Uint8Array(encode(value).buffer)), pooled);
  }
});

Deno.test("codecs: invalid UTF-8 is rejected at any length", () => {
  for (const text of TEXTS) {
    const bytes = Uint8Array.of(...codec.string.encode(text), 0xff);
    assertThrows(() => codec.string.decode(bytes), TypeError, "not valid UTF-8");
    assertThrows(() => codec.string.encode(`${text}\ud800`), TypeError, "surrogate");
  }
});
