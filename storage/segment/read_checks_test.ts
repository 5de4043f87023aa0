import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { batchOfSize } from "../testing/batches.ts";
import { appendTo, batchAt, rangeOf, TestSegments } from "../testing/test_segments.ts";
import {
  firstBatchFrom,
  isUnchecked,
  requireIntact,
  VERIFIED_BYTES_MAX,
  verifyBytes,
  verifyRange,
  verifyUnchecked,
} from "./read_checks.ts";
import { DamagedReadError } from "./segment_integrity.ts";

const EXPECTED = { offsetLimit: 10, contiguousFrom: 5, epochAt: () => 0 };

const bytesAt = (...offsets: number[]) =>
  Uint8Array.from(offsets.flatMap((offset) => [...batchAt(offset).bytes]));

Deno.test("requireIntact: rejects the corrupt offsets, and all offsets of a suspect segment", () => {
  const { segment } = new TestSegments();
  segment.integrity.addDamage(rangeOf(1));
  segment.integrity.onUnavailable(true);
  for (const offset of [0, 2]) requireIntact(segment, offset);
  for (const offset of [1, undefined]) {
    assert(assertThrows(() => requireIntact(segment, offset), DamagedReadError, "offset 1").isLost);
  }
  segment.suspect("a read failed");
  assertThrows(() => requireIntact(segment, 0), DamagedReadError, "a read failed");
});

Deno.test("firstBatchFrom: skips only the gaps that the log may have, and stays below the end offset", () => {
  // The segment has batches at offsets 0 and 3.
  const find = (read: { offset: number; endOffset: number; contiguousFrom: number }) => {
    const { segment } = new TestSegments({ 0: [0, 3] });
    return firstBatchFrom(segment, read.offset, read.endOffset, read.contiguousFrom)?.baseOffset;
  };
  const accepted = [
    { why: "an allowed gap", offset: 1, endOffset: 4, contiguousFrom: 3, found: 3 },
    { why: "no gap", offset: 3, endOffset: 4, contiguousFrom: 0, found: 3 },
    { why: "the end offset", offset: 4, endOffset: 4, contiguousFrom: 0, found: undefined },
    {
      why: "an allowed gap at the end",
      offset: 4,
      endOffset: 6,
      contiguousFrom: 6,
      found: undefined,
    },
  ];
  for (const { why, found, ...read } of accepted) assertEquals(find(read), found, why);
  const rejected = [
    { why: "a gap that is not allowed", offset: 1, endOffset: 4, contiguousFrom: 2 },
    { why: "a gap at the end that is not allowed", offset: 4, endOffset: 6, contiguousFrom: 5 },
    { why: "a batch at the end offset", offset: 3, endOffset: 3, contiguousFrom: 9 },
  ];
  for (const { why, ...read } of rejected) {
    assertThrows(() => find(read), DamagedReadError, "is missing", why);
  }
});

Deno.test("verifyBytes: checks the CRC and offsets of each complete batch, and names the position", () => {
  const { segment } = new TestSegments();
  const verify = (bytes: Uint8Array) => verifyBytes(segment, bytes, 1000, EXPECTED);
  assertEquals(verify(bytesAt(0, 5)), 1200, "an allowed gap");
  assertEquals(verify(bytesAt(8, 9, 0).subarray(0, 299)), 1200, "an incomplete batch is ignored");
  const corrupt = {
    "a repeated offset": bytesAt(0, 0),
    "a gap that is not allowed": bytesAt(0, 6),
    "an offset at the limit": bytesAt(9, 10),
    "a CRC mismatch": bytesAt(0, 1).with(190, 0),
  };
  for (const [why, bytes] of Object.entries(corrupt)) {
    assertThrows(() => verify(bytes), DamagedReadError, "position 1100", why);
  }
});

Deno.test("verifyBytes: compares leader epochs only if the cache is known to match the segment", () => {
  const { segment, segment: { integrity } } = new TestSegments();
  const { bytes } = Object.assign(batchAt(0), { leaderEpoch: 2 });
  const verify = (epoch: number) =>
    verifyBytes(segment, bytes, 0, { ...EXPECTED, epochAt: () => epoch });
  assertEquals(verify(-1), 100, "the epoch is unknown");
  assertEquals(verify(2), 100, "the epoch matches");
  for (const epoch of [0, 3]) assertThrows(() => verify(epoch), DamagedReadError, "epoch");
  segment.open();
  assertEquals(verify(0), 100);
  integrity.onVerified(integrity, {
    ...integrity,
    earlierDigest: 0,
    gap: null,
    matchesEpochs: false,
  });
  assertEquals(verify(0), 100);
});

Deno.test("verifyBytes: an error that is not corruption does not make the segment suspect", () => {
  const { segment, calls } = new TestSegments();
  const epochAt = () => {
    throw new RangeError();
  };
  assertThrows(() => verifyBytes(segment, bytesAt(0), 0, { ...EXPECTED, epochAt }), RangeError);
  assertEquals(calls, []);
});

