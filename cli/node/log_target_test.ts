import { assertEquals } from "../../lib/testing/assert.ts";
import { isJournal } from "./log_target.ts";

Deno.test("isJournal() compares standard output with JOURNAL_STREAM", () => {
  const output = () => ({ dev: 8n, ino: 1234567890123n });
  assertEquals(isJournal("8:1234567890123", output), true);
  assertEquals(isJournal("8:1234", output), false, "standard output is redirected");
  assertEquals(isJournal(undefined, output), false);
});
