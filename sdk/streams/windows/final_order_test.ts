import { Buffer } from "node:buffer";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import type { WindowEntry } from "../model/stores.ts";
import { inFinalOrder } from "./final_order.ts";

function windowedKey({ key, time, tag }: WindowEntry): Uint8Array {
  const window = Buffer.alloc(16);
  window.writeBigUInt64BE(BigInt(time));
  window.writeBigUInt64BE(BigInt(tag), 8);
  return Buffer.concat([key, window]);
}

Deno.test("inFinalOrder() sorts by time and windowed key if keys are prefixes of each other", () => {
  const random = new SeededRandom(1);
  const times = [0, 1, 2 ** 40, 2 ** 48, 2 ** 48 + 2 ** 32];
  for (let round = 0; round < 50; round++) {
    const unique = new Map<string, WindowEntry>();
    for (let i = 0; i < 40; i++) {
      const key = Uint8Array.from({ length: random.below(5) }, () => random.below(2));
      const time = times[random.below(times.length)];
      unique.set(`${key}@${time}`, { key, time, tag: random.below(3), value: key, timestamp: 0 });
    }
    const scan = [...unique.values()]
      .sort((a, b) => a.time - b.time || Buffer.compare(a.key, b.key));
    const expected = scan
      .toSorted((a, b) => a.time - b.time || Buffer.compare(windowedKey(a), windowedKey(b)));
    assertEquals([...inFinalOrder(scan)].map(windowedKey), expected.map(windowedKey));
  }
});
