/**
 * Produces records for a group with kcat's idempotent producer. The rate is limited so that records
 * keep arriving for the whole scenario, however long it takes. Record n has the value n.
 */
import { every, systemClock, type Timer } from "../../../lib/async/clock.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";

const RECORDS_PER_SECOND = 1000;

/** Interval between writes to kcat. */
const PERIOD_MS = 50;

/** Records per write in `finish`. */
const CHUNK_RECORDS = 10_000;

/** The producer's `message.timeout.ms`. */
const DELIVERY_TIMEOUT_MS = 120_000;

export class Feed implements AsyncDisposable {
  private readonly timer: Timer;
  private isPaused = false;
  private fraction = 0;
  private produced = 0;
  private pendingWrite: Promise<void> = Promise.resolve();

  private constructor(private readonly kcat: RunningProgram) {
    let last = systemClock.monotonic();
    this.timer = every(systemClock, PERIOD_MS, () => {
      const now = systemClock.monotonic();
      this.fraction += (now - last) / 1000 * RECORDS_PER_SECOND;
      last = now;
      if (this.isPaused) return;
      const count = Math.floor(this.fraction);
      this.fraction -= count;
      this.enqueue(count);
    });
  }

  static start(bootstrap: string, topic: string): Feed {
    const settings = [
      "enable.idempotence=true",
      "acks=all",
      "linger.ms=5",
      "reconnect.backoff.max.ms=500",
      `message.timeout.ms=${DELIVERY_TIMEOUT_MS}`,
    ];
    const args = ["-P", "-E", "-b", bootstrap, "-t", topic, "-K", "\t"];
    const command = ["kcat", ...args, ...settings.flatMap((each) => ["-X", each])];
    return new Feed(new RunningProgram("kcat", command, { stdin: "piped" }));
  }

  /** Queues the next records behind any pending writes. */
  private enqueue(count: number): void {
    let lines = "";
    const end = this.produced + count;
    for (; this.produced < end; this.produced++) lines += `${this.produced}\t${this.produced}\n`;
    this.pendingWrite = this.pendingWrite.then(() => this.kcat.write(lines));
  }

  /** Pauses or resumes producing. */
  pause(isPaused: boolean): void {
    this.isPaused = isPaused;
    this.fraction = 0;
  }

  /** Produces up to at least `recordsMin`. Returns the total once the broker has acknowledged it. */
  async finish(recordsMin: number): Promise<number> {
    this.timer.cancel();
    while (this.produced < recordsMin) {
      this.enqueue(CHUNK_RECORDS);
      await this.pendingWrite;
    }
    await this.pendingWrite;
    if (this.kcat.hasExited) throw this.kcat.error("exited before the end of its input");
    const { success } = await this.kcat.closeInput(2 * DELIVERY_TIMEOUT_MS);
    if (!success) throw this.kcat.error("failed to deliver the records");
    return this.produced;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.timer.cancel();
    await this.kcat.kill();
  }
}
