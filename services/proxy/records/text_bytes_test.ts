import { assertEquals } from "../../../lib/testing/assert.ts";
import { TextBytes } from "./text_bytes.ts";

Deno.test("TextBytes: encodes strings as UTF-8 without overwriting earlier results", () => {
  const textBytes = new TextBytes();
  const samples = ["", "plain", "Grüße", "漢字 \u{1f600}", "\ud800", "x".repeat(5_000)];
  const all = Array.from({ length: 3_000 }, (_, i) => `${samples[i % samples.length]}${i}`);
  const bytes = all.map((text) => textBytes.of(text));
  const encoder = new TextEncoder();
  for (const [i, text] of all.entries()) assertEquals(bytes[i], encoder.encode(text));
});
