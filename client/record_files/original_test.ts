import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { formatOriginal, OriginalError, parseOriginal } from "./original.ts";

const bytes = Uint8Array.of(0, 0, 0, 0, 7, 2, 2, 8, 7);
const readable = { text: '{"id":7}', schemaId: 7, message: "shop.Cancelled" };
const original = formatOriginal(bytes, readable);

Deno.test("parseOriginal() returns the bytes if the readable content is unchanged", () => {
  assertEquals(parseOriginal(original, readable), bytes);
  const empty = new Uint8Array(0);
  assertEquals(parseOriginal(formatOriginal(empty, readable), readable), empty);
});

Deno.test("parseOriginal() returns null if the text, schema ID or message was edited", () => {
  for (const edit of [{ text: '{"id":8}' }, { schemaId: 8 }, { message: "shop.Created" }]) {
    assertEquals(parseOriginal(original, { ...readable, ...edit }), null);
  }
});

Deno.test("parseOriginal() rejects every truncation", () => {
  for (let length = 0; length < original.length; length++) {
    assertThrows(() => parseOriginal(original.slice(0, length), readable), OriginalError);
  }
});

Deno.test("parseOriginal() rejects edited text that still has replacement characters", () => {
  const lossy = formatOriginal(Uint8Array.of(0x61, 0xff), { text: "a\ufffd" });
  assertThrows(() => parseOriginal(lossy, { text: "b\ufffd" }), OriginalError, "U+FFFD");
  assertEquals(parseOriginal(lossy, { text: "b" }), null);
});
