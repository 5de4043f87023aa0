/** Hourly revenue by country, from a stream of orders and a table of customers. */
import { codec, topic, Topology, tumbling } from "takhin/streams";
import { z } from "zod";

const Order = z.object({
  customerId: z.string(),
  status: z.enum(["placed", "paid"]),
  cents: z.int(),
  /** Unix time in milliseconds. */
  placedAt: z.int(),
});
const Customer = z.object({ country: z.string(), updatedAt: z.int() });
const Sale = z.object({ country: z.string(), cents: z.int() });
const Revenue = z.object({ country: z.string(), from: z.int(), cents: z.int() });

export const orders = topic("orders", codec.string, codec.json(Order));
export const customers = topic("customers", codec.string, codec.json(Customer));
export const revenue = topic("revenue", codec.string, codec.json(Revenue));

export const shop = new Topology("shop");

// A task processes its inputs in timestamp order, so both sides of the join use event time.
const customerTable = shop.table(customers, { time: (customer) => customer.updatedAt });

export const hourly = shop.stream(orders, { time: (order) => order.placedAt })
  .filter((order) => order.status === "paid")
  .keyBy("by-customer", (order) => order.customerId, codec.string)
  .join(customerTable, (order, { country }) => ({ country, cents: order.cents }))
  .keyBy("by-country", (sale) => sale.country, codec.string, codec.json(Sale))
  .window(tumbling({ size: "1h", grace: "5m" }))
  .aggregate("hourly", codec.number, () => 0, (sum, sale) => sum + sale.cents);

hourly.final()
  .map((cents, country, window) => ({ country, from: window.start, cents }))
  .to(revenue);
