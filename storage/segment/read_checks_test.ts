import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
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
  const find = (offset: number, endOffset: number, contiguousFrom: number) =>
    firstBatchFrom(new TestSegments({ 0: [0, 3] }).segment, offset, endOffset, contiguousFrom)
      ?.baseOffset;
  assertEquals([find(1, 4, 3), find(3, 4, 0), find(4, 4, 0), find(4, 6, 6)], [
    3,
    3,
    undefined,
    undefined,
  ]);
  for (const [offset, endOffset, contiguousFrom] of [[1, 4, 2], [4, 6, 5], [3, 3, 9]]) {
    assertThrows(() => find(offset, endOffset, contiguousFrom), DamagedReadError, "is missing");
  }
});

Deno.test("verifyBytes: checks the CRC and offsets of each complete batch, and names the position", () => {
  const { segment } = new TestSegments();
  const verify = (bytes: Uint8Array) => verifyBytes(segment, bytes, 1000, EXPECTED);
  assertEquals([bytesAt(0, 5), bytesAt(8, 9, 0).subarray(0, 299)].map(verify), [1200, 1200]);
  for (const bytes of [bytesAt(0, 0), bytesAt(0, 6), bytesAt(9, 10), bytesAt(0, 1).with(190, 0)]) {
    assertThrows(() => verify(bytes), DamagedReadError, "position 1100");
  }
});

Deno.test("verifyBytes: compares leader epochs only if the cache is known to match the segment", () => {
  const { segment, segment: { integrity } } = new TestSegments();
  const { bytes } = Object.assign(batchAt(0), { leaderEpoch: 2 });
  const verify = (epoch: number) =>
    verifyBytes(segment, bytes, 0, { ...EXPECTED, epochAt: () => epoch });
  assertEquals([-1, 2].map(verify), [100, 100]);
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
  const unchecked = () => [size - 1, size].map((length) => isUnchecked(segment, 0, length));
  appendTo(segment, 0, batchOfSize(size));
  assertEquals(unchecked(), [false, false]);
  segment.flush();
  segment.releaseTail();
  assertEquals(unchecked(), [true, false]);
  files.evict();
  verifyUnchecked(segment.open(), 0, size, EXPECTED);
  assertEquals(unchecked(), [true, true], "uncached bytes are not read");
  files.readFile(segment.logPath);
  verifyUnchecked(segment, 0, size, EXPECTED);
  assertEquals(unchecked(), [true, false]);
});

Deno.test("verifyRange: verifies no more than the range, and no more than its limit", () => {
  const { segment } = new TestSegments();
  const large = new Uint8Array(VERIFIED_BYTES_MAX);
  large.set(bytesAt(3));
  new DataView(large.buffer).setInt32(8, large.length - 12);
  segment.append(large);
  assertEquals([150, segment.size].map((length) => verifyRange(segment, 100, length, EXPECTED)), [
    200,
    300,
  ]);
});
