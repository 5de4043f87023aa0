import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { checkLog } from "./log_check.ts";
import { METADATA_DIRECTORY as DIRECTORY } from "../testing/test_voter.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

/** A batch of `count` records. */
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
  files.makeDirectory(DIRECTORY);
  for (const [base, batches] of Object.entries(segments)) {
    files.put(pathOf(Number(base)), joined(...batches));
  }
  return files;
}

function check(files: MemoryFiles, from = 0) {
  const { lostEnd, ...checked } = checkLog(files, DIRECTORY, from);
  return lostEnd === null ? checked : { ...checked, lostEnd };
}

function refusal(files: MemoryFiles, from = 0): string {
  return assertThrows(() => check(files, from), MalformedFileError).message;
}

const THREE = { 0: [batch(0, 3), batch(3)], 4: [batch(4, 2)], 6: [batch(6), batch(7)] };

Deno.test("a log that is right from end to end has its end", () => {
  assertEquals(check(filesWith({})), { endOffset: null, void: [] });
  assertEquals(check(filesWith({ 0: [] })), { endOffset: 0, void: [] });
  assertEquals(check(filesWith(THREE)), { endOffset: 8, void: [] });
  assertEquals(check(filesWith({ ...THREE, 8: [] })), { endOffset: 8, void: [] });
  assertEquals(check(filesWith({ 10: [batch(10)] }), 10), { endOffset: 11, void: [] });
});

Deno.test("what a crash leaves at the end is no damage", () => {
  for (const torn of [batch(8).slice(0, 30), batch(8).slice(0, 5), new Uint8Array(500)]) {
    const files = filesWith({ ...THREE, 6: [...THREE[6], torn] });
    assertEquals(check(files), { endOffset: 8, void: [] });
  }
  const unlikely = batch(8);
  unlikely[40] ^= 1;
  assertEquals(check(filesWith({ ...THREE, 6: [...THREE[6], unlikely] })).endOffset, 8);
});

Deno.test("segments behind a torn end hold nothing", () => {
  const torn = [batch(4, 2).slice(0, 40)];
  assertEquals(check(filesWith({ 0: THREE[0], 4: torn, 6: [] })), { endOffset: 4, void: [6] });
  assertEquals(check(filesWith({ 0: THREE[0], 4: torn, 6: [new Uint8Array(100)] })).void, [6]);
  // The batches of the segment before were lost as a whole.
  assertEquals(check(filesWith({ 0: [batch(0, 3)], 4: [] })), { endOffset: 3, void: [4] });
});

Deno.test("damage that right batches follow is refused, with the place and the remedy", () => {
  const damaged = batch(4, 2);
  damaged[70] ^= 1;
  const message = refusal(filesWith({ ...THREE, 4: [damaged] }));
  assertEquals(
    message,
    `${pathOf(4)} is damaged at byte 0, where offset 4 must begin, and the metadata log goes on ` +
      `after it: offset 6 is whole, in ${pathOf(6)}. Restore the file from a copy. To give up ` +
      "every decision from offset 4 on instead, cut this file to 0 bytes and remove the segments " +
      "with larger offsets",
  );
  const within = [batch(0, 3), damaged.slice(0, 50), batch(5)];
  const position = batch(0, 3).length;
  const inOne = refusal(filesWith({ 0: within }));
  assert(inOne.includes(`is damaged at byte ${position}, where offset 3`), inOne);
  assert(inOne.includes("offset 5 is whole"), inOne);
});

Deno.test("a segment that is missing is refused", () => {
  const message = refusal(filesWith({ 0: THREE[0], 6: THREE[6] }));
  assert(message.startsWith(`Offsets 4 to 5 of the metadata log are missing`), message);
  const shortened = refusal(filesWith({ ...THREE, 0: [batch(0, 3)] }));
  assert(shortened.startsWith(`Offsets 3 to 3 of the metadata log are missing`), shortened);
});

Deno.test("what the remedy leaves is a log that ends there", () => {
  const damaged = batch(3);
  damaged[70] ^= 1;
  const files = filesWith({ ...THREE, 0: [batch(0, 3), damaged] });
  const message = refusal(files);
  const [, position] = /cut this file to (\d+) bytes/.exec(message)!;
  files.put(pathOf(0), files.readFile(pathOf(0)).slice(0, Number(position)));
  files.remove(pathOf(4));
  files.remove(pathOf(6));
  assertEquals(check(files), { endOffset: 3, void: [] });
});

Deno.test("segments before the one of interest are not read", () => {
  const files = filesWith({ ...THREE, 0: [bytes("garbage")] });
  assertEquals(check(files, 4), { endOffset: 8, void: [] });
  assertEquals(check(files, 7), { endOffset: 8, void: [] });
  refusal(files, 3);
});

Deno.test("a batch from before, where the end must be, is none that counts", () => {
  assertEquals(check(filesWith({ 0: [batch(0, 3), batch(1)] })), { endOffset: 3, void: [] });
});

Deno.test("a right batch is found wherever it begins in a large file", () => {
  const damaged = batch(3, 1, 2_500_000);
  damaged[70] ^= 1;
  for (const filler of [0, 1, 61, 1_048_576 - 30]) {
    // Twos are what a header is looked for by.
    const files = filesWith({
      0: [batch(0, 3), damaged, new Uint8Array(filler).fill(2), batch(9)],
    });
    const message = refusal(files);
    assert(message.includes("offset 9 is whole"), message);
  }
});

Deno.test("any one byte that is damaged before the last batch is refused, in it it is cut", () => {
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
      let begin = 0;
      for (const { length } of batches) {
        if (at < begin + length) break;
        begin += length;
      }
      // The leader's epoch is not covered by the checksum.
      const isEpoch = at - begin >= 12 && at - begin < 16;
      if (isEpoch) assertEquals(check(files).endOffset, offset);
      else if (at >= lastAt) assert(isCut(files, offset), `byte ${at} of ${log.length}`);
      else refusal(files);
    },
  ));
});

/**
 * The end of the log is before the last batch. Its own base offset is not covered by the checksum:
 * one that became larger is a gap.
 */
function isCut(files: MemoryFiles, endOffset: number): boolean {
  try {
    return check(files).endOffset! < endOffset;
  } catch (error) {
    return error instanceof MalformedFileError && error.message.includes("is whole");
  }
}

/** A batch with a page that was never written, between others: in one segment, and at the end of it. */
function withHole(laterMs: number) {
  const large = batch(3, 1, 20_000);
  large.fill(0, 4096, 12_288);
  const late = buildBatch([{ value: bytes("late"), timestamp: 1 + laterMs }], {
    baseOffset: 5,
    leaderEpoch: 1,
  });
  return { large, after: [batch(4), late] };
}

Deno.test("the log ends at a page that a power loss has left out, whatever lies behind it", () => {
  const { large, after } = withHole(5000);
  const lostEnd = { path: pathOf(0), position: batch(0, 3).length };
  const lost = { endOffset: 3, void: [], lostEnd };
  assertEquals(check(filesWith({ 0: [batch(0, 3), large, ...after] })), lost);
  assertEquals(check(filesWith({ 0: [batch(0, 3), large], 4: after })), { ...lost, void: [4] });
});

Deno.test("what was synced long before the end is damage, though a page of it is zeros", () => {
  const { large, after } = withHole(60_000);
  const message = refusal(filesWith({ 0: [batch(0, 3), large, ...after] }));
  assert(message.includes("offset 4 is whole"), message);
});
