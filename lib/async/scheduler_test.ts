import { assert, assertEquals, assertThrows } from "../testing/assert.ts";
import { fc } from "../testing/fast_check.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { scaled } from "../testing/runs.ts";
import { type Clock, inNextIteration } from "./clock.ts";
import {
  ASYNC_MS_MAX,
  INLINE_MS_MAX,
  type Priority,
  Scheduler,
  schedulerOf,
  SLICE_MS,
  UNPOLLED_MS_MAX,
  YIELDS_MAX,
} from "./scheduler.ts";
import { runToCompletion, type Steps } from "./steps.ts";

const PRIORITIES = Object.keys(SLICE_MS) as Priority[];
const ITEM_MS = 0.125;
const OVERRUN_MS = YIELDS_MAX * ITEM_MS;

const settle = () => new Promise<void>(inNextIteration);

/** A fake event loop. Work advances its clock, and the test runs its iterations. */
class Loop {
  readonly clock = new ManualClock(0);
  readonly polls: (() => void)[] = [];
  readonly scheduler = new Scheduler(this.clock, (run) => this.polls.push(run));
  /** The ID of each item of work, per iteration. */
  readonly iterations: number[][] = [[]];

  *work(items: number, id = 0, fails = false): Steps<number> {
    for (let i = 0; i < items; i++) {
      this.clock.jump(ITEM_MS);
      this.iterations.at(-1)!.push(id);
      yield;
    }
    if (fails) throw new RangeError("failed");
    return items;
  }

  async iterate(): Promise<void> {
    await settle();
    this.iterations.push([]);
    for (const run of this.polls.splice(0)) run();
    await settle();
  }

  async finish(): Promise<void> {
    do await this.iterate(); while (this.polls.length > 0);
  }

  get longestMs(): number {
    return Math.max(...this.iterations.map(({ length }) => length * ITEM_MS));
  }
}

interface Task {
  readonly kind: "runLater" | "post" | "canceled" | "yield" | "admit";
  readonly priority: Priority;
  readonly size: number;
  readonly fails: boolean;
  /** Whether an iteration ends before the task is submitted. */
  readonly isLate: boolean;
}

const TASKS = fc.array(
  fc.record<Task>({
    kind: fc.constantFrom("runLater", "post", "canceled", "yield", "admit"),
    priority: fc.constantFrom(...PRIORITIES),
    size: fc.integer({ min: 1, max: YIELDS_MAX }),
    fails: fc.boolean(),
    isLate: fc.nat(30).map((value) => value === 15),
  }),
  { maxLength: 150, size: "max" },
);

const itemsOf = ({ kind, size }: Task): number =>
  kind === "canceled" ? 0 : kind === "runLater" ? size * size : size;

async function submit(loop: Loop, task: Task, id: number): Promise<unknown> {
  const { scheduler } = loop;
  const { kind, priority } = task;
  if (kind === "canceled") {
    return scheduler.post(priority, () => runToCompletion(loop.work(1, id))).cancel();
  }
  const steps = loop.work(itemsOf(task), id, task.fails);
  if (kind === "runLater") return await scheduler.runLater(steps, priority);
  if (kind === "post") {
    return await new Promise((resolve) =>
      scheduler.post(priority, () => resolve(Promise.try(() => runToCompletion(steps))))
    );
  }
  await (kind === "yield" ? scheduler.yield(priority) : scheduler.admit(priority, loop));
  for (let i = 0; i < task.size; i++) await undefined;
  return runToCompletion(steps);
}

interface History {
  readonly tasks: readonly Task[];
  readonly iterations: readonly number[][];
  /** The iteration in which each task was submitted. */
  readonly submitted: readonly number[];
  readonly outcomes: readonly unknown[];
}

async function historyOf(tasks: readonly Task[]): Promise<History> {
  const loop = new Loop();
  const submitted: number[] = [];
  const outcomes: Promise<unknown>[] = [];
  for (const [id, task] of tasks.entries()) {
    if (task.isLate) await loop.iterate();
    submitted.push(loop.iterations.length - 1);
    outcomes.push(submit(loop, task, id).catch((error) => error.message));
  }
  await loop.finish();
  return { tasks, iterations: loop.iterations, submitted, outcomes: await Promise.all(outcomes) };
}

function testHistories(name: string, check: (history: History) => void | Promise<void>): void {
  Deno.test(`Scheduler: ${name}`, () =>
    fc.assert(fc.asyncProperty(TASKS, async (tasks) => await check(await historyOf(tasks))), {
      numRuns: scaled(40),
    }));
}

testHistories("no priority exceeds its slice, and one with a backlog gets all of it", (history) => {
  const { tasks, iterations, submitted } = history;
  for (const priority of PRIORITIES) {
    const own = iterations.map((ids) => ids.filter((id) => tasks[id].priority === priority));
    for (const [i, ids] of own.entries()) {
      const spentMs = ids.length * ITEM_MS;
      const hasBacklog = own.slice(i + 1).flat().some((id) => submitted[id] < i);
      assert(spentMs < SLICE_MS[priority] + OVERRUN_MS, `${priority} took ${spentMs} ms`);
      assert(!hasBacklog || spentMs >= SLICE_MS[priority], `${priority} got only ${spentMs} ms`);
    }
  }
});

