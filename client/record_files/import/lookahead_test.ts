import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { lookAhead, LOOKAHEAD_MS_MAX } from "./lookahead.ts";
import type { ReadItem } from "../types.ts";

const item = (line: number): ReadItem => ({ type: "warning", line, message: "" });

/** Appends what happens to `events`. The inspection needs `needed` items. */
async function readAll(
  source: AsyncIterable<ReadItem>,
  events: string[],
  needed: number,
  clock = new ManualClock(),
): Promise<void> {
  const items = await lookAhead(source, {
    clock,
    bytesRead: () => 0,
    inspect: () => events.push("inspect") >= needed,
    onInspected: () => Promise.resolve(void events.push("choose")),
  });
  for await (const each of items) events.push(`${"line" in each && each.line}`);
}

Deno.test("lookAhead() yields every item after the inspection, and then the source's error", async () => {
  async function* failing(): AsyncGenerator<ReadItem> {
    yield* [1, 2, 3].map(item);
    throw new Error("unreadable");
  }
  for (const needed of [1, 2, 3, 4]) {
    const events: string[] = [];
    await assertRejects(() => readAll(failing(), events, needed), Error, "unreadable");
    assertEquals(events, [...Array(Math.min(needed, 3)).fill("inspect"), "choose", "1", "2", "3"]);
  }
});

Deno.test("lookAhead() releases the items of an input that pauses", async () => {
  const clock = new ManualClock();
  const events: string[] = [];
  async function* paused(): AsyncGenerator<ReadItem> {
    yield item(1);
    yield item(2);
    clock.advance(LOOKAHEAD_MS_MAX);
    await waitUntil(() => events.includes("2"), "the held items");
    yield item(3);
  }
  await readAll(paused(), events, Infinity, clock);
  assertEquals(events, ["inspect", "inspect", "choose", "1", "2", "3"]);
});
