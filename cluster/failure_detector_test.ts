import { assertEquals } from "../lib/testing/assert.ts";
import { inNextIteration } from "../lib/async/clock.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { FailureDetector } from "./failure_detector.ts";

const SESSION_MS = 9_000;

/** Simulates nodes that respond to probes after `responseMs` unless they hang. */
class Fixture {
  readonly clock = new ManualClock();
  readonly failed: number[] = [];
  readonly hanging = new Set<number>();
  responseMs = 0;
  epoch = 1;
  readonly detector = new FailureDetector({
    sessionMs: () => SESSION_MS,
    clock: this.clock,
    epochOf: () => this.epoch,
    probe: (id) => this.respond(id),
    onUnresponsive: (id) => this.failed.push(id),
  });

  private respond(id: number): Promise<void> {
    return new Promise((resolve) =>
      void this.clock.schedule(this.responseMs, () => !this.hanging.has(id) && resolve())
    );
  }

  /**
   * Advances time while the `senders` send a message every `everyMs`. Returns the nodes
   * reported as failed.
   */
  async advance(ms: number, { senders = [] as number[], everyMs = 500 } = {}): Promise<number[]> {
    for (let passed = 0; passed < ms; passed += 50) {
      if (passed % everyMs === 0) { for (const id of senders) this.detector.onMessage(id); }
      this.clock.advance(50);
      await new Promise<void>(inNextIteration);
    }
    return this.failed.splice(0);
  }
}

Deno.test("FailureDetector: reports an unresponsive node once, and again only after it has recovered", async () => {
  const fixture = new Fixture();
  assertEquals(await fixture.advance(20_000, { senders: [2, 3] }), []);
  fixture.hanging.add(2);
  assertEquals(await fixture.advance(500, { senders: [3] }), []);
  assertEquals(await fixture.advance(1_500, { senders: [3] }), [2]);
  assertEquals(await fixture.advance(4_000, { senders: [3] }), []);
  await fixture.advance(4_000, { senders: [2, 3] });
  assertEquals(
    await fixture.advance(2_500, { senders: [3] }),
    [2],
    "a hang does not increase the timeout",
  );
});

Deno.test("FailureDetector: an idle node that responds to probes is not reported", async () => {
  const fixture = new Fixture();
  await fixture.advance(1_000, { senders: [2] });
  assertEquals(await fixture.advance(20_000), []);
});

Deno.test("FailureDetector: a consistently slow node gets a longer timeout", async () => {
  const fixture = new Fixture();
  fixture.responseMs = Infinity;
  assertEquals(await fixture.advance(60_000, { senders: [2], everyMs: 1_200 }), []);
  fixture.hanging.add(2);
  assertEquals(await fixture.advance(800), []);
  assertEquals(await fixture.advance(2_000), [2]);
});

Deno.test("FailureDetector: the adaptive timeout stays capped after a link has flapped", async () => {
  const fixture = new Fixture();
  fixture.responseMs = Infinity;
  for (let i = 0; i < 20; i++) {
    fixture.hanging.add(2);
    await fixture.advance(1_400);
    fixture.hanging.delete(2);
    await fixture.advance(500, { senders: [2] });
  }
  fixture.hanging.add(2);
  assertEquals(await fixture.advance(2_500), [2]);
});

Deno.test("FailureDetector: a local pause does not count against other nodes", async () => {
  const fixture = new Fixture();
  await fixture.advance(1_000, { senders: [2] });
  fixture.hanging.add(2);
  fixture.clock.jump(5_000);
  assertEquals(await fixture.advance(500), []);
  assertEquals(await fixture.advance(1_500), [2]);
});

Deno.test("FailureDetector: a node is unresponsive until its next message or response", async () => {
  const fixture = new Fixture();
  const { detector } = fixture;
  await fixture.advance(1_000, { senders: [2, 3] });
  fixture.hanging.add(2);
  await fixture.advance(2_000, { senders: [3] });
  assertEquals(detector.unresponsiveIds, [2]);
  detector.onMessage(2);
  assertEquals(detector.unresponsiveIds, []);
});

Deno.test("FailureDetector: a refused connection proves nothing about a process that has outlived one", () => {
  const fixture = new Fixture();
  const { detector } = fixture;
  assertEquals([detector.onRefused(2), detector.onRefused(2)], [true, true]);
  detector.onMessage(2);
  assertEquals([detector.onRefused(2), detector.onRefused(3)], [false, true]);
  fixture.epoch++;
  assertEquals(detector.onRefused(2), true);
});

Deno.test("FailureDetector: forgets after five minutes that a process has outlived a refused connection", () => {
  const { detector, clock } = new Fixture();
  detector.onRefused(2);
  detector.onMessage(2);
  clock.jump(300_001);
  assertEquals(detector.onRefused(2), true);
});
