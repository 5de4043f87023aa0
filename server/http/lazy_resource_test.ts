import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { OpenedOnce } from "./lazy_resource.ts";

Deno.test("opened once: all who ask get the same one, and it is closed with the last of them", async () => {
  const told: string[] = [];
  const once = new OpenedOnce(() => {
    told.push("opened");
    return { close: () => void told.push("closed") };
  });
  await once.close();
  assertEquals(told, []);
  assertEquals(await once.get(), await once.get());
  await once.close();
  assertEquals(told, ["opened", "closed"]);
});

Deno.test("opened once: after a failure the next one tries again", async () => {
  let attempts = 0;
  const once = new OpenedOnce(async () => {
    await Promise.resolve();
    if (++attempts === 1) throw new Error("not yet");
    return { close() {} };
  });
  await assertRejects(() => once.get(), Error, "not yet");
  await once.close();
  await once.get();
  assertEquals(attempts, 2);
});
