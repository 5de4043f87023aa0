import assert from "node:assert/strict";
import { test } from "node:test";
import { changes, revenue, topology } from "./topology.ts";

const row = (cents: number, placedAt: string) => ({
  after: { country: "NZ", cents, placed_at: new Date(placedAt) },
});

test("cdc: a repeated row counts once, and a moved row leaves its hour", async () => {
  const driver = topology.test();
  await driver.send(changes, { id: 1 }, row(500, "2026-01-05T09:10Z"));
  await driver.send(changes, { id: 1 }, row(500, "2026-01-05T09:10Z"));
  await driver.send(changes, { id: 1 }, row(700, "2026-01-05T10:10Z"));
  const latest = driver.read(revenue).map(([, total]) => [total!.hour, total!.cents]);
  assert.deepEqual(Object.fromEntries(latest), {
    "2026-01-05T09:00:00.000Z": 0,
    "2026-01-05T10:00:00.000Z": 700,
  });
});

test("cdc: a delete in a closed hour is dropped as late", async () => {
  const driver = topology.test();
  await driver.send(changes, { id: 1 }, row(500, "2026-01-05T09:10Z"));
  await driver.send(changes, { id: 2 }, row(100, "2026-02-05T09:10Z"));
  driver.read(revenue);
  await driver.send(changes, { id: 1 }, { after: null });
  assert.deepEqual(driver.read(revenue), []);
  assert.equal(driver.metrics().dropped.late, 1);
});
