import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { FrameError, FrameReader } from "./frame_reader.ts";
import { RequestBuffers } from "./request_buffers.ts";

const FRAME_BYTES_MAX = 1024 * 1024;

/** A fake connection that delivers one chunk per read, or as much of it as fits. */
class Chunks {
  reads = 0;
  private readonly chunks: Uint8Array[];

  constructor(chunks: readonly Uint8Array[]) {
    this.chunks = [...chunks];
  }

  read(target: Uint8Array): Promise<number | null> {
    this.reads++;
    assert(target.length > 0, "the read buffer is empty");
    const [chunk] = this.chunks;
    if (chunk === undefined) return Promise.resolve(null);
    const length = Math.min(chunk.length, target.length);
    target.set(chunk.subarray(0, length));
    if (length === chunk.length) this.chunks.shift();
    else this.chunks[0] = chunk.subarray(length);
    return Promise.resolve(length);
  }
}

function frame(content: Uint8Array, announced = content.length): Uint8Array {
  const bytes = new Uint8Array(4 + content.length);
  new DataView(bytes.buffer).setInt32(0, announced);
  bytes.set(content, 4);
  return bytes;
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/** Random bytes, so that a misaligned frame is detected. */
function content(length: number, seed: number): Uint8Array {
  return new SeededRandom(seed).bytes(length);
}

/** Returns the frames that are available without another read. */
function bufferedFrames(reader: FrameReader): Uint8Array[] {
  const frames: Uint8Array[] = [];
  while (reader.next()) frames.push(reader.bytes.slice(reader.frameStart, reader.frameEnd));
  return frames;
}

/** Reads once. Returns false at the end of the stream. */
async function fill(reader: FrameReader, source: Chunks): Promise<boolean> {
  const read = await source.read(await reader.readBuffer());
  if (read !== null) reader.received(read);
  return read !== null;
}

async function allFrames(reader: FrameReader, source: Chunks): Promise<Uint8Array[]> {
  const frames: Uint8Array[] = [];
  do frames.push(...bufferedFrames(reader)); while (await fill(reader, source));
  return frames;
}

const limits = (requestBytesMax: number) => ({
  requestBytesMax,
  requestBytesKey: "socket.request.max.bytes",
});

function readerOf(chunks: readonly Uint8Array[], bytesMax = FRAME_BYTES_MAX) {
  const source = new Chunks(chunks);
  const pool = new RequestBuffers(1024 * 1024 * 1024);
  return { source, pool, reader: new FrameReader(pool, limits(bytesMax)) };
}

Deno.test("frame reader: reassembles frames wherever the stream is split", async () => {
  const frames = [content(1, 1), content(0, 0), content(300, 2), content(450, 3)];
  const stream = concat(frames.map((each) => frame(each)));
  for (let split = 0; split <= stream.length; split++) {
    const chunks = [stream.subarray(0, split), stream.subarray(split)].filter((c) => c.length > 0);
    const { reader, source } = readerOf(chunks);
    assertEquals(await allFrames(reader, source), frames, `split at ${split}`);
    assert(!reader.isMidFrame);
    reader.release();
  }
});

Deno.test("frame reader: reassembles frames that arrive byte by byte", async () => {
  const frames = [content(3, 1), content(700, 2), content(1, 3)];
  const stream = concat(frames.map((each) => frame(each)));
  const { reader, source } = readerOf(Array.from(stream, (byte) => Uint8Array.of(byte)));
  assertEquals(await allFrames(reader, source), frames);
});

Deno.test("frame reader: reassembles frames of any size from chunks of any size", async () => {
  const sizes = fc.array(
    fc.oneof(fc.nat({ max: 40 }), fc.nat({ max: 2000 }), fc.nat({ max: 300_000 })),
    { maxLength: 12 },
  );
  const chunkSizes = fc.array(fc.oneof(fc.integer({ min: 1, max: 9 }), fc.nat({ max: 400_000 })), {
    minLength: 1,
    maxLength: 6,
  });
  await fc.assert(
    fc.asyncProperty(sizes, chunkSizes, async (sizes, chunkSizes) => {
      const frames = sizes.map((size, i) => content(size, i));
      const stream = concat(frames.map((each) => frame(each)));
      const chunks: Uint8Array[] = [];
      // Send small chunks first, so that a frame starts in a small buffer.
      for (let at = 0, i = 0; at < stream.length; i++) {
        const length = i < 50 ? chunkSizes[i % chunkSizes.length] : 100_000;
        chunks.push(stream.subarray(at, at + length));
        at += length;
      }
      const { reader, source, pool } = readerOf(chunks.filter((chunk) => chunk.length > 0));
      const read = await allFrames(reader, source);
      assertEquals(read.map(({ length }) => length), sizes);
      read.forEach((each, i) => assertEquals(each.toHex(), frames[i].toHex()));
      reader.release();
      assertEquals(pool.size, 0, "all buffers are released");
    }),
    { numRuns: scaled(60), seed: 7 },
  );
});

Deno.test("frame reader: returns all requests of one read without reading again", async () => {
  const frames = [content(10, 1), content(20, 2), content(30, 3)];
  const half = frame(content(40, 4)).subarray(0, 11);
  const { reader, source } = readerOf([concat([...frames.map((each) => frame(each)), half])]);
  await fill(reader, source);
  assertEquals(bufferedFrames(reader), frames);
  assertEquals(source.reads, 1);
  assert(reader.isMidFrame);
});

Deno.test("frame reader: rejects a negative or oversized length and reports the limit", async () => {
  for (const length of [-1, -0x80000000, 1001, 0x7fffffff]) {
    const { reader, source } = readerOf([frame(new Uint8Array(0), length)], 1000);
    await fill(reader, source);
    const error = assertThrows(() => reader.next(), FrameError);
    assert(error.message.includes(`${length} bytes`), error.message);
    assert(error.message.includes("1000"), error.message);
    assert(error.message.includes("socket.request.max.bytes"), error.message);
  }
});

Deno.test("frame reader: rejects an invalid length that is split across reads", async () => {
  const { reader, source } = readerOf([
    concat([frame(content(5, 1)), frame(new Uint8Array(0), -5).subarray(0, 3)]),
    frame(new Uint8Array(0), -5).subarray(3),
  ]);
  await fill(reader, source);
  assertEquals(bufferedFrames(reader), [content(5, 1)]);
  await fill(reader, source);
  assertThrows(() => reader.next(), FrameError);
  assertThrows(() => reader.readBuffer(), FrameError);
});

Deno.test("frame reader: accepts a request of exactly the maximum size", async () => {
  const largest = content(1000, 9);
  const { reader, source } = readerOf([frame(largest)], 1000);
  assertEquals(await allFrames(reader, source), [largest]);
});

Deno.test("frame reader: stops reading a large request until memory is available", async () => {
  const pool = new RequestBuffers(1024 * 1024);
  const bytes = 700_000;
  const other = await pool.borrow(bytes);
  const source = new Chunks([frame(content(bytes, 1))]);
  const reader = new FrameReader(pool, limits(FRAME_BYTES_MAX));
  await fill(reader, source);
  assert(!reader.next());
  const filling = fill(reader, source);
  await Promise.resolve();
  assertEquals(source.reads, 1);
  assert(pool.isContended(other) && !reader.isBlockingOthers);
  pool.release(other);
  await filling;
  while (!reader.next()) assert(await fill(reader, source));
  assertEquals(reader.bytes.slice(reader.frameStart, reader.frameEnd), content(bytes, 1));
  reader.release();
  assertEquals(pool.size, 0);
});

Deno.test("frame reader: small requests never borrow a buffer", async () => {
  const frames = Array.from({ length: 10 }, (_, i) => content(50 * i, i));
  const { reader, source, pool } = readerOf(frames.map((each) => frame(each)));
  do {
    bufferedFrames(reader);
    assertEquals(pool.size, 0);
  } while (await fill(reader, source));
});

Deno.test("frame reader: releases the buffer of a large request once small ones follow", async () => {
  const small = frame(content(20, 2));
  const { reader, source, pool } = readerOf([frame(content(200_000, 1)), small, small, small]);
  const sizes: number[] = [];
  while (await fill(reader, source)) if (bufferedFrames(reader).length > 0) sizes.push(pool.size);
  assert(sizes[0] >= 200_000);
  assertEquals(sizes.at(-1), 0);
});

Deno.test("frame reader: concurrent large requests do not deadlock", async () => {
  // Each request is as large as the entire budget, and all buffers grow concurrently.
  const pool = new RequestBuffers(300_000);
  const expected = Array.from({ length: 5 }, (_, i) => content(300_000, i));
  const received = await Promise.all(expected.map(async (bytes) => {
    const stream = frame(bytes);
    const chunks = [];
    for (let at = 0; at < stream.length; at += 20_000) {
      chunks.push(stream.subarray(at, at + 20_000));
    }
    const source = new Chunks(chunks);
    const reader = new FrameReader(pool, limits(FRAME_BYTES_MAX));
    const frames = await allFrames(reader, source);
    reader.release();
    return frames;
  }));
  received.forEach(([bytes], i) => assertEquals(bytes.toHex(), expected[i].toHex()));
  assertEquals(pool.size, 0);
});

Deno.test("frame reader: release() returns the buffer of a partial request", async () => {
  const { reader, source, pool } = readerOf([frame(content(10_000, 1)).subarray(0, 9_000)]);
  while (await fill(reader, source)) assert(!reader.next());
  assert(reader.isMidFrame && pool.size > 0);
  reader.release();
  assertEquals(pool.size, 0);
  assert(!reader.isMidFrame);
});

Deno.test("frame reader: the buffer grows gradually only for a producer's first large request", async () => {
  const request = frame(content(900_000, 1));
  const { reader, source } = readerOf([request, request, request]);
  const reads: number[] = [];
  while (await fill(reader, source)) if (reader.next()) reads.push(source.reads);
  assertEquals(reads, [5, 7, 9]);
});

Deno.test("frame reader: reads a burst of small requests at once, until the bursts stop", async () => {
  const small = frame(content(200, 1));
  const burst = concat(Array(10).fill(small));
  const { reader, source, pool } = readerOf([burst, small, burst, ...Array(20).fill(small)]);
  const counts: number[] = [];
  while (await fill(reader, source)) counts.push(bufferedFrames(reader).length);
  assertEquals(counts, [2, 8, 1, 10, ...Array(20).fill(1)]);
  assertEquals(pool.size, 0);
});
