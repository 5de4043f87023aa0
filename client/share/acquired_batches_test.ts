import { concatenate } from "../../lib/bytes.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { readAcquired } from "./acquired_batches.ts";

const batch = (baseOffset: number, count: number, isControl = false) =>
  buildBatch(
    Array.from({ length: count }, () => ({ value: Uint8Array.of(1), timestamp: 0 })),
    { baseOffset, control: isControl },
  );

async function read(
  batches: Uint8Array[],
  ...ranges: [first: number, last: number, count: number][]
) {
  const { records, gaps, unread, error } = await readAcquired(
    concatenate(batches),
    ranges.map(([firstOffset, lastOffset, deliveryCount]) => ({
      firstOffset,
      lastOffset,
      deliveryCount,
    })),
  );
  return {
    records: records.map(({ record, range }) => `${record.offset}#${range.deliveryCount}`),
    gaps: gaps.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset]),
    unread: unread.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset]),
    error: error?.message ?? null,
  };
}

Deno.test("readAcquired() returns only the acquired offsets of a batch, with their delivery counts", async () => {
  assertEquals(await read([batch(0, 10)], [7, 8, 1], [2, 2, 3]), {
    records: ["2#3", "7#1", "8#1"],
    gaps: [],
    unread: [],
    error: null,
  });
});

Deno.test("readAcquired() reports holes and control batches as gaps", async () => {
  assertEquals(
    await read([batch(3, 1), batch(4, 1, true), batch(9, 1), batch(10, 1, true)], [0, 10, 1]),
    {
      records: ["3#1", "9#1"],
      gaps: [[0, 2], [4, 8], [10, 10]],
      unread: [],
      error: null,
    },
  );
});

Deno.test("readAcquired() does not take the offsets of a truncated batch for a gap", async () => {
  assertEquals(await read([batch(0, 1), batch(1, 2).subarray(0, 70)], [0, 2, 1]), {
    records: ["0#1"],
    gaps: [],
    unread: [[1, 2]],
    error: null,
  });
});

Deno.test("readAcquired() stops at a batch with a wrong CRC", async () => {
  const corrupt = batch(1, 2);
  corrupt[corrupt.length - 2] ^= 1;
  assertEquals(await read([batch(0, 1), corrupt, batch(3, 1)], [0, 3, 1]), {
    records: ["0#1"],
    gaps: [],
    unread: [[1, 3]],
    error: "its CRC does not match",
  });
});
