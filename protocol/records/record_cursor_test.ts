import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { Writer } from "../codec/writer.ts";
import { buildBatch } from "./builder.ts";
import { BATCH_HEADER_BYTES } from "./batch.ts";
import { InvalidRecordError, RecordCursor } from "./record_cursor.ts";

/** Encodes a length-prefixed record from zigzag varints and raw bytes. */
function record(...fields: (number | Uint8Array)[]): Uint8Array {
  const body = new Writer();
  body.int8(0);
  for (const field of fields) {
    if (typeof field === "number") body.varlong(field);
    else body.raw(field);
  }
  return sized(body.pos, body.finish());
}

function sized(size: number, body: Uint8Array): Uint8Array {
  const encoded = new Writer();
  encoded.varint(size);
  encoded.raw(body);
  return encoded.finish();
}

const cursorOver = (bytes: Uint8Array, count = 1) =>
  new RecordCursor().reset(bytes, 0, bytes.length, count);

const assertInvalid = (bytes: Uint8Array, message: string) =>
  assertThrows(() => cursorOver(bytes).next(), InvalidRecordError, message);

const A = Uint8Array.of(65);

Deno.test("record cursor: exposes all fields of a record as views", () => {
  const bytes = record(-3, 7, 1, A, 2, A, A, 2, 1, A, -1, 0, 1, A);
  const cursor = cursorOver(bytes);
  assertEquals(cursor.next(), true);
  assertEquals([cursor.timestampDelta, cursor.offsetDelta, cursor.hasKey], [-3, 7, true]);
  assertEquals([cursor.key, cursor.value], [A, Uint8Array.of(65, 65)]);
  assertEquals(cursor.headers(), [[A, null], [new Uint8Array(0), A]]);
  assertEquals(cursor.headers().length, 2, "headers can be read repeatedly");
  assertEquals(cursor.key!.buffer, bytes.buffer);
  assertEquals([cursor.start, cursor.recordEnd], [0, bytes.length]);
  assertEquals(cursor.next(), false);
});

Deno.test("record cursor: distinguishes null from empty", () => {
  const cursor = cursorOver(record(0, 0, -1, 0, 0));
  cursor.next();
  assertEquals([cursor.hasKey, cursor.key], [false, null]);
  assertEquals(cursor.value, new Uint8Array(0));
  assertEquals(cursor.headers(), []);
});

Deno.test("record cursor: a record count of 0 yields no records", () => {
  assertEquals(cursorOver(new Uint8Array(0), 0).next(), false);
});

Deno.test("record cursor: reads any int64 timestamp delta, and unsafe ones as infinite", () => {
  const deltas = [
    0,
    -1,
    63,
    64,
    -65,
    2 ** 27,
    2 ** 31,
    -(2 ** 31),
    2 ** 34,
    2 ** 35 - 1,
    2 ** 52,
    Number.MAX_SAFE_INTEGER,
    Number.MIN_SAFE_INTEGER,
  ];
  const cursor = new RecordCursor();
  const read = (bytes: Uint8Array) => {
    cursor.reset(bytes, 0, bytes.length, 1).next();
    return cursor.timestampDelta;
  };
  for (const delta of deltas) {
    assertEquals(read(record(delta, 0, -1, -1, 0)), delta);
    assertEquals(cursor.wideTimestampDelta, BigInt(delta));
  }
  fc.assert(
    fc.property(fc.maxSafeInteger(), (delta) => {
      assertEquals(read(record(delta, 0, -1, -1, 0)), delta);
    }),
    { numRuns: scaled(200), seed: 4 },
  );
  const largest = Uint8Array.of(0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01);
  const smallest = Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01);
  assertEquals(read(record(largest, 0, -1, -1, 0)), Infinity);
  assertEquals(read(record(smallest, 0, -1, -1, 0)), -Infinity);
  assertEquals(record(Infinity, -Infinity), record(largest, smallest));
});

Deno.test("record cursor: a record must fit in its batch", () => {
  assertInvalid(sized(20, new Uint8Array(5)), "Invalid record size 20: 5 bytes remain");
  assertInvalid(sized(-1, new Uint8Array(5)), "Invalid record size -1");
  assertInvalid(sized(0, new Uint8Array(0)), "no fields");
  assertInvalid(new Uint8Array(0), "truncated");
});

Deno.test("record cursor: the fields must exactly fill their record", () => {
  assertInvalid(record(0, 0, 9, A, -1, 0), "Field of 9 bytes");
  assertInvalid(record(0, 0, -1, 9, A, 0), "Field of 9 bytes");
  assertInvalid(record(0, 0, -1, -1), "truncated");
  assertInvalid(record(0), "truncated");
  assertInvalid(record(0, 0, -1, -1, 0, A, A), "2 bytes are unused");
});

Deno.test("record cursor: the header count must be correct, and header keys must not be null", () => {
  assertInvalid(record(0, 0, -1, -1, -1), "header count -1");
  assertInvalid(record(0, 0, -1, -1, 9), "header count 9");
  assertInvalid(record(0, 0, -1, -1, 1, -1), "null key");
  assertInvalid(record(0, 0, -1, -1, 1, 1, A, 5, A), "Field of 5 bytes");
  assertInvalid(record(0, 0, -1, -1, 2, 1, A, 0), "truncated");
});

Deno.test("record cursor: rejects an overlong varint", () => {
  const endless = new Uint8Array(11).fill(0x80);
  assertInvalid(record(endless, 0, -1, -1, 0), "longer than 64 bits");
  assertInvalid(record(0, endless.subarray(0, 6), -1, -1, 0), "longer than 32 bits");
});

Deno.test("record cursor: random corruption throws only InvalidRecordError", () => {
  const encoded = buildBatch([1, 2, 3].map((n) => ({
    timestamp: n,
    key: A,
    value: new Uint8Array(20).fill(n),
    headers: [[A, A]],
  }))).subarray(BATCH_HEADER_BYTES);
  fc.assert(
    fc.property(
      fc.nat(encoded.length - 1),
      fc.nat(255),
      fc.nat(encoded.length),
      (at, byte, length) => {
        const corrupt = encoded.slice(0, length);
        if (at < length) corrupt[at] = byte;
        const cursor = cursorOver(corrupt, 3);
        try {
          while (cursor.next()) cursor.headers();
        } catch (error) {
          if (!(error instanceof InvalidRecordError)) throw error;
        }
      },
    ),
    { numRuns: scaled(1000), seed: 5 },
  );
});
