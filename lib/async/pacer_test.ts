import { assert, assertEquals, assertRejects, assertThrows } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { fc } from "../testing/fast_check.ts";
import {
  mapInSteps,
  Pacer,
  runToCompletion,
  sortInSteps,
  STEP_MS_MAX,
  type Steps,
} from "./pacer.ts";

/** A fake event loop. Work advances its clock, and the test runs its iterations. */
class Loop {
  readonly clock = new ManualClock();
  private readonly pending: (() => void)[] = [];
  readonly pacer = new Pacer(this.clock, (run) => this.pending.push(run));

  /** Runs one iteration. Returns its duration in milliseconds, or null if nothing was pending. */
  iterate(): number | null {
    const run = this.pending.shift();
    const startMs = this.clock.monotonic();
    run?.();
    return run === undefined ? null : this.clock.monotonic() - startMs;
  }

  /** Work in which each item takes one millisecond. */
  *work(items: number, done: string[] = [], name = ""): Steps<number> {
    for (let i = 0; i < items; i++) {
      this.clock.advance(1);
      done.push(name);
      yield;
    }
    return items;
  }
}

Deno.test("Pacer: work that fits in one step completes synchronously", () => {
  const loop = new Loop();
  assertEquals(loop.pacer.run(loop.work(3)), 3);
  assertEquals(loop.iterate(), null);
});

Deno.test("Pacer: long work is spread over iterations of about one step each", async () => {
  const loop = new Loop();
  const result = loop.pacer.run(loop.work(100));
  assert(result instanceof Promise);
  const durations: number[] = [];
  for (let ms = loop.iterate(); ms !== null; ms = loop.iterate()) durations.push(ms);
  assertEquals(await result, 100);
  assert(durations.length > 10, `${durations}`);
  assert(durations.every((ms) => ms <= 2 * STEP_MS_MAX), `${durations}`);
});

Deno.test("Pacer: concurrent tasks alternate and share one time slice", async () => {
  const loop = new Loop();
  const done: string[] = [];
  const tasks = ["a", "b", "c"].map((name) => loop.pacer.run(loop.work(50, done, name)));
  const durations: number[] = [];
  for (let ms = loop.iterate(); ms !== null; ms = loop.iterate()) durations.push(ms);
  assertEquals(await Promise.all(tasks), [50, 50, 50]);
  assert(durations.every((ms) => ms <= 2 * STEP_MS_MAX), `${durations}`);
  assert(
    done.indexOf("c") < done.lastIndexOf("a") && done.lastIndexOf("a") > 100,
    "the tasks did not interleave",
  );
});

Deno.test("Pacer: runLater() defers the first step too", async () => {
  const loop = new Loop();
  const startMs = loop.clock.monotonic();
  const results = Array.from({ length: 50 }, () => loop.pacer.runLater(loop.work(10)));
  assertEquals(loop.clock.monotonic(), startMs);
  const durations: number[] = [];
  for (let ms = loop.iterate(); ms !== null; ms = loop.iterate()) durations.push(ms);
  assertEquals(await Promise.all(results), results.map(() => 10));
  assert(durations.every((ms) => ms <= 2 * STEP_MS_MAX), `${durations}`);
});

Deno.test("Pacer: a failing task throws or rejects without blocking other tasks", async () => {
  const loop = new Loop();
  function* failing(after: number): Steps<void> {
    yield* loop.work(after);
    throw new TypeError("no");
  }
  assertThrows(() => loop.pacer.run(failing(1)), TypeError);
  const late = loop.pacer.run(failing(30)) as Promise<void>;
  const other = loop.pacer.run(loop.work(30));
  const rejected = assertRejects(() => late, TypeError);
  while (loop.iterate() !== null);
  await rejected;
  assertEquals(await other, 30);
});

Deno.test("Pacer: every step after the first goes through the measure callback", async () => {
  const loop = new Loop();
  let measuredMs = 0;
  const result = loop.pacer.run(loop.work(100), (step) => {
    const startMs = loop.clock.monotonic();
    step();
    measuredMs += loop.clock.monotonic() - startMs;
  });
  const firstMs = loop.clock.monotonic() - new ManualClock().monotonic();
  while (loop.iterate() !== null);
  assertEquals([await result, firstMs + measuredMs], [100, 100]);
});

Deno.test("sortInSteps() produces the same order as sort()", () => {
  fc.assert(
    fc.property(fc.array(fc.string(), { maxLength: 200 }), fc.nat(9000), (prefixes, count) => {
      const strings = Array.from(
        { length: prefixes.length && count },
        (_, i) => prefixes[i % prefixes.length] + i,
      );
      assertEquals(runToCompletion(sortInSteps(strings)), strings.toSorted());
    }),
    { numRuns: 20 },
  );
});

Deno.test("mapInSteps() yields after each item", () => {
  const steps = mapInSteps([1, 2, 3], (item) => item * 2);
  let yields = 0;
  for (;;) {
    const next = steps.next();
    if (next.done === true) {
      assertEquals([next.value, yields], [[2, 4, 6], 3]);
      return;
    }
    yields++;
  }
});

Deno.test("Pacer: a step overruns by few items if slow items follow fast ones", () => {
  const loop = new Loop();
  const done: string[] = [];
  function* fastThenSlow(): Steps<void> {
    for (let i = 0; i < 65; i++) yield;
    yield* loop.work(100, done);
  }
  void loop.pacer.run(fastThenSlow());
  assert(done.length < STEP_MS_MAX + 8, `${done.length} slow items in one step`);
});

Deno.test("Pacer: shared work that starts in one iteration has one time limit", async () => {
  const loop = new Loop();
  const startMs = loop.clock.monotonic();
  const results = Array.from({ length: 100 }, () => loop.pacer.runShared(loop.work(2)));
  assert(loop.clock.monotonic() - startMs <= 2 * STEP_MS_MAX);
  for (let ms = loop.iterate(); ms !== null; ms = loop.iterate()) assert(ms <= 2 * STEP_MS_MAX);
  assertEquals(await Promise.all(results), Array(100).fill(2));
  assertEquals(loop.pacer.runShared(loop.work(2)), 2);
});
