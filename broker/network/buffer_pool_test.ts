import { assert, assertEquals, assertStrictEquals } from "../../lib/testing/assert.ts";
import { BufferPool } from "./buffer_pool.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

Deno.test("buffer pool: a buffer holds at least what was asked for, and is lent again", () => {
  const pool = new BufferPool(MIB);
  for (const bytes of [1, 16 * KIB, 16 * KIB + 1, 64 * KIB, 200 * KIB, MIB]) {
    const buffer = pool.lend(bytes);
    assert(buffer.length >= bytes);
    assertEquals(pool.size, buffer.length);
    pool.giveBack(buffer);
    assertEquals(pool.size, 0);
    assertStrictEquals(pool.lend(bytes), buffer);
    pool.giveBack(buffer);
  }
});

Deno.test("buffer pool: a buffer larger than all sizes is made to measure, and its memory freed at once", () => {
  const pool = new BufferPool(MIB);
  const large = pool.lend(3 * MIB + 5);
  assertEquals(large.length, 3 * MIB + 5);
  pool.giveBack(large);
  assertEquals([pool.size, large.length], [0, 0]);
});

Deno.test("buffer pool: returned buffers are kept only up to 16 MiB", () => {
  const pool = new BufferPool(MIB);
  const first = Array.from({ length: 20 }, () => pool.lend(MIB));
  for (const buffer of first) pool.giveBack(buffer);
  assertEquals(first.filter(({ length }) => length > 0).length, 16);
  const second = Array.from({ length: 20 }, () => pool.lend(MIB));
  assertEquals(second.filter((buffer) => first.includes(buffer)).length, 16);
});

Deno.test("buffer pool: what was not needed between two looks is let go of", () => {
  const pool = new BufferPool(MIB);
  const buffers = Array.from({ length: 5 }, () => pool.lend(64 * KIB));
  for (const buffer of buffers) pool.giveBack(buffer);
  const kept = () => buffers.filter(({ length }) => length > 0).length;
  pool.trim();
  assertEquals(kept(), 5, "all were in use since the last look");
  const needed = [pool.lend(64 * KIB), pool.lend(64 * KIB)];
  for (const buffer of needed) pool.giveBack(buffer);
  pool.trim();
  assertEquals(kept(), 2);
  pool.trim();
  assertEquals(kept(), 0);
});

Deno.test("buffer pool: it is comfortable up to the bytes that it was told", () => {
  const pool = new BufferPool(64 * KIB);
  const buffer = pool.lend(64 * KIB);
  assert(pool.isComfortable);
  const more = pool.lend(16 * KIB);
  assert(!pool.isComfortable);
  pool.giveBack(more);
  assert(pool.isComfortable);
  pool.giveBack(buffer);
});
