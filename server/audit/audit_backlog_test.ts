import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { AuditBacklog } from "./audit_backlog.ts";

Deno.test("audit backlog: other events cannot displace changes or use their capacity", () => {
  const backlog = new AuditBacklog();
  const value = new Uint8Array(1024 * 1024);
  const add = (isChange: boolean) => backlog.add({ value, timestamp: 0, isChange });
  add(true);
  while (add(false));
  assert(add(true));
  const kinds = backlog.oldest(Infinity).map(({ isChange }) => isChange);
  assertEquals(kinds, [true, false, false, false, false, true]);
});
