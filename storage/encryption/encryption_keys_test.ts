import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { parseEncryptionKeys } from "./encryption_keys.ts";

const KEY = new Uint8Array(32).fill(7).toBase64();

Deno.test("encryption keys: the last key is current, and comments and blank lines are skipped", () => {
  const { byId, currentId } = parseEncryptionKeys(["# ours", "", `2025 = ${KEY}`, `2026=${KEY}\r`]);
  assertEquals([...byId.keys()], ["2025", "2026"]);
  assertEquals(byId.get("2025"), new Uint8Array(32).fill(7));
  assertEquals(currentId, "2026");
  assertEquals(parseEncryptionKeys([]).currentId, null);
});

Deno.test("encryption keys: an error identifies the entry without revealing the key", () => {
  const short = new Uint8Array(16).toBase64();
  const cases: [entries: string[], problem: string][] = [
    [[KEY], "entry 1 is not of the form id=key"],
    [["", `a b=${KEY}`], "entry 2 is not of the form id=key"],
    [[`${"a".repeat(65)}=${KEY}`], "entry 1 is not of the form id=key"],
    [[`a=${short}`], "entry 1 (a) is not a base64-encoded 32-byte key"],
    [["a=abcde"], "entry 1 (a) is not a base64-encoded 32-byte key"],
    [[`a=${KEY}`, `a=${KEY}`], "entry 2 has the duplicate key ID a"],
  ];
  for (const [entries, problem] of cases) {
    const { message } = assertThrows(() => parseEncryptionKeys(entries), SyntaxError, problem);
    assertEquals(message.includes(KEY) || message.includes(short), false);
  }
});
