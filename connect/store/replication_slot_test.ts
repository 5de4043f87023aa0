import { Catalog } from "../plugins/catalog.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { replicationSlotOf } from "./replication_slot.ts";

Deno.test("replicationSlotOf: matches the PostgreSQL source's names and its default slot", async () => {
  const catalog = new Catalog();
  const entry = catalog.require("connector", "Postgres");
  const slot = (await entry.load()).config["slot.name"].default;
  const slotOf = (name: string, more = {}) =>
    replicationSlotOf({ config: { "connector.class": name, ...more } });
  assertEquals([entry.className, " PostgresConnector", "Postgres"].map((each) => slotOf(each)), [
    slot,
    slot,
    slot,
  ]);
  assertEquals(slotOf(entry.className, { "slot.name": "orders" }), "orders");
  assertEquals(slotOf("FileStreamSource", { "slot.name": "orders" }), null);
});
