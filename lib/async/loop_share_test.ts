import { assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { LoopShare, STEP_MS_MAX } from "./loop_share.ts";

/** A job of so much that a step of it takes some time, and turns in between that do. */
class Job {
  readonly clock = new ManualClock();
  private readonly share = new LoopShare(this.clock);
  left = Infinity;

  /** Runs turns that take so long besides, until the next step. Returns how many that were. */
  turnsUntilStep(turnMs: number): number {
    for (let turns = 1;; turns++) {
      this.clock.advance(turnMs);
      if (this.share.mayStep()) return turns;
    }
  }

  step(stepMs: number): void {
    this.share.beginStep();
    this.clock.advance(stepMs);
    this.share.endStep(() => this.left);
  }

  isOverAfter(ms: number): boolean {
    this.share.beginStep();
    this.clock.advance(ms);
    return this.share.isStepOver;
  }
}

Deno.test("loop share: a step is over in time", () => {
  const job = new Job();
  assertEquals(job.isOverAfter(STEP_MS_MAX - 0.5), false);
  assertEquals(job.isOverAfter(STEP_MS_MAX), true);
});

Deno.test("loop share: in a busy loop everything else has as long as the last step took", () => {
  const job = new Job();
  job.step(2);
  assertEquals(job.turnsUntilStep(0.5), 4);
  job.step(1);
  assertEquals(job.turnsUntilStep(0.5), 2);
  job.step(2);
  assertEquals(job.turnsUntilStep(30), 1);
});

Deno.test("loop share: a job that does not get on has more, and less again once it does", () => {
  const job = new Job();
  const turns = () => {
    job.step(2);
    return job.turnsUntilStep(0.25);
  };
  assertEquals(turns(), 8);
  job.left = 1000;
  const later = () => {
    job.clock.advance(250);
    return turns();
  };
  assertEquals(later(), 8, "it is only known from now on how much is left");
  assertEquals([later(), later(), later()], [4, 2, 1]);
  assertEquals([later(), later(), later()], [1, 1, 1]);
  const got: number[] = [];
  for (let i = 0; i < 4; i++) {
    job.left *= 0.9;
    got.push(later());
  }
  assertEquals(got, [1, 2, 4, 8]);
});
