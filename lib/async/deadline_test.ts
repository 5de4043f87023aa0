import { assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { Deadline } from "./deadline.ts";

/** Counts the timers scheduled on it. */
class CountingClock extends ManualClock {
  timersScheduled = 0;

  override schedule(delayMs: number, run: () => void) {
    this.timersScheduled++;
    return super.schedule(delayMs, run);
  }
}

function setUp() {
  const clock = new CountingClock();
  const startMs = clock.monotonic();
  const expirations: number[] = [];
  const deadline = new Deadline(clock, () => expirations.push(clock.monotonic() - startMs));
  return { clock, deadline, expirations };
}

Deno.test("Deadline: expires once each time it is set", () => {
  const { clock, deadline, expirations } = setUp();
  deadline.set(100);
  clock.advance(99);
  assertEquals(expirations, []);
  clock.advance(1000);
  assertEquals(expirations, [100]);
  deadline.set(50);
  clock.advance(1000);
  assertEquals(expirations, [100, 1149]);
});

Deno.test("Deadline: postponing it repeatedly schedules few timers", () => {
  const { clock, deadline, expirations } = setUp();
  for (let i = 0; i < 1000; i++) {
    deadline.set(500);
    clock.advance(1);
    if (i % 2 === 0) deadline.clear();
  }
  assertEquals([expirations, clock.timersScheduled], [[], 3]);
  clock.advance(1000);
  assertEquals(expirations, [1499]);
});

Deno.test("Deadline: can be moved earlier", () => {
  const { clock, deadline, expirations } = setUp();
  deadline.set(1000);
  deadline.set(10);
  clock.advance(5000);
  assertEquals(expirations, [10]);
});

Deno.test("Deadline: does not expire after clear() or cancel(), and can be set again", () => {
  const { clock, deadline, expirations } = setUp();
  deadline.set(10);
  deadline.clear();
  clock.advance(100);
  deadline.set(10);
  deadline.cancel();
  clock.advance(100);
  assertEquals(expirations, []);
  deadline.set(10);
  clock.advance(100);
  assertEquals(expirations, [210]);
});
