import { silentLog } from "../../lib/logging/log_output.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { type BatchEntry, RequestBatcher } from "./request_batcher.ts";

Deno.test("request batcher: sends a queue with more entries than a call can take arguments", async () => {
  const count = 200_000;
  const { promise, resolve } = Promise.withResolvers<void>();
  const lastKeys: (string | number)[] = [];
  const batcher = new RequestBatcher<BatchEntry>({
    send: (_, entries) => {
      lastKeys.push(entries.at(-1)!.key);
      if (lastKeys.at(-1) === count) resolve();
      return Promise.resolve();
    },
    onFailed: () => {},
    defer: queueMicrotask,
    logger: silentLog,
  });
  for (let key = 1; key <= count; key++) batcher.add(1, { key, size: 1 });
  await promise;
  assertEquals(lastKeys, Array.from({ length: 20 }, (_, i) => (i + 1) * 10_000));
});
