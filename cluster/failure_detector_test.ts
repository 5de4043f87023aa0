import { assertEquals } from "../lib/testing/assert.ts";
import { inLaterTurn } from "../lib/async/clock.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { Silence } from "./failure_detector.ts";

const SESSION_MS = 9_000;

/** Nodes that are heard every `everyMs`, until they hang, and answer after `answerMs`. */
class Heard {
  readonly clock = new ManualClock();
  readonly lost: number[] = [];
  readonly hanging = new Set<number>();
  answerMs = 0;
  private readonly silence = new Silence({
    sessionMs: () => SESSION_MS,
    clock: this.clock,
    ask: (id) => this.answer(id),
    onSilent: (id) => this.lost.push(id) > 0,
  });

  private answer(id: number): Promise<void> {
    return new Promise((resolve) =>
      void this.clock.schedule(this.answerMs, () => !this.hanging.has(id) && resolve())
    );
  }

  /** Lets time pass in which some speak. Returns who was lost. */
  async pass(ms: number, { speaking = [] as number[], everyMs = 500 } = {}): Promise<number[]> {
    for (let passed = 0; passed < ms; passed += 50) {
      if (passed % everyMs === 0) { for (const id of speaking) this.silence.heard(id); }
      this.clock.advance(50);
      await new Promise<void>(inLaterTurn);
    }
    return this.lost.splice(0);
  }
}

Deno.test("silence: who says nothing and does not answer is lost, once, and may come back", async () => {
  const heard = new Heard();
  assertEquals(await heard.pass(20_000, { speaking: [2, 3] }), []);
  heard.hanging.add(2);
  assertEquals(await heard.pass(500, { speaking: [3] }), []);
  assertEquals(await heard.pass(1_500, { speaking: [3] }), [2]);
  assertEquals(await heard.pass(4_000, { speaking: [3] }), []);
  await heard.pass(4_000, { speaking: [2, 3] });
  assertEquals(await heard.pass(2_500, { speaking: [3] }), [2], "having hung makes nobody slow");
});

Deno.test("silence: who answers lives, however little it says", async () => {
  const heard = new Heard();
  await heard.pass(1_000, { speaking: [2] });
  assertEquals(await heard.pass(20_000), []);
});

Deno.test("silence: who is slow as a rule gets more time", async () => {
  const heard = new Heard();
  heard.answerMs = Infinity;
  assertEquals(await heard.pass(60_000, { speaking: [2], everyMs: 1_200 }), []);
  heard.hanging.add(2);
  assertEquals(await heard.pass(800), []);
  assertEquals(await heard.pass(2_000), [2]);
});

Deno.test("silence: a node whose link has flapped is lost as soon as a very slow one", async () => {
  const heard = new Heard();
  heard.answerMs = Infinity;
  for (let i = 0; i < 20; i++) {
    heard.hanging.add(2);
    await heard.pass(1_400);
    heard.hanging.delete(2);
    await heard.pass(500, { speaking: [2] });
  }
  heard.hanging.add(2);
  assertEquals(await heard.pass(2_500), [2]);
});

Deno.test("silence: time in which this node was held up counts for nobody", async () => {
  const heard = new Heard();
  await heard.pass(1_000, { speaking: [2] });
  heard.hanging.add(2);
  heard.clock.jump(5_000);
  assertEquals(await heard.pass(500), []);
  assertEquals(await heard.pass(1_500), [2]);
});
