import { assertEquals } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { userNamed } from "../../../security/principal.ts";
import { flushMicrotasks } from "../../../broker/testing/test_connection.ts";
import { AuthenticationThrottle } from "./authentication_throttle.ts";
import { PasswordCache } from "./password_cache.ts";

const DELAY_MS = 100;

Deno.test("AuthenticationThrottle: an address gets one guess per delay, and users are served round-robin", async () => {
  const clock = new ManualClock();
  const throttle = new AuthenticationThrottle(clock, () => DELAY_MS);
  const checked: string[] = [];
  const guess = (host: string, user: string) =>
    throttle.checkPassword(host, user, true, () => {
      checked.push(`${host} ${user}`);
      return Promise.reject(new Error("incorrect"));
    }).catch(() => {});
  for (let i = 0; i < 100; i++) guess("a", "admin");
  for (const [host, user] of [["a", "alice"], ["a", "bob"], ["b", "admin"]]) guess(host, user);
  for (const expected of [["a admin", "b admin"], ["a alice"], ["a bob"], ["a admin"]]) {
    await flushMicrotasks();
    assertEquals(checked.splice(0), expected);
    clock.advance(DELAY_MS);
  }
});

Deno.test("PasswordCache: allows a limited number of guesses, and only from the same address", () => {
  const clock = new ManualClock();
  const cache = new PasswordCache(clock, new SeededRandom(1));
  const proven = { principal: userNamed("alice"), expiresMs: null };
  cache.add("a", "alice", "p", proven);
  assertEquals([cache.find("a", "alice", "p"), cache.find("b", "alice", "p")], [proven, null]);
  for (let i = 0; i < 1_000; i++) assertEquals(cache.find("a", "alice", `guess-${i}`), null);
  assertEquals(cache.find("a", "alice", "p"), null);
  clock.advance(100);
  assertEquals(cache.find("a", "alice", "p"), proven);
});
