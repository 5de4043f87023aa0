/** Delivers consecutive records of one partition, until it is another partition's turn. */
import { backoffMs } from "../../../lib/async/backoff.ts";
import { sleep, type Timer } from "../../../lib/async/clock.ts";
import { systemRandom } from "../../../lib/random.ts";
import { codec } from "../../codecs/codecs.ts";
import type { Wait } from "../../runtime/progress.ts";
import { messageOf } from "../../runtime/thrown.ts";
import { ClientError, detailsOf, RecordError } from "../errors.ts";
import type { Consumption } from "./consumption.ts";
import { codecError, fatalError } from "./failures.ts";
import type { Partition, Progress } from "./partition.ts";
import { type RecordBuffer, UNKNOWN } from "./record_buffer.ts";
import { type AnyRecord, RecordDecoder } from "./record_decoder.ts";
import { ExpiryError, OriginTag } from "./transaction_link.ts";

const TURN_RECORDS_MAX = 500;
const RETRY_BACKOFF_MS_MIN = 100;
const RETRY_BACKOFF_MS_MAX = 10_000;

/** Beyond this, a rewind passes the oldest skipped records to `onError` again. */
const SKIPPED_RANGES_MAX = 1_000;

const ACTIONS: readonly unknown[] = ["retry", "skip", "pause"];

type FailureCode = "DECODE_FAILED" | "HANDLER_FAILED";

export class Turn {
  /** A seek replaces these two in the partition, so that the end of a running handler cannot undo it. */
  private readonly buffer: RecordBuffer;
  private readonly progress: Progress;
  private readonly sliceEndMs: number;
  private readonly moves: number;
  private readonly unwatch: () => void;
  private readonly timeout?: Timer;
  private count = 0;
  /** The first record that was delivered but not processed. */
  private pending = UNKNOWN;
  private failure:
    | { readonly code: FailureCode | "CORRUPT_MESSAGE"; readonly cause: unknown }
    | null = null;

  constructor(private readonly consumption: Consumption, readonly partition: Partition) {
    this.buffer = partition.buffer;
    this.progress = partition.progress;
    this.moves = partition.moves;
    this.sliceEndMs = consumption.scheduler.sliceEndMs;
    const { monitor, context: { clock }, settings: { handlerTimeoutMs } } = consumption;
    // Every call of the handler starts within the slice, so records need no timestamps or timers.
    const remainingMs = Math.max(0, this.sliceEndMs - clock.monotonic());
    this.unwatch = monitor.watch(() => [this.describe()]);
    if (handlerTimeoutMs === undefined) return;
    this.timeout = clock.schedule(remainingMs + handlerTimeoutMs, () => this.timeOut());
  }

  private describe(): Wait {
    const { partition: { id, name }, pending, failure, sliceEndMs: sinceMs } = this;
    const cause = failure === null
      ? `the call for offset ${pending} has not returned. Set handlerTimeout to limit it`
      : "the handler or onError has not returned";
    return { ...id, code: "HANDLER_STUCK", subject: `The handler of ${name}`, cause, sinceMs };
  }

  /** The call may still have effects, so `onError` can neither retry nor skip its records. */
  private timeOut(): void {
    const { consumption, partition, pending } = this;
    const { context, settings } = consumption;
    if (context.isClosed) return;
    const message = `The handler of ${partition.name} did not finish offset ${pending} within ` +
      `${settings.handlerTimeoutMs} ms, so the consumer closes: fix it, or raise handlerTimeout`;
    // A loop whose body hangs never receives the error.
    context.log.warn(message, "TAKHIN_NO_PROGRESS");
    partition.hasTimedOut = true;
    consumption.fail(
      new ClientError("HANDLER_TIMED_OUT", message, detailsOf("unknown", false, undefined)),
    );
  }

  /** Marks the delivered records as processed. Returns the next one, or null at the end of the turn. */
  next(): AnyRecord | null {
    this.markProcessed();
    const { partition, count, consumption: { scheduler, context } } = this;
    const isOver = this.failure !== null || !partition.isFlowing ||
      partition.buffer !== this.buffer ||
      scheduler.isStopped || count >= TURN_RECORDS_MAX ||
      (count > 0 && context.clock.monotonic() >= this.sliceEndMs);
    if (isOver) return null;
    const record = this.read();
    if (record !== null) this.pending = record.offset;
    return record;
  }

  /** Like `next`. A batch ends before an undecodable record. */
  nextBatch(size: number): AnyRecord[] | null {
    let record = this.next();
    if (record === null) return null;
    const records = [record];
    while (records.length < size && (record = this.read()) !== null) records.push(record);
    return records;
  }

  private markProcessed(): void {
    if (this.pending === UNKNOWN) return;
    this.pending = UNKNOWN;
    this.progress.processed = this.buffer.position;
    this.progress.lastProcessed = this.buffer.lastTaken;
    this.progress.epoch = this.buffer.epoch;
  }

  private read(): AnyRecord | null {
    const { buffer, partition } = this;
    if (!this.peek() || (partition.decoder.mustLoad && !this.load())) return null;
    try {
      const record = partition.decoder.decode(buffer, partition.id.partition);
      new OriginTag(record, this.progress);
      buffer.take();
      this.count++;
      return record;
    } catch (cause) {
      this.failure = { code: "DECODE_FAILED", cause };
      return null;
    }
  }

  private peek(): boolean {
    const { buffer, partition } = this;
    try {
      for (; buffer.peek(); buffer.take()) {
        if (partition.skipped.length === 0 || !partition.isSkipped(buffer.offset)) return true;
        if (this.pending !== UNKNOWN) break;
      }
    } catch (cause) {
      buffer.closeBatch();
      this.failure = { code: "CORRUPT_MESSAGE", cause };
    }
    return false;
  }

