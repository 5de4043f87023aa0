import { assertEquals } from "../../lib/testing/assert.ts";
import { Followers } from "./followers.ts";
import { keyOf } from "./testing/test_replica.ts";

const VOTERS = [1, 2, 3].map(keyOf);
const staticVoter = (id: number) => ({ id, directoryId: "" });

Deno.test("followers: a replica was caught up when the leader last had no more than it has now", () => {
  const followers = new Followers(keyOf(1), 0);
  for (
    const [nowMs, fetchOffset, leaderEnd, ...expected] of [
      [10, null, 0, 0, -1],
      [20, null, 5, 0, -1],
      [30, 4, 6, 4, -1],
      [40, 6, 8, 6, 30],
      [50, 7, 9, 7, 30],
      [60, 9, 9, 9, 60],
      [70, null, 9, 9, 60],
    ] as const
  ) {
    followers.recordFetch(keyOf(2), fetchOffset, leaderEnd, nowMs);
    const { lastFetchMs, endOffset, caughtUpMs } = followers.describe(VOTERS, 9, 99).voters[1];
    assertEquals([lastFetchMs, endOffset, caughtUpMs], [nowMs, ...expected]);
  }
});

Deno.test("followers: a majority is more than half of the voters, which may exclude the leader", () => {
  const followers = new Followers(keyOf(1), 0);
  for (const id of [2, 3, 4, 5]) followers.recordFetch(keyOf(id), id, 10, id);
  for (
    const [ids, expected] of [[[1], 10], [[1, 2], 2], [[1, 2, 3], 3], [[1, 2, 3, 4], 3], [[
      1,
      2,
      3,
      4,
      5,
    ], 4], [[2, 3], 2]] as const
  ) {
    assertEquals(followers.majorityOffset(ids.map(keyOf), 10), expected);
    assertEquals(followers.majorityFetchMs(ids.map(keyOf), 10), expected);
  }
});

Deno.test("followers: a removed leader is an observer, and other observers expire after five minutes", () => {
  const followers = new Followers(keyOf(1), 0);
  for (const id of [2, 7]) followers.recordFetch(keyOf(id), 5, 5, 0);
  const endsAt = (nowMs: number, keys = VOTERS) => {
    const { voters, observers } = followers.describe(keys, 9, nowMs);
    return [voters, observers].map((all) =>
      Object.fromEntries(all.map(({ replica, endOffset }) => [replica.id, endOffset]))
    );
  };
  assertEquals(endsAt(299_999), [{ 1: 9, 2: 5, 3: -1 }, { 7: 5 }]);
  assertEquals(endsAt(300_000, VOTERS.slice(1)), [{ 2: 5, 3: -1 }, { 1: 9 }]);
});

Deno.test("followers: beyond 1,000 replicas, the one with the oldest fetch is evicted", () => {
  const followers = new Followers(keyOf(1), 0);
  const ends = (id: number) =>
    [keyOf(id), staticVoter(id)].map((key) => followers.endOffsetOf(key));
  for (let id = 2; id <= 1001; id++) followers.recordFetch(keyOf(id), 5, 9, 0);
  assertEquals(ends(2), [5, 5]);
  followers.recordFetch(keyOf(2), 6, 9, 0);
  followers.recordFetch({ id: 4, directoryId: "new" }, 7, 9, 0);
  assertEquals([2, 3, 4].map(ends), [[6, 6], [0, 0], [5, 7]]);
  followers.recordFetch(keyOf(2000), 5, 9, 0);
  assertEquals(ends(4), [0, 7]);
});
