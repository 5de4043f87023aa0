import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { LazyResource } from "./lazy_resource.ts";

Deno.test("LazyResource: all callers share one instance, which is closed only if it was opened", async () => {
  const events: string[] = [];
  const resource = new LazyResource(() => {
    events.push("opened");
    return { close: () => void events.push("closed") };
  });
  await resource.close();
  assertEquals(events, []);
  assertEquals(await resource.get(), await resource.get());
  await resource.close();
  assertEquals(events, ["opened", "closed"]);
});

Deno.test("LazyResource: get() retries after a failure", async () => {
  let attempts = 0;
  const resource = new LazyResource(async () => {
    await Promise.resolve();
    if (++attempts === 1) throw new Error("not yet");
    return { close() {} };
  });
  await assertRejects(() => resource.get(), Error, "not yet");
  await resource.close();
  await resource.get();
  assertEquals(attempts, 2);
});
