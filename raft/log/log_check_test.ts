import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { checkLog } from "./log_check.ts";
import { METADATA_DIRECTORY as DIRECTORY } from "../testing/test_voter.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

function batch(baseOffset: number, count = 1, size = 20): Uint8Array {
  const value = bytes("x".repeat(size));
  const records = Array.from({ length: count }, () => ({ value, timestamp: 1 }));
  return buildBatch(records, { baseOffset, leaderEpoch: 1 });
}

function joined(...parts: Uint8Array[]): Uint8Array {
  const all = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

const pathOf = (baseOffset: number) => `${DIRECTORY}/${String(baseOffset).padStart(20, "0")}.log`;

function filesWith(segments: Readonly<Record<number, readonly Uint8Array[]>>): MemoryFiles {
  const files = new MemoryFiles();
  files.createDirectory(DIRECTORY);
  for (const [base, batches] of Object.entries(segments)) {
    files.put(pathOf(Number(base)), joined(...batches));
  }
  return files;
}

function check(files: MemoryFiles) {
  const { tornTail, ...checked } = checkLog(files, DIRECTORY);
  return tornTail === null ? checked : { ...checked, tornTail };
}

function rejection(files: MemoryFiles): string {
  return assertThrows(() => check(files), MalformedFileError).message;
}

const THREE = { 0: [batch(0, 3), batch(3)], 4: [batch(4, 2)], 6: [batch(6), batch(7)] };

Deno.test("checkLog returns the end offset of an intact log", () => {
  assertEquals(check(filesWith({})), { endOffset: null, unusableSegments: [] });
  assertEquals(check(filesWith({ 0: [] })), { endOffset: 0, unusableSegments: [] });
  assertEquals(check(filesWith(THREE)), { endOffset: 8, unusableSegments: [] });
  assertEquals(check(filesWith({ ...THREE, 8: [] })), { endOffset: 8, unusableSegments: [] });
  assertEquals(check(filesWith({ 10: [batch(10)] })), { endOffset: 11, unusableSegments: [] });
});

Deno.test("checkLog does not treat a torn last batch as corruption", () => {
  for (const torn of [batch(8).slice(0, 30), batch(8).slice(0, 5), new Uint8Array(500)]) {
    const files = filesWith({ ...THREE, 6: [...THREE[6], torn] });
    assertEquals(check(files), { endOffset: 8, unusableSegments: [] });
  }
  const badChecksum = batch(8);
  badChecksum[40] ^= 1;
  assertEquals(check(filesWith({ ...THREE, 6: [...THREE[6], badChecksum] })).endOffset, 8);
});

Deno.test("checkLog marks the segments after a torn batch for removal", () => {
  const torn = [batch(4, 2).slice(0, 40)];
  assertEquals(check(filesWith({ 0: THREE[0], 4: torn, 6: [] })), {
    endOffset: 4,
    unusableSegments: [6],
  });
  assertEquals(
    check(filesWith({ 0: THREE[0], 4: torn, 6: [new Uint8Array(100)] })).unusableSegments,
    [6],
  );
  // The last batch of the previous segment was lost entirely.
  assertEquals(check(filesWith({ 0: [batch(0, 3)], 4: [] })), {
    endOffset: 3,
    unusableSegments: [4],
  });
});

Deno.test("checkLog rejects corruption before valid batches, with its position", () => {
  const corrupt = batch(4, 2);
  corrupt[70] ^= 1;
  const message = rejection(filesWith({ ...THREE, 4: [corrupt] }));
  assertEquals(
    message,
    `${pathOf(4)} is corrupt at byte 0, where offset 4 should start, but a valid batch at ` +
      `offset 6 follows in ${pathOf(6)}`,
  );
  const within = [batch(0, 3), corrupt.slice(0, 50), batch(5)];
  const position = batch(0, 3).length;
  const inOne = rejection(filesWith({ 0: within }));
  assert(inOne.includes(`is corrupt at byte ${position}, where offset 3`), inOne);
  assert(inOne.includes("valid batch at offset 5"), inOne);
});

Deno.test("checkLog rejects a log with a missing segment", () => {
  const message = rejection(filesWith({ 0: THREE[0], 6: THREE[6] }));
  assert(message.startsWith(`Offsets 4 to 5 of the metadata log are missing`), message);
  const shortened = rejection(filesWith({ ...THREE, 0: [batch(0, 3)] }));
  assert(shortened.startsWith(`Offsets 3 to 3 of the metadata log are missing`), shortened);
});

Deno.test("checkLog rejects a trailing batch with an earlier offset", () => {
  const message = rejection(filesWith({ 0: [batch(0, 3), batch(1)] }));
  assert(message.includes("at offset 1 where offset 3 should start"), message);
});

Deno.test("checkLog finds a valid batch at any position in a large file", () => {
  const corrupt = batch(3, 1, 2_500_000);
  corrupt[70] ^= 1;
  for (const filler of [0, 1, 61, 1_048_576 - 30]) {
    // The scan looks for the magic byte, 2, so the filler is full of false candidates.
    const files = filesWith({
      0: [batch(0, 3), corrupt, new Uint8Array(filler).fill(2), batch(9)],
    });
    const message = rejection(files);
    assert(message.includes("valid batch at offset 9"), message);
  }
});

Deno.test("checkLog truncates a corrupt byte in the last batch and rejects one in any earlier batch", () => {
  fc.assert(fc.property(
    fc.array(fc.tuple(fc.integer({ min: 1, max: 4 }), fc.integer({ min: 0, max: 90 })), {
      minLength: 2,
      maxLength: 6,
    }),
    fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
    fc.integer({ min: 1, max: 255 }),
    (shapes, where, mask) => {
      const batches: Uint8Array[] = [];
      let offset = 0;
      for (const [count, size] of shapes) {
        batches.push(batch(offset, count, size));
        offset += count;
      }
      const log = joined(...batches);
      const lastAt = log.length - batches.at(-1)!.length;
      const at = Math.floor(where * log.length);
      log[at] ^= mask;
      const files = filesWith({ 0: [log] });
      let batchStart = 0;
      for (const { length } of batches) {
        if (at < batchStart + length) break;
        batchStart += length;
      }
      // The CRC does not cover the leader epoch.
      const isEpoch = at - batchStart >= 12 && at - batchStart < 16;
      if (isEpoch) assertEquals(check(files).endOffset, offset);
      else if (at >= lastAt) assert(isTruncated(files, offset), `byte ${at} of ${log.length}`);
      else rejection(files);
    },
  ));
});

/**
 * Whether the log ends before its last batch. The CRC does not cover the base offset, so a corrupt,
 * higher base offset is reported as an error instead.
 */
function isTruncated(files: MemoryFiles, endOffset: number): boolean {
  try {
    return check(files).endOffset! < endOffset;
  } catch (error) {
    return error instanceof MalformedFileError && error.message.includes("a valid batch at offset");
  }
}

/**
 * Returns a batch with unwritten pages, and two batches to follow it, the last one `laterMs` later.
 */
function withHole(laterMs: number) {
  const large = batch(3, 1, 20_000);
  large.fill(0, 4096, 12_288);
  const late = buildBatch([{ value: bytes("late"), timestamp: 1 + laterMs }], {
    baseOffset: 5,
    leaderEpoch: 1,
  });
  return { large, after: [batch(4), late] };
}

Deno.test("checkLog ends the log at a page lost in a power failure, even if valid batches follow", () => {
  const { large, after } = withHole(5000);
  const tornTail = { path: pathOf(0), position: batch(0, 3).length };
  const lost = { endOffset: 3, unusableSegments: [], tornTail };
  assertEquals(check(filesWith({ 0: [batch(0, 3), large, ...after] })), lost);
  assertEquals(check(filesWith({ 0: [batch(0, 3), large], 4: after })), {
    ...lost,
    unusableSegments: [4],
  });
});

Deno.test("checkLog treats a zeroed page as corruption if it was fsynced long before the log end", () => {
  const { large, after } = withHole(60_000);
  const message = rejection(filesWith({ 0: [batch(0, 3), large, ...after] }));
  assert(message.includes("valid batch at offset 4"), message);
});

Deno.test("checkLog does not mistake a batch in an earlier record's value for one after a torn write", () => {
  const outer = buildBatch([{ value: batch(5), timestamp: 1 }], { baseOffset: 0, leaderEpoch: 1 });
  assertEquals(check(filesWith({ 0: [outer, batch(1).slice(0, 30)] })).endOffset, 1);
});

Deno.test("checkLog reports stray bytes before the first batch as corruption, not as missing offsets", () => {
  const message = rejection(filesWith({ 0: [bytes("stray"), batch(0)] }));
  assert(message.includes("is corrupt at byte 0"), message);
});
