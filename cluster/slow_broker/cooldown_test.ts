import { assertEquals } from "../../lib/testing/assert.ts";
import { Cooldown } from "./cooldown.ts";

const allowedAt = (cooldown: Cooldown, nowMs: number) =>
  [1, 2, 3].filter((id) => cooldown.allows(id, nowMs));

Deno.test("Cooldown: changes of leader block actions in proportion to their number, for up to a minute", () => {
  const cases = [
    { counts: [1], durationMs: 50 },
    { counts: [100, 100], durationMs: 10_000 },
    { counts: [10_000, 10_000], durationMs: 60_000 },
  ];
  for (const { counts, durationMs } of cases) {
    const cooldown = new Cooldown();
    for (const count of counts) cooldown.onLeadersChanged(Array(count).fill(2), 0);
    assertEquals(allowedAt(cooldown, durationMs - 1), []);
    assertEquals(allowedAt(cooldown, durationMs), [1, 2, 3]);
  }
});

Deno.test("Cooldown: after an early move, only the known faults count until the others are calm", () => {
  const cooldown = new Cooldown();
  cooldown.onLeadersChanged(Array(10).fill(2), 0);
  cooldown.onFailover([1], 0);
  assertEquals(allowedAt(cooldown, 0), [1]);
  cooldown.onDelay(2, 3, 4_000);
  cooldown.onDelay(2, 1, 8_000);
  assertEquals(allowedAt(cooldown, 13_999), [1]);
  assertEquals(allowedAt(cooldown, 14_000), [1, 2, 3]);
});

Deno.test("Cooldown: a fault that appears after the first move is not known to the second", () => {
  const cooldown = new Cooldown();
  cooldown.onFailover([1, 2], 0);
  cooldown.onFailover([1, 3], 1_000);
  assertEquals(allowedAt(cooldown, 2_000), [1, 2]);
});

Deno.test("Cooldown: the return of its leaderships is no evidence against a broker that had failed", () => {
  const cooldown = new Cooldown();
  cooldown.onFailover([1, 2], 0);
  cooldown.onLeadersChanged([1, 3], 5_000);
  assertEquals(allowedAt(cooldown, 5_000), [2]);
  cooldown.onDelay(1, 3, 8_000);
  assertEquals(allowedAt(cooldown, 17_999), [2]);
  assertEquals(allowedAt(cooldown, 18_000), [1, 2, 3]);
});
