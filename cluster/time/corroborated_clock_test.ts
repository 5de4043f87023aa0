import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { CorroboratedClock, DISTRUST_MS_MAX, STEP_MS_MIN } from "./corroborated_clock.ts";

const START_MS = 1_700_000_000_000;
const DAY_MS = 86_400_000;

function clockWith(errorMs: number, peerErrorsMs: readonly number[] = []) {
  const system = { errorMs, elapsedMs: 0, suspendedMs: 0, queries: 0 };
  const clock = new CorroboratedClock({
    now: () => START_MS + system.elapsedMs + system.errorMs,
    monotonic: () => system.elapsedMs,
    suspendedMs() {
      system.queries++;
      return system.suspendedMs;
    },
    schedule: () => ({ cancel() {} }),
  });
  clock.setPeerOffsets(peerErrorsMs.map((ms) => START_MS + ms));
  const daysOff = (ms: number) => Math.round((ms - START_MS - system.elapsedMs) / DAY_MS) + 0;
  return { system, clock, errorsInDays: () => [daysOff(clock.earliest()), daysOff(clock.now())] };
}

Deno.test("corroborated clock: the true time stays between the bounds if the peers are correct", () => {
  for (const peers of [[0, 0], [0, 0, 0], [0, 0, 0, 9 * DAY_MS], [0, 0, 0, -9 * DAY_MS]]) {
    for (const atStartup of [-8, 0, 8]) {
      for (const days of [-8, 0, 8]) {
        const { system, clock, errorsInDays } = clockWith(atStartup * DAY_MS, peers);
        system.errorMs = days * DAY_MS;
        for (system.elapsedMs of [0, 2 * DISTRUST_MS_MAX]) {
          assertEquals(errorsInDays(), [Math.min(days, 0), Math.max(days, 0)]);
          assertEquals(clock.problem?.aheadMs ?? 0, system.errorMs);
        }
      }
    }
  }
});

Deno.test("corroborated clock: one wrong peer is outvoted, and two brokers expire by the earlier time", () => {
  assertEquals(clockWith(0, [0, DAY_MS]).errorsInDays(), [0, 0]);
  assertEquals(clockWith(0, [0, -DAY_MS]).errorsInDays(), [0, 0]);
  assertEquals(clockWith(0, [DAY_MS]).errorsInDays(), [0, 0]);
  assertEquals(clockWith(DAY_MS, [0]).errorsInDays(), [0, 1]);
});

Deno.test("corroborated clock: a single node accepts each large step after the bound", () => {
  const { system, clock, errorsInDays } = clockWith(0);
  system.errorMs = DAY_MS;
  assertEquals([errorsInDays(), clock.problem?.kind, clock.steady()], [
    [0, 1],
    "stepped",
    START_MS,
  ]);
  system.errorMs = 9 * DAY_MS;
  system.elapsedMs = DISTRUST_MS_MAX;
  assertEquals(errorsInDays(), [1, 9]);
  system.elapsedMs += DISTRUST_MS_MAX;
  assertEquals([errorsInDays(), clock.problem], [[9, 9], null]);
  system.errorMs += STEP_MS_MIN - 1;
  assertEquals(clock.earliest(), clock.system.now());
});

Deno.test("corroborated clock: nothing expires before a peer has responded, up to the bound", () => {
  const { system, clock } = clockWith(0);
  clock.isAwaitingPeers = true;
  assertEquals(clock.earliest(), 0);
  system.elapsedMs = DISTRUST_MS_MAX;
  assert(clock.earliest() > START_MS);
});

Deno.test("corroborated clock: accepts only the part of a step that the machine was suspended for", () => {
  const { system, clock, errorsInDays } = clockWith(0);
  system.errorMs = system.suspendedMs = 3 * DAY_MS;
  assertEquals([errorsInDays(), clock.problem], [[3, 3], null]);
  system.errorMs += 5 * DAY_MS;
  system.suspendedMs += DAY_MS;
  assertEquals([errorsInDays(), clock.problem?.kind], [[4, 8], "stepped"]);
  assertEquals(system.queries, 3, "one query at startup and one per step");
});

Deno.test("corroborated clock: one broker's suspension does not outvote its peers", () => {
  const { system, errorsInDays } = clockWith(0, [0, 0]);
  system.errorMs = system.suspendedMs = 3 * DAY_MS;
  assertEquals(errorsInDays(), [0, 3]);
});
