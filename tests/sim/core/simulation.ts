/** What everything in a simulation shares: time, chance, what was counted, and what happened last. */
import { inLaterTurn } from "../../../lib/async/clock.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";

/** How often each thing happened. */
export type Counts = Map<string, number>;

/** How much of what happened is told of a run that went wrong. */
const EVENTS_KEPT_MAX = 400;

/** Something is not as a client was told, or as it always has to be. */
export class BrokenPromiseError extends Error {
  override name = "BrokenPromiseError";
}

export class World {
  readonly clock: ManualClock;
  private readonly beginMs: number;
  private readonly random: SeededRandom;
  private readonly events: string[] = [];
  failure: Error | null = null;
  /** When the node was last killed, and last stopped in order. */
  killedMs = -1;
  stoppedMs = -1;

  constructor(
    readonly seed: number,
    private readonly counts: Counts,
    beginMs?: number,
  ) {
    this.clock = new ManualClock(beginMs);
    this.beginMs = this.clock.now();
    // Seeds that are close to each other begin with numbers that are.
    this.random = new SeededRandom(Math.imul(seed, 0x9e3779b1));
  }

  get nowMs(): number {
    return this.clock.now() - this.beginMs;
  }

  /** A whole number from `min` up to and including `max`. */
  between(min: number, max: number): number {
    return min + Math.floor(this.random.fraction() * (max - min + 1));
  }

  chance(percent: number): boolean {
    return this.random.fraction() * 100 < percent;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.between(0, choices.length - 1)];
  }

  shuffled<T>(items: readonly T[]): T[] {
    const remaining = [...items];
    return items.map(() => remaining.splice(this.between(0, remaining.length - 1), 1)[0]);
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.schedule(ms, resolve));
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  /** Notes what happened, for whoever has to understand a run. */
  tell(event: string): void {
    if (this.events.length === EVENTS_KEPT_MAX) this.events.shift();
    this.events.push(`${this.nowMs} ${event}`);
  }

  /** What must not be was seen; the run ends with the first such thing. */
  fail(message: string): void {
    this.failure ??= new BrokenPromiseError(message);
  }

  /** Has the run end where work fails that nobody waits for. Returns it. */
  watch(work: Promise<void>): Promise<void> {
    work.catch((error) => this.failure ??= error);
    return work;
  }

  get story(): string {
    return this.events.join("\n");
  }
}

/** Time goes on by this in each turn of the event loop, in milliseconds. */
const TURN_MS = 1;

/** After so many turns a run counts as one that does not come to an end, unless told otherwise. */
const TURNS_MAX = 100_000;

/** Lets time go on until `work` is done. Throws what goes wrong meanwhile. */
export async function drive(
  world: World,
  work: Promise<void>,
  turnsMax = TURNS_MAX,
): Promise<void> {
  let isDone = false;
  world.watch(work.then(() => {
    isDone = true;
  }));
  for (let turn = 0; !isDone; turn++) {
    if (turn === turnsMax) world.fail("the run does not come to an end");
    if (world.failure !== null) throw world.failure;
    await new Promise<void>(inLaterTurn);
    world.clock.advance(TURN_MS);
  }
}
