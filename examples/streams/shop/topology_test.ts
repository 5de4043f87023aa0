import assert from "node:assert/strict";
import { test } from "node:test";
import { codec, topic } from "takhin/streams";
import { customers, hourly, orders, revenue, shop } from "./topology.ts";

const MINUTE = 60_000;

const paid = (cents: number, placedAt: number) =>
  ({ customerId: "c1", status: "paid", cents, placedAt }) as const;

test("shop: an hour's paid orders are summed, and emitted when the window closes", async () => {
  const driver = shop.test();
  await driver.send(customers, "c1", { country: "NZ", updatedAt: 0 });
  await driver.send(orders, "o1", paid(500, 0));
  await driver.send(orders, "o2", { ...paid(900, MINUTE), status: "placed" });
  await driver.send(orders, "o3", paid(250, 2 * MINUTE));
  assert.equal(await driver.query(hourly).get("NZ", { at: 0 }), 750);
  assert.deepEqual(driver.read(revenue), []);

  await driver.advanceStreamTime("2h");
  assert.deepEqual(driver.read(revenue), [["NZ", { country: "NZ", from: 0, cents: 750 }]]);
});

test("shop: an order counts during the grace period, and is dropped after it", async () => {
  const driver = shop.test();
  await driver.send(customers, "c1", { country: "NZ", updatedAt: 0 });
  await driver.send(orders, "o1", paid(1, 64 * MINUTE));
  await driver.send(orders, "o2", paid(500, 0));
  await driver.send(orders, "o3", paid(1, 65 * MINUTE));
  await driver.send(orders, "o4", paid(900, 0));
  assert.deepEqual(driver.read(revenue), [["NZ", { country: "NZ", from: 0, cents: 500 }]]);
  assert.equal(driver.metrics().dropped.late, 1);
});

test("shop: an invalid order goes to the dead-letter topic", async () => {
  const driver = shop.test({ deadLetters: "shop-failed" });
  await driver.send(topic("orders", codec.string, codec.string), "o1", '{"cents":"5"}');
  const deadLetters = topic("shop-failed", codec.string, codec.string);
  assert.deepEqual(driver.read(deadLetters), [["o1", '{"cents":"5"}']]);
});
