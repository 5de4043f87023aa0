import { assertEquals } from "../../../lib/testing/assert.ts";
import { TransactionTimeout } from "./transaction_timeout.ts";

Deno.test("streams transaction timeout: it doubles for commits as large as one that timed out", () => {
  const timeout = new TransactionTimeout();
  timeout.failed(1_000, 9_999);
  assertEquals(timeout.forSize(1_000), 10_000);
  timeout.failed(1_000, 10_000);
  assertEquals([timeout.forSize(1_000), timeout.forSize(100)], [20_000, 10_000]);
  for (let i = 0; i < 10; i++) timeout.failed(1_000, Infinity);
  assertEquals(timeout.forSize(1_000), 900_000);
  timeout.succeeded(1_000, 100);
  assertEquals(timeout.forSize(1_000), 10_000);
});
