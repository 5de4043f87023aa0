import { assertEquals } from "../../lib/testing/assert.ts";
import { isJournal } from "./log_target.ts";

Deno.test("log target: the journal is told by the stream that it has made", () => {
  const output = () => ({ dev: 8n, ino: 1234567890123n });
  assertEquals(isJournal("8:1234567890123", output), true);
  assertEquals(isJournal("8:1234", output), false, "standard output was sent elsewhere");
  assertEquals(isJournal(undefined, output), false);
});