Deno.test("read checks: small reads of the file are always verified, and large ones once after a load", () => {
  const { segment, files } = new TestSegments({ 0: [] });
  const size = 64 * 1024 + 1;
  const first = { baseOffset: 0, lastOffset: 0, position: 0, size };
  const unchecked = () => ({
    small: isUnchecked(segment, 0, size - 1),
    large: isUnchecked(segment, 0, size),
  });
  appendTo(segment, 0, batchOfSize(size));
  assertEquals(unchecked(), { small: false, large: false });
  segment.flush();
  segment.releaseTail();
  assertEquals(unchecked(), { small: true, large: false });
  files.evict();
  verifyUnchecked(segment.open(), first, size, EXPECTED);
  assertEquals(unchecked(), { small: true, large: true }, "uncached bytes are not read");
  files.readFile(segment.logPath);
  verifyUnchecked(segment, first, size, EXPECTED);
  assertEquals(unchecked(), { small: true, large: false });
});

Deno.test("verifyRange: verifies no more than the range, and no more than its limit", () => {
  const { segment } = new TestSegments();
  const large = new Uint8Array(VERIFIED_BYTES_MAX);
  large.set(bytesAt(3));
  new DataView(large.buffer).setInt32(8, large.length - 12);
  segment.append(large);
  assertEquals(verifyRange(segment, 100, 150, EXPECTED), 200, "the range ends within a batch");
  assertEquals(verifyRange(segment, 100, segment.size, EXPECTED), 300, "a batch exceeds the limit");
});

const BASE_OFFSETS = [0, 5, 10, 15];
const END_OFFSET = 20;
const FIVE_RECORDS = buildBatch(Array(5).fill({ value: new Uint8Array(1), timestamp: 0 }));

interface ReadCase {
  readonly offset: number;
  readonly bytesMax: number;
  readonly indexIntervalBytes: number;
  /** The base offsets in the file, and the index of the corrupt one. */
  readonly stored: readonly number[];
  readonly corrupt: number;
}

/** Yields reads of one and of all batches from every offset, with every low bit of a base offset flipped. */
function* readCases(): Generator<ReadCase> {
  const corruptions = BASE_OFFSETS.flatMap((baseOffset, corrupt) =>
    [1, 2, 4, 8, 16].map((bit) => ({
      corrupt,
      stored: BASE_OFFSETS.with(corrupt, baseOffset ^ bit),
    }))
  );
  for (const indexIntervalBytes of [0, 4096]) {
    for (const bytesMax of [1, 4096]) {
      for (let offset = 0; offset < END_OFFSET; offset++) {
        for (const each of corruptions) yield { offset, bytesMax, indexIntervalBytes, ...each };
      }
    }
  }
}

/** Returns the indexes of the batches that are read, or null if the read is rejected. */
function readBatches(
  { offset, bytesMax, indexIntervalBytes, stored }: ReadCase,
  contiguousFrom: number,
): number[] | null {
  const { segments, segment, files } = new TestSegments({ 0: [] }, { indexIntervalBytes });
  segments.contiguousFrom = contiguousFrom;
  for (const baseOffset of BASE_OFFSETS) appendTo(segment, baseOffset, FIVE_RECORDS);
  segment.finalize();
  segment.releaseTail();
  const bytes = Uint8Array.from(stored.flatMap((it) => [...batchAt(it, FIVE_RECORDS).bytes]));
  files.openExisting(segment.logPath).writeAt(bytes, 0);
  try {
    const slice = segments.slice(offset, bytesMax, END_OFFSET, END_OFFSET, true);
    if (slice === null) return [];
    const first = slice.position / FIVE_RECORDS.length;
    return Array.from({ length: slice.byteLength / FIVE_RECORDS.length }, (_, i) => first + i);
  } catch (error) {
    if (error instanceof DamagedReadError) return null;
    throw error;
  }
}

Deno.test("read checks: a read never returns a batch with a corrupt base offset", () => {
  for (const each of readCases()) {
    const first = Math.floor(each.offset / 5);
    assertEquals(readBatches({ ...each, stored: BASE_OFFSETS }, 0)?.[0], first);
    const batches = readBatches(each, 0);
    const isCorrect = batches?.[0] === first && !batches.includes(each.corrupt);
    assert(batches === null || isCorrect, JSON.stringify(each));
  }
});

// There, a raised base offset can look like a gap, which only the background verification detects.
Deno.test("read checks: in a compacted range, a read never returns a batch that overlaps the previous one", () => {
  for (const each of readCases()) {
    const { offset, stored, corrupt } = each;
    const intact = readBatches({ ...each, stored: BASE_OFFSETS }, END_OFFSET);
    assertEquals(intact?.[0], Math.floor(offset / 5));
    const overlaps = stored[corrupt] < BASE_OFFSETS[corrupt];
    assert(!(overlaps && readBatches(each, END_OFFSET)?.includes(corrupt)), JSON.stringify(each));
  }
});
