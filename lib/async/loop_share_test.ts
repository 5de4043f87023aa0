import { assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { LoopShare, STEP_MS_MAX } from "./loop_share.ts";

/**
 * A simulated job whose steps, and the event loop iterations between them, advance a manual clock.
 */
class Job {
  readonly clock = new ManualClock();
  private readonly share = new LoopShare(this.clock);
  remaining = Infinity;

  /** Runs iterations of `iterationMs` each until the next step is allowed. Returns their count. */
  iterationsUntilStep(iterationMs: number): number {
    for (let iterations = 1;; iterations++) {
      this.clock.advance(iterationMs);
      if (this.share.mayStep()) return iterations;
    }
  }

  step(stepMs: number): void {
    this.share.startStep();
    this.clock.advance(stepMs);
    this.share.endStep(() => this.remaining);
  }

  isOverAfter(ms: number): boolean {
    this.share.startStep();
    this.clock.advance(ms);
    return this.share.isStepOver;
  }
}

Deno.test("LoopShare: a step ends after STEP_MS_MAX", () => {
  const job = new Job();
  assertEquals(job.isOverAfter(STEP_MS_MAX - 0.5), false);
  assertEquals(job.isOverAfter(STEP_MS_MAX), true);
});

Deno.test("LoopShare: on a busy event loop, other work gets as much time as the last step took", () => {
  const job = new Job();
  job.step(2);
  assertEquals(job.iterationsUntilStep(0.5), 4);
  job.step(1);
  assertEquals(job.iterationsUntilStep(0.5), 2);
  job.step(2);
  assertEquals(job.iterationsUntilStep(30), 1);
});

Deno.test("LoopShare: a stalled job gets a larger share until it makes progress again", () => {
  const job = new Job();
  const iterations = () => {
    job.step(2);
    return job.iterationsUntilStep(0.25);
  };
  assertEquals(iterations(), 8);
  job.remaining = 1000;
  const later = () => {
    job.clock.advance(250);
    return iterations();
  };
  assertEquals(later(), 8, "the first check only records the remaining work");
  assertEquals([later(), later(), later()], [4, 2, 1]);
  assertEquals([later(), later(), later()], [1, 1, 1]);
  const counts: number[] = [];
  for (let i = 0; i < 4; i++) {
    job.remaining *= 0.9;
    counts.push(later());
  }
  assertEquals(counts, [1, 2, 4, 8]);
});
