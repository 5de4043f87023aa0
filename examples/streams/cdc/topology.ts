/** Hourly revenue by country, from the change events of a PostgreSQL table. */
import { codec, topic, Topology, tumbling } from "takhin/streams";
import { z } from "zod";

const OrderKey = z.object({ id: z.int() });
const Order = z.object({ country: z.string(), cents: z.int(), placed_at: z.coerce.date() });
/** Debezium's event. `after` is null if the row was deleted. */
const Change = z.object({ after: Order.nullable() });
const Total = z.object({ orders: z.int(), cents: z.int() });
const Delta = Total.extend({ country: z.string() });
const Revenue = Delta.extend({ hour: z.iso.datetime() });

export const changes = topic("shop.public.orders", codec.json(OrderKey), codec.json(Change));
export const revenue = topic("hourly-revenue", codec.string, codec.json(Revenue));

export const topology = new Topology("cdc-revenue");

// The event's `before` would need REPLICA IDENTITY FULL, and a repeated snapshot would still count
// its rows twice. Comparing with the row that was last counted avoids both.
const counted = topology.store("counted-orders", changes.key, codec.json(Order));

topology.stream(changes)
  .process<z.infer<typeof Delta>>("deltas", { stores: [counted] }, (context) => {
    const rows = context.store(counted);
    return ({ key, value: { after } }) => {
      if (key === null) throw new Error("The table has no primary key");
      // Each delta has the time of its order, so it reaches that order's window.
      const forward = ({ country, cents, placed_at }: z.infer<typeof Order>, sign: number) => {
        const delta = { country, orders: sign, cents: sign * cents };
        context.forward(key, delta, { timestamp: placed_at.getTime() });
      };
      const before = rows.get(key);
      if (before !== undefined) forward(before, -1);
      if (after === null) return rows.delete(key);
      rows.set(key, after);
      forward(after, 1);
    };
  })
  .keyBy("by-country", (delta) => delta.country, codec.string, codec.json(Delta))
  // After the grace period, an hour is closed: changes of its orders are dropped as late.
  .window(tumbling({ size: "1h", grace: "7d" }))
  .aggregate("hourly", codec.json(Total), () => ({ orders: 0, cents: 0 }), (total, delta) => ({
    orders: total.orders + delta.orders,
    cents: total.cents + delta.cents,
  }))
  .toStream()
  .filter((total) => total !== null)
  .map((total, country, { start }) => ({ country, hour: new Date(start).toISOString(), ...total }))
  .to(revenue);
