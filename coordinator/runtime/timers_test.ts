import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { CoordinatorTimers } from "./timers.ts";

function setUp() {
  const clock = new ManualClock();
  const ran: string[] = [];
  const timers = new CoordinatorTimers<never>(clock, (key, command) => {
    command();
    ran.push(key);
  });
  const command = () => ({ records: [], response: undefined });
  return { clock, ran, timers, command };
}

Deno.test("timers: a command runs once, at its deadline", () => {
  const { clock, ran, timers, command } = setUp();
  timers.schedule("a", 100, command);
  clock.advance(99);
  assertEquals([ran, timers.has("a")], [[], true]);
  clock.advance(1);
  clock.advance(1000);
  assertEquals([ran, timers.has("a"), timers.size], [["a"], false, 0]);
});

Deno.test("timers: a postponed timer runs its latest command at its latest deadline", () => {
  const { clock, ran, timers, command } = setUp();
  timers.schedule("a", 100, () => {
    throw new Error("it was replaced");
  });
  for (let i = 0; i < 10; i++) {
    clock.advance(50);
    timers.schedule("a", 100, command);
  }
  clock.advance(99);
  assertEquals(ran, []);
  clock.advance(1);
  assertEquals(ran, ["a"]);
});

Deno.test("timers: a timer can be rescheduled to an earlier deadline", () => {
  const { clock, ran, timers, command } = setUp();
  timers.schedule("a", 1000, command);
  timers.schedule("a", 10, command);
  clock.advance(10);
  assertEquals(ran, ["a"]);
  clock.advance(1000);
  assertEquals(ran, ["a"]);
});

Deno.test("timers: scheduleIfAbsent keeps an existing timer", () => {
  const { clock, ran, timers, command } = setUp();
  timers.scheduleIfAbsent("a", 10, command);
  timers.scheduleIfAbsent("a", 5000, command);
  clock.advance(10);
  assertEquals(ran, ["a"]);
});

Deno.test("timers: a canceled timer does not run", () => {
  const { clock, ran, timers, command } = setUp();
  for (const key of ["a", "b", "c"]) timers.schedule(key, 10, command);
  timers.cancel("a");
  timers.cancel("unknown");
  clock.advance(5);
  timers.cancelAll();
  clock.advance(1000);
  assertEquals([ran, timers.size], [[], 0]);
});

Deno.test("timers: a command can reschedule its own timer", () => {
  const { clock, ran, timers } = setUp();
  const command = () => {
    timers.schedule("a", 10, command);
    return { records: [], response: undefined };
  };
  timers.schedule("a", 10, command);
  clock.advance(35);
  assertEquals(ran, ["a", "a", "a"]);
});
