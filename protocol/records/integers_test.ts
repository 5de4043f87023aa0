import { assertEquals } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { getInt64, setInt64 } from "./batch.ts";
import { readInt16, readInt32, readInt64, readInt8, writeInt32, writeInt64 } from "./integers.ts";

function outcomeOf(run: () => number | void): number | void | string {
  try {
    return run();
  } catch (error) {
    return (error as Error).name;
  }
}

Deno.test("integers: reads and writes match DataView, also out of bounds", () => {
  const values = fc.oneof(fc.integer(), fc.maxSafeInteger(), fc.constantFrom(Infinity, -Infinity));
  const arrays = fc.uint8Array({ minLength: 16, maxLength: 16 });
  fc.assert(
    fc.property(arrays, fc.integer({ min: -2, max: 17 }), values, (bytes, at, value) => {
      const expected = bytes.slice();
      const view = new DataView(expected.buffer);
      const pairs = [
        [() => readInt8(bytes, at), () => view.getInt8(at)],
        [() => readInt16(bytes, at), () => view.getInt16(at)],
        [() => readInt32(bytes, at), () => view.getInt32(at)],
        [() => writeInt32(bytes, at, value), () => view.setInt32(at, value)],
        [() => writeInt64(bytes, at, value), () => setInt64(view, at, value)],
        [() => readInt64(bytes, at), () => getInt64(view, at)],
      ];
      for (const [actual, reference] of pairs) {
        assertEquals(outcomeOf(actual), outcomeOf(reference));
        assertEquals(bytes, expected);
      }
    }),
    { numRuns: scaled(500), seed: 1 },
  );
});
