import { assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { Deadline } from "./deadline.ts";

/** A clock that counts the timers it is asked for. */
class CountingClock extends ManualClock {
  asked = 0;

  override schedule(delayMs: number, run: () => void) {
    this.asked++;
    return super.schedule(delayMs, run);
  }
}

function setUp() {
  const clock = new CountingClock();
  const begin = clock.monotonic();
  const reached: number[] = [];
  const deadline = new Deadline(clock, () => reached.push(clock.monotonic() - begin));
  return { clock, deadline, reached };
}

Deno.test("deadline: is reached once for each time that it is set", () => {
  const { clock, deadline, reached } = setUp();
  deadline.set(100);
  clock.advance(99);
  assertEquals(reached, []);
  clock.advance(1000);
  assertEquals(reached, [100]);
  deadline.set(50);
  clock.advance(1000);
  assertEquals(reached, [100, 1149]);
});

Deno.test("deadline: what is put off again and again costs a timer now and then", () => {
  const { clock, deadline, reached } = setUp();
  for (let i = 0; i < 1000; i++) {
    deadline.set(500);
    clock.advance(1);
    if (i % 2 === 0) deadline.clear();
  }
  assertEquals([reached, clock.asked], [[], 3]);
  clock.advance(1000);
  assertEquals(reached, [1499]);
});

Deno.test("deadline: may be brought forward", () => {
  const { clock, deadline, reached } = setUp();
  deadline.set(1000);
  deadline.set(10);
  clock.advance(5000);
  assertEquals(reached, [10]);
});

Deno.test("deadline: what is called off is not reached, and may be set again", () => {
  const { clock, deadline, reached } = setUp();
  deadline.set(10);
  deadline.clear();
  clock.advance(100);
  deadline.set(10);
  deadline.end();
  clock.advance(100);
  assertEquals(reached, []);
  deadline.set(10);
  clock.advance(100);
  assertEquals(reached, [210]);
});
