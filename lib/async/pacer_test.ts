import { assert, assertEquals, assertRejects, assertThrows } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { fc } from "../testing/fast_check.ts";
import { atOnce, mapInSteps, Pacer, sortInSteps, STEP_MS_MAX, type Steps } from "./pacer.ts";

/** A pacer whose time passes with the work, and whose turns the test ends. */
class Loop {
  readonly clock = new ManualClock();
  private readonly later: (() => void)[] = [];
  readonly pacer = new Pacer(this.clock, (run) => this.later.push(run));

  /** Lets a turn pass. Returns how long it took, in milliseconds; null where nothing was to do. */
  turn(): number | null {
    const run = this.later.shift();
    const beganMs = this.clock.monotonic();
    run?.();
    return run === undefined ? null : this.clock.monotonic() - beganMs;
  }

  /** Work of so many items, each of which takes a millisecond. */
  *work(items: number, done: string[] = [], name = ""): Steps<number> {
    for (let i = 0; i < items; i++) {
      this.clock.advance(1);
      done.push(name);
      yield;
    }
    return items;
  }
}

Deno.test("pacer: what is done within a step never leaves its turn", () => {
  const loop = new Loop();
  assertEquals(loop.pacer.run(loop.work(3)), 3);
  assertEquals(loop.turn(), null);
});

Deno.test("pacer: what takes long is done in later turns, none of which is much longer than a step", async () => {
  const loop = new Loop();
  const result = loop.pacer.run(loop.work(100));
  assert(result instanceof Promise);
  const turns: number[] = [];
  for (let ms = loop.turn(); ms !== null; ms = loop.turn()) turns.push(ms);
  assertEquals(await result, 100);
  assert(turns.length > 10, `${turns}`);
  assert(turns.every((ms) => ms <= 2 * STEP_MS_MAX), `${turns}`);
});

Deno.test("pacer: several works take turns, and share the time of one", async () => {
  const loop = new Loop();
  const done: string[] = [];
  const works = ["a", "b", "c"].map((name) => loop.pacer.run(loop.work(50, done, name)));
  const turns: number[] = [];
  for (let ms = loop.turn(); ms !== null; ms = loop.turn()) turns.push(ms);
  assertEquals(await Promise.all(works), [50, 50, 50]);
  assert(turns.every((ms) => ms <= 2 * STEP_MS_MAX), `${turns}`);
  assert(done.indexOf("c") < done.lastIndexOf("a") && done.lastIndexOf("a") > 100, "one by one");
});

Deno.test("pacer: work that is done later shares the turns from its first step on", async () => {
  const loop = new Loop();
  const beganMs = loop.clock.monotonic();
  const results = Array.from({ length: 50 }, () => loop.pacer.runLater(loop.work(10)));
  assertEquals(loop.clock.monotonic(), beganMs);
  const turns: number[] = [];
  for (let ms = loop.turn(); ms !== null; ms = loop.turn()) turns.push(ms);
  assertEquals(await Promise.all(results), results.map(() => 10));
  assert(turns.every((ms) => ms <= 2 * STEP_MS_MAX), `${turns}`);
});

Deno.test("pacer: work that fails says so, at once or later, and holds up nobody", async () => {
  const loop = new Loop();
  function* failing(after: number): Steps<void> {
    yield* loop.work(after);
    throw new TypeError("no");
  }
  assertThrows(() => loop.pacer.run(failing(1)), TypeError);
  const late = loop.pacer.run(failing(30)) as Promise<void>;
  const other = loop.pacer.run(loop.work(30));
  const rejected = assertRejects(() => late, TypeError);
  while (loop.turn() !== null);
  await rejected;
  assertEquals(await other, 30);
});

Deno.test("pacer: the steps after the first are given to whoever measures them", async () => {
  const loop = new Loop();
  let measuredMs = 0;
  const result = loop.pacer.run(loop.work(100), (step) => {
    const beganMs = loop.clock.monotonic();
    step();
    measuredMs += loop.clock.monotonic() - beganMs;
  });
  const firstMs = loop.clock.monotonic() - new ManualClock().monotonic();
  while (loop.turn() !== null);
  assertEquals([await result, firstMs + measuredMs], [100, 100]);
});

Deno.test("steps: texts come in the order that sort gives them", () => {
  fc.assert(
    fc.property(fc.array(fc.string(), { maxLength: 200 }), fc.nat(9000), (few, count) => {
      const texts = Array.from({ length: few.length && count }, (_, i) => few[i % few.length] + i);
      assertEquals(atOnce(sortInSteps(texts)), texts.toSorted());
    }),
    { numRuns: 20 },
  );
});

Deno.test("steps: each item is mapped, with a pause after it", () => {
  const steps = mapInSteps([1, 2, 3], (item) => item * 2);
  let pauses = 0;
  for (;;) {
    const next = steps.next();
    if (next.done === true) {
      assertEquals([next.value, pauses], [[2, 4, 6], 3]);
      return;
    }
    pauses++;
  }
});

Deno.test("pacer: a step overruns by few items if slow items follow fast ones", () => {
  const loop = new Loop();
  const done: string[] = [];
  function* fastThenSlow(): Steps<void> {
    for (let i = 0; i < 65; i++) yield;
    yield* loop.work(100, done);
  }
  void loop.pacer.run(fastThenSlow());
  assert(done.length < STEP_MS_MAX + 8, `${done.length} slow items in one step`);
});
