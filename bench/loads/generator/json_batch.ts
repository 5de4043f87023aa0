/** Builds batches of JSON events, which compress about as well as typical application data. */
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { BatchBuilder } from "../../../protocol/records/builder.ts";
import type { CompressionId } from "../../../protocol/records/compression/compression.ts";

const STATES = ["created", "paid", "packed", "shipped", "delivered", "returned"];
const CITIES = ["Berlin", "Chicago", "Lagos", "Lima", "Mumbai", "Osaka", "Oslo", "Sydney"];

/** Each value is an order with as many items as fit, padded with spaces to `recordBytes`. */
export function createJsonBatch(
  recordBytes: number,
  recordCount: number,
  compression: CompressionId,
  timestamp: number,
  variant = 0,
): Uint8Array {
  const random = new SeededRandom(recordBytes + variant);
  const below = (bound: number) => Math.floor(random.fraction() * bound);
  const builder = new BatchBuilder({ compression });
  const encoder = new TextEncoder();
  for (let i = 0; i < recordCount; i++) {
    const order = {
      id: random.bytes(8).toHex(),
      time: new Date(timestamp + i).toISOString(),
      customer: `customer-${below(100_000)}`,
      state: STATES[below(STATES.length)],
      city: CITIES[below(CITIES.length)],
      items: [] as object[],
    };
    let text = "";
    for (let next = JSON.stringify(order); next.length <= recordBytes;) {
      text = next;
      order.items.push({ sku: `sku-${below(5000)}`, count: 1 + below(5), cents: below(20_000) });
      next = JSON.stringify(order);
    }
    builder.append({ value: encoder.encode(text.padEnd(recordBytes)), timestamp });
  }
  return builder.build();
}
