import { assert, assertEquals, assertStrictEquals } from "../../lib/testing/assert.ts";
import { BufferPool } from "./buffer_pool.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

Deno.test("buffer pool: a buffer has at least the requested size and is reused", () => {
  const pool = new BufferPool(MIB);
  for (const bytes of [1, 16 * KIB, 16 * KIB + 1, 64 * KIB, 200 * KIB, MIB]) {
    const buffer = pool.lend(bytes);
    assert(buffer.length >= bytes);
    assertEquals(pool.size, buffer.length);
    pool.release(buffer);
    assertEquals(pool.size, 0);
    assertStrictEquals(pool.lend(bytes), buffer);
    pool.release(buffer);
  }
});

Deno.test("buffer pool: an oversized buffer is allocated at its exact size and freed on release", () => {
  const pool = new BufferPool(MIB);
  const large = pool.lend(3 * MIB + 5);
  assertEquals(large.length, 3 * MIB + 5);
  pool.release(large);
  assertEquals([pool.size, large.length], [0, 0]);
});

Deno.test("buffer pool: retains at most 16 MiB of released buffers", () => {
  const pool = new BufferPool(MIB);
  const first = Array.from({ length: 20 }, () => pool.lend(MIB));
  for (const buffer of first) pool.release(buffer);
  assertEquals(first.filter(({ length }) => length > 0).length, 16);
  const second = Array.from({ length: 20 }, () => pool.lend(MIB));
  assertEquals(second.filter((buffer) => first.includes(buffer)).length, 16);
});

Deno.test("buffer pool: trim() frees the buffers that were unused since the previous call", () => {
  const pool = new BufferPool(MIB);
  const buffers = Array.from({ length: 5 }, () => pool.lend(64 * KIB));
  for (const buffer of buffers) pool.release(buffer);
  const retained = () => buffers.filter(({ length }) => length > 0).length;
  pool.trim();
  assertEquals(retained(), 5, "all were used since the last trim");
  const needed = [pool.lend(64 * KIB), pool.lend(64 * KIB)];
  for (const buffer of needed) pool.release(buffer);
  pool.trim();
  assertEquals(retained(), 2);
  pool.trim();
  assertEquals(retained(), 0);
});

Deno.test("buffer pool: has headroom until more than the configured bytes are lent", () => {
  const pool = new BufferPool(64 * KIB);
  const buffer = pool.lend(64 * KIB);
  assert(pool.hasHeadroom);
  const more = pool.lend(16 * KIB);
  assert(!pool.hasHeadroom);
  pool.release(more);
  assert(pool.hasHeadroom);
  pool.release(buffer);
});
