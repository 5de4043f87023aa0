import { assert, assertEquals } from "../lib/testing/assert.ts";
import { PermissiveMutationQuota, StrictMutationQuota } from "./controller_mutation_quota.ts";
import { TokenBucket } from "./token_bucket.ts";

const START_MS = 5;

Deno.test("bucket: it may be overdrawn once, and fills at the quota's rate (KIP-599)", () => {
  // 5 a second over 100 windows of a second: 500 fit in.
  const bucket = new TokenBucket(5, { windows: 100, windowMs: 1000 }, START_MS);
  bucket.take(560, START_MS);
  assert(bucket.isOverdrawn(START_MS));
  assertEquals(bucket.overdrawnMs(START_MS), 12_000);
  assertEquals(bucket.overdrawnMs(START_MS + 2000), 10_000);
  assert(!bucket.isOverdrawn(START_MS + 12_000));
});

Deno.test("bucket: it is full from the beginning, and never more than full", () => {
  const bucket = new TokenBucket(2, { windows: 10, windowMs: 1000 }, START_MS);
  const laterMs = START_MS + 3_600_000;
  bucket.take(20, laterMs);
  assert(!bucket.isOverdrawn(laterMs), "20 fit in");
  bucket.take(1, laterMs);
  assertEquals(bucket.overdrawnMs(laterMs), 500);
});

Deno.test("bucket: a quota that comes later begins with a full bucket", () => {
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

Deno.test("mutation quota: a strict one lets one change overdraw, and refuses the next", () => {
  const bucket = new TokenBucket(10, { windows: 11, windowMs: 1000 }, START_MS);
  const quota = new StrictMutationQuota(bucket);
  assert(quota.accepts(150, START_MS));
  assertEquals(quota.throttleMs(START_MS), 0, "what was accepted is not throttled");
  assert(!quota.accepts(1, START_MS));
  assertEquals(quota.throttleMs(START_MS), 4000);
  assertEquals(quota.throttleMs(START_MS + 1500), 2500, "time has passed since");
  assertEquals(quota.throttleMs(START_MS + 9000), 0);
  assert(new StrictMutationQuota(bucket).accepts(1, START_MS + 4000), "it is filled again");
});

Deno.test("mutation quota: even a moment too early is refused", () => {
  const bucket = new TokenBucket(100_000, { windows: 1, windowMs: 1000 }, START_MS);
  const quota = new StrictMutationQuota(bucket);
  assert(quota.accepts(100_010, START_MS));
  assert(!quota.accepts(1, START_MS));
  assertEquals(quota.throttleMs(START_MS), 0, "a tenth of a millisecond");
});

Deno.test("mutation quota: a permissive one accepts all, and has the client wait", () => {
  const quota = new PermissiveMutationQuota(
    new TokenBucket(10, { windows: 11, windowMs: 1000 }, START_MS),
  );
  assert(quota.accepts(150, START_MS));
  assertEquals(quota.throttleMs(START_MS), 4000);
  assert(quota.accepts(10, START_MS));
  assertEquals(quota.throttleMs(START_MS), 5000);
});
