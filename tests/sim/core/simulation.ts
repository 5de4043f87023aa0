/** The state that all parts of one history share: virtual time, randomness, and the event log. */
import { inNextIteration } from "../../../lib/async/clock.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { integerVariable } from "../../../lib/testing/runs.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";

/** The number of occurrences of each event, summed over histories. */
export type EventCounts = Map<string, number>;

/** The event log retains this many of the most recent events. */
const EVENTS_MAX = integerVariable("SIMULATION_EVENTS", 400);

/** Virtual time advances by this much in each event loop iteration. */
const TICK_MS = 1;

/** The virtual time after which a history counts as stuck, unless it sets another limit. */
const HISTORY_MS_MAX = 100_000;

/** The system violated an invariant, or contradicted a response that a client received. */
export class InvariantViolationError extends Error {
  override name = "InvariantViolationError";
}

export class Simulation {
  readonly clock: ManualClock;
  private readonly startMs: number;
  private readonly random: SeededRandom;
  private readonly events: string[] = [];
  /** The first failure, which ends the simulation. */
  failure: Error | null = null;

  constructor(
    readonly seed: number,
    private readonly counts: EventCounts,
    startMs?: number,
  ) {
    this.clock = new ManualClock(startMs);
    this.startMs = this.clock.now();
    // Without scrambling, consecutive seeds would start with similar numbers.
    this.random = new SeededRandom(Math.imul(seed, 0x9e3779b1));
  }

  /** The virtual time since the start of the history. */
  get nowMs(): number {
    return this.clock.now() - this.startMs;
  }

  /** Returns a random integer from `min` to `max`, inclusive. */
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

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.schedule(ms, resolve));
  }

  count(event: string, occurrences = 1): void {
    this.counts.set(event, (this.counts.get(event) ?? 0) + occurrences);
  }

  /** Appends to the event log, which is printed if the simulation fails. */
  log(event: string): void {
    if (this.events.length === EVENTS_MAX) this.events.shift();
    this.events.push(`${this.nowMs} ${event}`);
  }

  get eventLog(): string {
    return this.events.join("\n");
  }

  /** Reports a violation. The simulation ends at the next tick. */
  fail(message: string): void {
    this.failure ??= new InvariantViolationError(message);
  }

  /** Fails the simulation if `work` rejects, even if nothing awaits it. Returns `work`. */
  watch<T>(work: Promise<T>): Promise<T> {
    work.catch((error) => this.failure ??= error);
    return work;
  }
}

/** Advances virtual time until `work` resolves. Throws the first failure. */
export async function runUntilDone(
  sim: Simulation,
  work: Promise<void>,
  timeoutMs = HISTORY_MS_MAX,
): Promise<void> {
  let isDone = false;
  sim.watch(work.then(() => {
    isDone = true;
  }));
  for (let elapsedMs = 0; !isDone; elapsedMs += TICK_MS) {
    if (elapsedMs >= timeoutMs) sim.fail(`the history did not finish within ${timeoutMs} ms`);
    if (sim.failure !== null) throw sim.failure;
    await new Promise<void>(inNextIteration);
    sim.clock.advance(TICK_MS);
  }
}

/**
 * Runs a workload to completion and returns the event log. The message of any error starts with
 * `replay`, the environment variables that reproduce the history, and ends with the event log.
 */
export async function runHistory(
  sim: Simulation,
  replay: string,
  workload: Promise<void>,
  timeoutMs?: number,
): Promise<string> {
  try {
    await runUntilDone(sim, workload, timeoutMs);
    if (sim.failure !== null) throw sim.failure;
    return sim.eventLog;
  } catch (error) {
    if (!(error instanceof InvariantViolationError)) {
      throw new Error(`${replay}: ${error}\n${sim.eventLog}`, { cause: error });
    }
    error.message = `${replay}: ${error.message}\n${sim.eventLog}`;
    throw error;
  }
}
