import { assert, assertEquals } from "../lib/testing/assert.ts";
import { PermissiveMutationQuota, StrictMutationQuota } from "./controller_mutation_quota.ts";
import { TokenBucket } from "./token_bucket.ts";

const START_MS = 5;

Deno.test("TokenBucket: can be overdrawn, and refills at the quota rate (KIP-599)", () => {
  // 5 per second over 100 one-second windows gives a burst of 500.
  const bucket = new TokenBucket(5, { windows: 100, windowMs: 1000 }, START_MS);
  bucket.take(560, START_MS);
  assert(bucket.isOverdrawn(START_MS));
  assertEquals(bucket.overdrawnMs(START_MS), 12_000);
  assertEquals(bucket.overdrawnMs(START_MS + 2000), 10_000);
  assert(!bucket.isOverdrawn(START_MS + 12_000));
});

Deno.test("TokenBucket: starts full and never exceeds its burst size", () => {
  const bucket = new TokenBucket(2, { windows: 10, windowMs: 1000 }, START_MS);
  const laterMs = START_MS + 3_600_000;
  bucket.take(20, laterMs);
  assert(!bucket.isOverdrawn(laterMs), "the burst size is 20");
  bucket.take(1, laterMs);
  assertEquals(bucket.overdrawnMs(laterMs), 500);
});

Deno.test("TokenBucket: is full when a quota is first set", () => {
  const bucket = new TokenBucket(Infinity, { windows: 10, windowMs: 1000 }, START_MS);
  bucket.take(1_000_000, START_MS);
  assert(!bucket.isOverdrawn(START_MS));
  bucket.limit = 1;
  bucket.take(11, START_MS);
  assertEquals(bucket.overdrawnMs(START_MS), 1000);
  for (const limit of [Infinity, NaN]) {
    bucket.limit = limit;
    bucket.take(1, START_MS);
    assert(!bucket.isOverdrawn(START_MS));
  }
  bucket.limit = 1;
  bucket.take(11, START_MS);
  assertEquals(bucket.overdrawnMs(START_MS), 1000);
});

Deno.test("StrictMutationQuota: lets one mutation overdraw the bucket, and rejects the next", () => {
  const bucket = new TokenBucket(10, { windows: 11, windowMs: 1000 }, START_MS);
  const quota = new StrictMutationQuota(bucket);
  assert(quota.accepts(150, START_MS));
  assertEquals(quota.throttleMs(START_MS), 0, "an accepted mutation is not throttled");
  assert(!quota.accepts(1, START_MS));
  assertEquals(quota.throttleMs(START_MS), 4000);
  assertEquals(quota.throttleMs(START_MS + 1500), 2500, "elapsed time is subtracted");
  assertEquals(quota.throttleMs(START_MS + 9000), 0);
  assert(new StrictMutationQuota(bucket).accepts(1, START_MS + 4000), "the bucket has refilled");
});

Deno.test("StrictMutationQuota: rejects a mutation even if the throttle time rounds to 0", () => {
  const bucket = new TokenBucket(100_000, { windows: 1, windowMs: 1000 }, START_MS);
  const quota = new StrictMutationQuota(bucket);
  assert(quota.accepts(100_010, START_MS));
  assert(!quota.accepts(1, START_MS));
  assertEquals(quota.throttleMs(START_MS), 0, "0.1 ms rounds to 0");
});

Deno.test("PermissiveMutationQuota: accepts every mutation and throttles the client", () => {
  const quota = new PermissiveMutationQuota(
    new TokenBucket(10, { windows: 11, windowMs: 1000 }, START_MS),
  );
  assert(quota.accepts(150, START_MS));
  assertEquals(quota.throttleMs(START_MS), 4000);
  assert(quota.accepts(10, START_MS));
  assertEquals(quota.throttleMs(START_MS), 5000);
});
