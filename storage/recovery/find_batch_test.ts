import { assertEquals } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { batchOfSize } from "../testing/batches.ts";
import type { BatchBytes } from "../segment/segment_scan.ts";
import { type BatchFault, checkBatches } from "./batch_check.ts";
import { findBatchAfter, findBatchFrom, isTornEnd } from "./find_batch.ts";

function bytesOf(bytes: Uint8Array): BatchBytes {
  return {
    size: bytes.length,
    readInto(target, position) {
      const part = bytes.subarray(position, position + target.length);
      target.set(part);
      return part.length;
    },
  };
}

/** Batches of these sizes, one after the other, with the offsets 0, 1, 2. */
function batches(sizes: readonly number[]): Uint8Array<ArrayBuffer> {
  const all = sizes.map((size, i) => {
    const bytes = batchOfSize(size);
    new BatchView(bytes).baseOffset = i;
    return bytes;
  });
  const joined = new Uint8Array(sizes.reduce((sum, size) => sum + size, 0));
  let at = 0;
  for (const bytes of all) {
    joined.set(bytes, at);
    at += bytes.length;
  }
  return joined;
}

const limits = { nextOffset: 0, offsetLimit: 1000, onProgress() {} };

interface Damaging {
  /** Where it begins, as a fraction of all bytes. */
  readonly at: number;
  readonly length: number;
  readonly filling: "noise" | "zeros" | "two";
}

/** Where a damage begins. */
const startOf = ({ at }: Damaging, bytes: Uint8Array) => Math.floor(at * bytes.length);

function damage(bytes: Uint8Array, damaging: Damaging, random: SeededRandom): void {
  const from = startOf(damaging, bytes);
  const noise = random.bytes(Math.min(damaging.length, bytes.length - from));
  if (damaging.filling === "noise") bytes.set(noise, from);
  else bytes.fill(damaging.filling === "zeros" ? 0 : 2, from, from + noise.length);
}

/** The offsets of all batches that are found by going on behind each fault. */
function findAll(bytes: Uint8Array): number[] {
  const found: number[] = [];
  let start = { position: 0, nextOffset: 0, offsetLimit: 1000 };
  for (;;) {
    const checked = checkBatches(bytesOf(bytes), start, ({ baseOffset }) => found.push(baseOffset));
    if (checked.fault === null) return found;
    const { nextOffset, fault } = checked;
    const next = findBatchAfter(bytesOf(bytes), fault, { ...limits, nextOffset });
    if (next === null) return found;
    start = { ...start, position: next.position, nextOffset };
  }
}

Deno.test("searching: whatever bytes are damaged, the batches around them are found, and no others", () => {
  const damaging: fc.Arbitrary<Damaging> = fc.record({
    at: fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
    length: fc.integer({ min: 1, max: 300 }),
    filling: fc.constantFrom("noise", "zeros", "two"),
  });
  const sizes = fc.array(fc.integer({ min: 200, max: 600 }), { minLength: 1, maxLength: 12 });
  fc.assert(
    fc.property(
      sizes,
      fc.array(damaging, { maxLength: 3 }),
      fc.nat(),
      (sizes, damages, seed) => {
        const bytes = batches(sizes);
        const before = bytes.slice();
        const random = new SeededRandom(seed);
        for (const each of damages) damage(bytes, each, random);
        const found = findAll(bytes);
        assertEquals(found, found.toSorted((a, b) => a - b));
        // Behind a second damage one may be passed over that lies between the two.
        const sure = damages.length < 2
          ? bytes.length
          : Math.min(...damages.map((each) => startOf(each, bytes)));
        let start = 0;
        for (const [offset, size] of sizes.entries()) {
          const part = bytes.subarray(start, start + size);
          const isIntact = part.every((byte, i) => byte === before[start + i] || isEpoch(i));
          if (!isIntact) assertEquals(found.includes(offset), false, `${offset} is damaged`);
          else if (start + size <= sure) assertEquals(found.includes(offset), true, `${offset}`);
          start += size;
        }
      },
    ),
    { numRuns: 500, seed: 1 },
  );
});

/** The bytes of the leader epoch, which the checksum does not cover. */
const isEpoch = (at: number) => at >= 12 && at < 16;

Deno.test("searching: a batch is found far behind, over the borders of what is read at once", () => {
  const batch = batches([100]);
  for (const distance of [1_048_560, 1_048_576, 1_048_600, 2_097_100, 5_000_000]) {
    for (const filling of [0, 2]) {
      const bytes = new Uint8Array(distance + batch.length).fill(filling);
      bytes.set(batch, distance);
      const found = findBatchFrom(bytesOf(bytes), 0, limits);
      assertEquals(found, { position: distance, baseOffset: 0 });
    }
  }
});

Deno.test("searching: offsets that cannot be there are no batches", () => {
  const bytes = batches([100, 100, 100]);
  const find = (nextOffset: number, offsetLimit: number) =>
    findBatchFrom(bytesOf(bytes), 0, { ...limits, nextOffset, offsetLimit })?.baseOffset;
  assertEquals([find(0, 3), find(1, 3), find(2, 3), find(3, 9), find(0, 0)], [
    0,
    1,
    2,
    undefined,
    undefined,
  ]);
});

Deno.test("torn ends: what is cut short, and what ends in unwritten pages, but nothing that is whole", () => {
  const isTorn = (bytes: Uint8Array, kind: BatchFault["kind"], position = 0) =>
    isTornEnd(bytesOf(bytes), { kind, position, end: null });
  const [batch, zeros] = [batches([9000]), new Uint8Array(9000)];
  assertEquals(isTorn(batch.slice(0, 5000), "partial"), true);
  assertEquals(isTorn(batch.slice(0, 20), "partial"), true);
  assertEquals(isTorn(zeros, "header"), true);
  assertEquals(isTorn(zeros.slice(0, 5), "header"), true);
  assertEquals(isTorn(batch.slice().fill(0, 4096), "checksum"), true);
  assertEquals(isTorn(batch.slice().fill(0, 8192), "checksum"), true);
  assertEquals(isTorn(batch.slice().fill(0, 8193), "checksum"), false);
  const damaged = batch.slice();
  damaged[100] ^= 1;
  assertEquals(isTorn(damaged, "checksum"), false);
  assertEquals(isTorn(new Uint8Array(9000).fill(7), "header"), false);
  assertEquals(isTorn(batch.slice().fill(0, 14), "format"), true, "a header that a page ends in");
  assertEquals(isTorn(batch.slice().fill(1, 16, 17), "format"), false);
  const longer = batch.slice();
  new DataView(longer.buffer).setInt32(8, 20_000);
  assertEquals(isTorn(longer, "partial"), false, "all of it is there, but for its length");
});
