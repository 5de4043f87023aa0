import { assertEquals } from "../../../lib/testing/assert.ts";
import { OrderedLines } from "./ordered_lines.ts";

Deno.test("lines leave in their order, each as soon as those before it are there", async () => {
  const lines = new OrderedLines();
  const [a, b, c] = [lines.begin(), lines.begin(), lines.begin()];
  lines.finish(b, "b");
  const first = lines.take();
  lines.finish(a, "a");
  assertEquals(await first, "ab");
  const second = lines.take();
  lines.finish(c, "c");
  lines.end();
  assertEquals([await second, await lines.take()], ["c", null]);
});

Deno.test("whoever begins too many lines waits until some have left", async () => {
  const lines = new OrderedLines();
  const all = Array.from({ length: 10_000 }, () => lines.begin());
  let hasRoom = false;
  const room = lines.room().then(() => hasRoom = true);
  for (const line of all) lines.finish(line, "x");
  await Promise.resolve();
  assertEquals(hasRoom, false);
  assertEquals((await lines.take())!.length, 10_000);
  await room;
});