  private load(): boolean {
    const { buffer, partition, consumption } = this;
    if (partition.loaded === buffer.offset) return true;
    const loading = partition.decoder.load(buffer);
    if (loading === undefined) return true;
    partition.loaded = buffer.offset;
    const loaded = consumption.waits.request(
      `Loading a schema of ${partition.name}`,
      loading,
      partition.id,
    );
    void consumption.scheduler.hold(
      [partition],
      () => loaded.catch((cause) => consumption.fail(codecError(cause))),
    );
    return false;
  }

  /** Records that the handler failed for the delivered records. */
  fail(cause: unknown): void {
    const { stopSignal } = this.consumption;
    // A shutdown is not the fault of the records, so `onError` must not skip them.
    const isShutdown = stopSignal?.aborted &&
      [cause, (cause as Error | undefined)?.cause].includes(stopSignal.reason);
    this.failure = isShutdown ? null : { code: "HANDLER_FAILED", cause };
  }

  /** Handles the turn's failure, if any, and releases the partition. It never rejects. */
  async end(): Promise<void> {
    const { failure, partition, buffer, consumption, pending } = this;
    const last = buffer.lastTaken;
    this.timeout?.cancel();
    if (pending !== UNKNOWN) buffer.returnTo(pending);
    try {
      // The next owner of a lost partition receives the records again.
      if (failure === null || partition.isLost) return;
      const { code, cause } = failure;
      if (code === "HANDLER_FAILED") return await this.recover(code, cause, last);
      if (partition.buffer !== buffer || consumption.scheduler.isStopped) return;
      if (code === "DECODE_FAILED") {
        return buffer.peek() ? await this.recover(code, cause, buffer.offset) : undefined;
      }
      const message =
        `Failed to read ${partition.name} at offset ${buffer.position}: ${messageOf(cause)}. ` +
        "Repair the partition, or move the group's offset past the batch.";
      throw fatalError(code, message, cause);
    } catch (error) {
      consumption.fail(error);
    } finally {
      this.unwatch();
      consumption.scheduler.release(partition);
    }
  }

  /** Applies `onError` to the records from the buffer's position up to `last`. */
  private async recover(code: FailureCode, cause: unknown, last: number): Promise<void> {
    const { partition, consumption, buffer, progress } = this;
    const { settings: { onError }, context, scheduler, committer } = consumption;
    const { transacted } = progress;
    if (buffer.position < transacted && transacted <= last) buffer.returnTo(transacted);
    const records = this.rawRecords(last);
    const first = records[0].offset;
    const attempt = partition.countFailure(first);
    partition.loaded = UNKNOWN;
    if (partition.moves === this.moves) {
      partition.noteFailure(first, cause, context.clock.monotonic());
    }
    // One expiry can be due to an outage or a process pause. A second one shows that the work does not fit.
    const isTooSlow = cause instanceof ExpiryError && attempt > 1 && partition.hasExpired;
    partition.hasExpired = cause instanceof ExpiryError;
    let action: string | undefined = "retry";
    if (committer.isTransient(cause) && !isTooSlow) context.reportRetry(cause);
    else {
      const error = new RecordError(code, records, attempt, cause);
      if (onError === undefined) throw error;
      action = await consumption.callBack(async () => {
        try {
          return await onError(error);
        } catch (thrown) {
          if (isTooSlow && thrown === cause) throw error;
          if (committer.isTransient(thrown)) return "retry";
          throw thrown;
        }
      });
      if (!ACTIONS.includes(action)) {
        throw new TypeError(`onError must return "retry", "skip" or "pause". ${error.message}`, {
          cause: error,
        });
      }
    }
    if (action === "skip") return this.skip(first, last);
    if (buffer.position < progress.transacted) buffer.returnTo(progress.transacted);
    if (partition.failure !== null) partition.failure.hasPaused = action === "pause";
    if (action === "pause") return consumption.assignment.setPaused(true, [partition.id]);
    const delayMs = backoffMs(
      attempt - 1,
      RETRY_BACKOFF_MS_MIN,
      RETRY_BACKOFF_MS_MAX,
      systemRandom,
    );
    void scheduler.hold([partition], () => sleep(context.clock, delayMs));
  }

  private rawRecords(last: number): RecordError["records"] {
    const { buffer, partition: { id, progress } } = this;
    const decoder = new RecordDecoder(id.topic, codec.bytes, codec.bytes);
    const records = [];
    const { position } = buffer;
    while (buffer.peek()) {
      const record = decoder.decode(buffer, id.partition);
      // After a rewind, a dead-letter transaction may commit these records, unless that would pass uncommitted ones.
      new OriginTag(record, this.isFirstUncommitted() ? progress : this.progress);
      records.push(record);
      if (record.offset >= last) break;
      buffer.take();
    }
    if (buffer.position !== position) buffer.returnTo(position);
    return records;
  }

  private isFirstUncommitted(): boolean {
    const { progress: { committed, lastProcessed }, partition } = this;
    return partition.moves === this.moves &&
      (lastProcessed === UNKNOWN || committed > lastProcessed);
  }

  private skip(first: number, last: number): void {
    const { buffer, partition } = this;
    while (buffer.position <= last && buffer.peek()) buffer.take();
    partition.clearFailure();
    this.pending = first;
    this.markProcessed();
    if (this.consumption.settings.autoCommit || partition.moves !== this.moves) return;
    if (partition.skipped.push({ first, last }) > SKIPPED_RANGES_MAX) partition.skipped.shift();
  }
}
