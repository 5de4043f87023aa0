import { assertEquals } from "../lib/testing/assert.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { LASTING_MS, PeerHealth } from "./peer_health.ts";

function testHealth() {
  const clock = new ManualClock();
  const peer = new PeerHealth(2, { failureOf: () => null }, clock);
  const listener = peer.listener("brokers", { host: "node2", port: 9092 });
  const kindsAfter = (delays: readonly number[]) => {
    for (const delayMs of delays) {
      clock.advance(1_000);
      peer.onDelay(delayMs);
    }
    return peer.problems().map(({ kind }) => kind);
  };
  return { clock, peer, listener, kindsAfter };
}

Deno.test("PeerHealth: failing connects are reported although old connections respond", () => {
  const { clock, peer, listener } = testHealth();
  listener.onConnectFailed(new Error("expired"));
  assertEquals(peer.problems(), []);
  clock.advance(LASTING_MS);
  listener.onResponse(1);
  assertEquals(peer.problems(), [
    {
      peer: 2,
      kind: "unreachable",
      address: "node2:9092",
      error: "expired",
      durationMs: LASTING_MS,
    },
  ]);
  listener.onConnected();
  listener.onResponse(1);
  assertEquals(peer.problems(), []);
});

Deno.test("PeerHealth: a follower is slow after repeated delays, but not after one pause", () => {
  const { listener, kindsAfter } = testHealth();
  listener.onResponse(1);
  assertEquals(kindsAfter([900, 1_900, 2_900, 3_900, 4_900, ...Array(8).fill(0)]), []);
  assertEquals(kindsAfter(Array(5).fill([0, 0, 700]).flat()), ["slow"]);
  assertEquals(kindsAfter(Array(10).fill(0)), []);
});

Deno.test("PeerHealth: a follower on another continent is not slow", () => {
  const { listener, kindsAfter } = testHealth();
  listener.onResponse(300);
  assertEquals(kindsAfter(Array(30).fill(900)), []);
});
