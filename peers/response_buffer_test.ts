import { assert, assertEquals } from "../lib/testing/assert.ts";
import { SeededRandom } from "../lib/testing/seeded_random.ts";
import { ResponseBuffer, SMALL_USES_MAX } from "./response_buffer.ts";

Deno.test("ResponseBuffer: never returns memory that is in use", () => {
  const random = new SeededRandom(1);
  const owners = [new ResponseBuffer(), new ResponseBuffer()];
  const used: Uint8Array[] = [];
  for (let i = 0; i < 500; i++) {
    const size = 4 + random.below(2 ** random.below(12));
    const frame = owners[random.below(2)].take(size);
    assertEquals(frame.length, size);
    assert(used.every(({ buffer }) => buffer !== frame.buffer));
    used.push(frame);
    for (const each of used.splice(random.below(4), 2)) ResponseBuffer.release(each.subarray(2));
  }
});

Deno.test("ResponseBuffer: grows with spare capacity, and shrinks after consecutive small responses", () => {
  const responses = new ResponseBuffer();
  const steps = [
    [1, 1000, 1000],
    [SMALL_USES_MAX, 10, 1000],
    [1, 1001, 2002],
    [SMALL_USES_MAX, 10, 2002],
    [1, 2002, 2002],
    [SMALL_USES_MAX, 10, 2002],
    [1, 10, 20],
    [1, 20_000_000, 20_000_000],
  ];
  for (const [count, size, capacity] of steps) {
    for (let i = 0; i < count; i++) {
      const frame = responses.take(size);
      assertEquals(frame.buffer.byteLength, capacity);
      ResponseBuffer.release(frame);
    }
  }
});
