import { assertEquals } from "../../lib/testing/assert.ts";
import { Arguments } from "../../lib/text/args.ts";
import { displayText, separatorFrom } from "./record_text.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

Deno.test("separatorFrom() decodes escape sequences", () => {
  const separator = (text: string) => separatorFrom(new Arguments([], { "key-separator": text }));
  const cases = [["\\t", "\t"], ["\\x1f", "\x1f"], ["\\\\t", "\\t"], ["::", "::"], ["\\|", "\\|"]];
  for (const [input, expected] of cases) assertEquals(separator(input), expected);
  assertEquals(separatorFrom(new Arguments([], {})), undefined);
});

Deno.test("displayText() shows binary data as base64 in brackets", () => {
  assertEquals(displayText(bytes("a b")), "a b");
  assertEquals(displayText(Uint8Array.of(0xff)), "[base64 /w==]");
  assertEquals(displayText(null), "null");
  assertEquals(displayText(new Uint8Array(0)), "");
});
