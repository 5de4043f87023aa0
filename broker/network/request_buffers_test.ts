import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { RequestBuffers } from "./request_buffers.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** Borrows a buffer that must be available immediately. */
function borrow(buffers: RequestBuffers, bytes: number): Uint8Array {
  const buffer = buffers.borrow(bytes);
  assert(buffer instanceof Uint8Array, "the borrower has to wait");
  return buffer;
}

/** Borrows a buffer that must not be available yet. `buffer` is set once it is. */
function borrowLater(buffers: RequestBuffers, bytes: number) {
  const waiting = { buffer: null as Uint8Array | null };
  const borrowed = buffers.borrow(bytes);
  assert(borrowed instanceof Promise, "the borrower does not have to wait");
  borrowed.then((buffer) => waiting.buffer = buffer);
  return waiting;
}

/** Runs the callbacks of settled promises. */
const flushMicrotasks = () => Promise.resolve();

Deno.test("request buffers: small buffers stay available while large ones are exhausted", () => {
  const buffers = new RequestBuffers(256 * MIB);
  borrow(buffers, 90 * MIB);
  for (let i = 0; i < 15; i++) borrowLater(buffers, 90 * MIB);
  for (let i = 0; i < 6; i++) borrow(buffers, 10 * MIB);
  borrowLater(buffers, 10 * MIB);
  for (let i = 0; i < 32; i++) borrow(buffers, MIB);
  borrowLater(buffers, 300 * KIB);
  for (let i = 0; i < 512; i++) borrow(buffers, 64 * KIB);
  borrowLater(buffers, 64 * KIB);
  assert(buffers.size <= 256 * MIB);
});

Deno.test("request buffers: a tier serves waiters in order, and lends an oversized buffer exclusively", async () => {
  const buffers = new RequestBuffers(64 * MIB);
  const first = borrow(buffers, 50 * MIB);
  assert(!buffers.isContended(first));
  const second = borrowLater(buffers, 40 * MIB);
  const third = borrowLater(buffers, 17 * MIB);
  assert(buffers.isContended(first));
  buffers.release(first);
  await flushMicrotasks();
  assertEquals([second.buffer?.length, third.buffer], [40 * MIB, null]);
  buffers.release(second.buffer!);
  await flushMicrotasks();
  assertEquals(third.buffer?.length, 17 * MIB);
  assertEquals(buffers.size, 17 * MIB);
});

Deno.test("request buffers: an outgrown buffer is exchanged immediately, even if there are waiters", () => {
  const buffers = new RequestBuffers(8 * MIB);
  const small = borrow(buffers, 200 * KIB);
  for (let i = 0; i < 3; i++) borrow(buffers, 200 * KIB);
  borrowLater(buffers, 200 * KIB);
  const larger = buffers.borrow(900 * KIB, small);
  assert(larger instanceof Uint8Array);
});
