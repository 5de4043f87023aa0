/**
 * A runtime for state machine tests. It runs commands on a manual clock, replays their records, and
 * retains them so that a test can replay them into a new state.
 */
import { EMPTY_IMAGE, type MetadataImage } from "../../cluster/image/metadata_image.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type CoordinatorResult, NO_PRODUCER_ID, type ShardContext } from "../runtime/shard.ts";
import { CoordinatorTimers } from "../runtime/timers.ts";

export class TestRuntime<T> {
  /** How far the wall clock has been stepped, which does not affect timers. */
  clockStepMs = 0;
  readonly clock = new ManualClock();
  readonly context: ShardContext<T>;
  /** All records, indexed by offset. */
  readonly records: T[] = [];
  image: MetadataImage = EMPTY_IMAGE;
  /** Applies a record to the state under test. */
  replay: (record: T, offset: number, producerId: number) => void = () => {};
  /** If set, the next write is rejected with this error, as if it were too large for a batch. */
  rejectNext: KafkaError | null = null;
  /** If set, records are committed only when `commit` is called. */
  holdCommits = false;
  private held: ((error: KafkaError | null) => void)[] = [];
  /** The number of committed records. */
  private committed = 0;
  /** The end offsets of the uncommitted batches. */
  private ends: number[] = [];

  constructor(seed = 1) {
    this.context = {
      partition: 0,
      leaderEpoch: 0,
      image: () => this.image,
      now: () => this.clock.now() + this.clockStepMs,
      monotonic: () => this.clock.monotonic(),
      random: new SeededRandom(seed),
      logger: silentLog,
      timers: new CoordinatorTimers(this.clock, (_, command) => this.runTimed(command())),
      whenCommitted: (done) => {
        if (this.holdCommits) this.held.push(done);
        else done(null);
      },
      writeInBackground: (parts) => {
        for (const records of parts) this.runTimed({ records, response: undefined });
      },
    };
  }

  /** Applies a command's result and returns its response. Throws if the records are rejected. */
  run<R>({ records, response, onCommitted }: CoordinatorResult<T, R>): R {
    const rejection = this.rejectNext;
    if (rejection !== null && records.length > 0) {
      this.rejectNext = null;
      onCommitted?.(rejection);
      throw rejection;
    }
    for (const record of records) {
      this.records.push(record);
      this.replay(record, this.records.length - 1, NO_PRODUCER_ID);
    }
    const end = this.records.length;
    this.ends.push(end);
    const done = (error: KafkaError | null) => {
      this.committed = Math.max(this.committed, end);
      this.ends = this.ends.filter((each) => each > this.committed);
      onCommitted?.(error);
    };
    if (this.holdCommits) this.held.push(done);
    else done(null);
    return response;
  }

  /** Ignores a rejected write, because a timer has no caller to report it to. */
  private runTimed(result: CoordinatorResult<T>): void {
    const rejection = this.rejectNext;
    try {
      this.run(result);
    } catch (error) {
      if (error !== rejection) throw error;
    }
  }

  /** Whether any records are uncommitted. */
  get isHolding(): boolean {
    return this.committed < this.records.length;
  }

  /** Commits all held records. */
  commit(): void {
    for (const done of this.held.splice(0)) done(null);
  }

  /** Commits all held records, but fails their waiters with REQUEST_TIMED_OUT. */
  commitLate(): void {
    for (const done of this.held.splice(0)) done(new KafkaError("REQUEST_TIMED_OUT"));
  }

  /**
   * Simulates a crash: cancels the timers and drops the waiters. A random prefix of the uncommitted
   * batches survives on the next leader.
   */
  crash(): void {
    this.held = [];
    const lengths = [this.committed, ...this.ends];
    this.records.length = lengths[Math.floor(this.context.random.fraction() * lengths.length)];
    this.committed = this.records.length;
    this.ends = [];
    this.context.timers.cancelAll();
  }
}