testHistories("priorities run in order, and tasks of one kind start in order", (history) => {
  const { tasks, iterations, submitted } = history;
  const assertSorted = (all: number[]) => assertEquals(all, all.toSorted((a, b) => a - b));
  for (const [i, ids] of iterations.entries()) {
    const waiting = ids.filter((id) => submitted[id] < i);
    assertSorted(waiting.map((id) => PRIORITIES.indexOf(tasks[id].priority)));
    assert(ids.every((id) => submitted[id] < i || tasks[id].kind === "admit"));
  }
  const started = new Set(iterations.flat());
  Map.groupBy(started, (id) => tasks[id].priority + tasks[id].kind).forEach(assertSorted);
});

testHistories("a task runs once unless it is canceled, and only it sees its error", (history) => {
  const items = history.iterations.flat();
  for (const [id, task] of history.tasks.entries()) {
    assertEquals(items.filter((each) => each === id).length, itemsOf(task));
    if (task.kind === "canceled") continue;
    assertEquals(history.outcomes[id], task.fails ? "failed" : itemsOf(task));
  }
});

testHistories("the same calls give the same history", async ({ tasks, iterations }) => {
  assertEquals((await historyOf(tasks)).iterations, iterations);
});

Deno.test("Scheduler: work for one item reads no clock, and short work sets no timer", () => {
  const loop = new Loop();
  assertEquals(new Scheduler({} as Clock, () => assert(false)).run(loop.work(1)), 1);
  assertEquals(loop.scheduler.run(loop.work(10)), 10);
  assertThrows(() => loop.scheduler.run(loop.work(3, 0, true)), RangeError);
  assertEquals(loop.polls, []);
});

Deno.test("Scheduler: first steps share one limit, which does not delay small requests", async () => {
  const loop = new Loop();
  const results = Array.from({ length: 20 }, (_, id) => loop.scheduler.run(loop.work(200, id)));
  assert(loop.longestMs <= INLINE_MS_MAX + results.length * OVERRUN_MS);
  assertEquals(loop.scheduler.run(loop.work(3)), 3);
  await loop.finish();
  assertEquals(await Promise.all(results), Array(20).fill(200));
  assertEquals(new Set(loop.iterations.slice(1, 21).flat()).size, 20, "long tasks take turns");
});

Deno.test("Scheduler: runShared() also limits a burst of small requests", async () => {
  const loop = new Loop();
  const results = Array.from({ length: 500 }, () => loop.scheduler.runShared(loop.work(1)));
  await loop.finish();
  assertEquals(await Promise.all(results), Array(500).fill(1));
  assertEquals(loop.longestMs, SLICE_MS.request);
  assertEquals(loop.scheduler.runShared(loop.work(2)), 2);
});

Deno.test("Scheduler: every step after the first goes through the measure callback", async () => {
  const loop = new Loop();
  let measuredMs = 0;
  const result = loop.scheduler.run(loop.work(800), "request", (step) => {
    const startMs = loop.clock.monotonic();
    step();
    measuredMs += loop.clock.monotonic() - startMs;
  });
  const firstMs = loop.clock.monotonic();
  await loop.finish();
  assertEquals([await result, firstMs + measuredMs], [800, 800 * ITEM_MS]);
});

Deno.test("Scheduler: loops that call yieldIfDue() share their time", async () => {
  const loop = new Loop();
  const loops = Array.from({ length: 5 }, async () => {
    for (const _ of loop.work(200)) await loop.scheduler.yieldIfDue();
  });
  await loop.finish();
  await Promise.all(loops);
  assert(loop.longestMs <= ASYNC_MS_MAX + loops.length * ITEM_MS);
});

Deno.test("Scheduler: owners take turns, and weights limit only their own owner", async () => {
  const loop = new Loop();
  for (const [id, weight] of [0.5, 0].entries()) {
    const owner = {};
    for (let i = 0; i < 5; i++) {
      void loop.scheduler.admit("io", owner, weight).then(() => runToCompletion(loop.work(1, id)));
    }
  }
  await loop.finish();
  assertEquals(loop.iterations, [[0, 0, 1, 1, 1, 1, 1], [0, 0], [0], []]);
});

Deno.test("Scheduler: a posted callback that throws does not stop other work", async () => {
  const loop = new Loop();
  loop.scheduler.post("io", () => runToCompletion(loop.work(1, 0, true)));
  const other = loop.scheduler.runLater(loop.work(1));
  assertThrows(loop.polls.shift()!, RangeError);
  await loop.finish();
  assertEquals(await other, 1);
});

Deno.test("Scheduler: a backlog forces polls, because a timer can fire without one", async () => {
  const loop = new Loop();
  const polledMs = [0];
  const scheduler = new Scheduler(loop.clock, inNextIteration, (run) => {
    polledMs.push(loop.clock.monotonic());
    inNextIteration(run);
  }, true);
  await scheduler.runLater(loop.work(800));
  polledMs.push(loop.clock.monotonic());
  const longestMs = Math.max(...polledMs.slice(1).map((ms, i) => ms - polledMs[i]));
  assert(longestMs <= UNPOLLED_MS_MAX + SLICE_MS.request + OVERRUN_MS, `${polledMs}`);
});

Deno.test("schedulerOf() returns one scheduler per source of timers", () => {
  const system = new ManualClock();
  assert(schedulerOf(Object.assign(new ManualClock(), { system })) === schedulerOf(system));
  assert(schedulerOf(new ManualClock()) !== schedulerOf(system));
});
