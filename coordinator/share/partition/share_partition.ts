/**
 * A loaded share-partition. It drives `RecordStates` with one timer, stores its changes, and passes
 * failed records to the dead-letter sink.
 *
 * Writes are sent one at a time, so they cannot complete out of order, and the acknowledgements that
 * arrive during a write share the next one.
 */
import { backoffMs } from "../../../lib/async/backoff.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import { Deadline } from "../../../lib/async/deadline.ts";
import { invariant, InvariantError } from "../../../lib/invariant.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { DeadLetterRange, DeadLetterSink } from "../dead_letter_sink.ts";
import {
  encodeLogEpoch,
  type SharePartitionKey,
  type ShareStatePersister,
  type StoredState,
} from "../persister.ts";
import type { AcknowledgementBatch } from "./acknowledgements.ts";
import type { AcquireLimits, LogBatches } from "./acquisition.ts";
import { type AcquiredRange, type Conditions, RecordStates } from "./record_states.ts";
import type { LockOwner } from "./runs.ts";
import type { ShareSettings } from "./settings.ts";
import { isStaleStateError, toClientError } from "./state_errors.ts";

/** The backoff after a failed state write or dead-letter write doubles between these bounds. */
const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 10_000;

/** The maximum number of concurrent dead-letter writes. */
const DEAD_LETTER_RANGES_MAX = 64;

/** Further losses within this time are added to a later warning. */
const LOSS_LOG_INTERVAL_MS = 60_000;

const LOSS_WARNINGS = [
  [
    "deleted",
    "records were deleted before a share group had finished them; raise the topic's retention or add consumers",
  ],
  [
    "exhausted",
    "a share group discarded records at its delivery limit; set errors.deadletterqueue.topic.name to keep them",
  ],
] as const;

export interface SharePartitionHost {
  readonly clock: Clock;
  readonly logger: Pick<LogOutput, "warn" | "error">;
  readonly persister: Pick<ShareStatePersister, "write">;
  readonly deadLetters: DeadLetterSink | null;
  readonly settings: ShareSettings;
  /** Returns the log epoch of a state that ends at this offset, or -1. */
  logEpochAt(endOffset: number): number;
  /** Called when the timer fires. The host must call `runDueWork`, which it may delay briefly. */
  onDue(): void;
  /** Called when a write has ended, after which records may be available or the state stale. */
  onWritten(): void;
}

/** The time of the next attempt of an operation that may fail repeatedly. */
class Retry {
  atMs = 0;
  private retries = 0;

  record(isSuccess: boolean, nowMs: number): void {
    if (isSuccess) this.retries = 0;
    this.atMs = isSuccess ? 0 : nowMs + backoffMs(this.retries++, RETRY_MS_MIN, RETRY_MS_MAX);
  }
}

export class SharePartition {
  readonly states: RecordStates;
  readonly stateEpoch: number;
  /** The start offset of the last committed write; -1 until the initial start offset is stored. */
  storedStartOffset: number;
  /** The number of records whose lock has expired. */
  lockTimeouts = 0;
  /** Set by `close`, and when a write shows that the stored state was reset, deleted or fenced. */
  isClosed = false;
  /** When the last committed write started. No later leader had loaded the state at that time. */
  confirmedMs = -Infinity;
  /** How long the last write took, or 0 if it failed. */
  lastWriteMs = 0;
  private readonly timer: Deadline;
  /** The write in flight. Its promise never rejects. */
  private writing: { readonly startMs: number; readonly ended: Promise<void> } | null = null;
  private readonly writeRetry = new Retry();
  /** Settled by the next write. Null if no acknowledgement waits for it. */
  private nextWrite: PromiseWithResolvers<void> | null = null;
  /** Set while dead letters are being written. */
  private deadLetterWrite: AbortController | null = null;
  private readonly deadLetterRetry = new Retry();
  private lossLogDueMs = -Infinity;

  /** @param startOffset The stored start offset, or the result of `share.auto.offset.reset`. */
  constructor(
    readonly key: SharePartitionKey,
    private readonly leaderEpoch: number,
    stored: StoredState,
    startOffset: number,
    private readonly host: SharePartitionHost,
  ) {
    this.states = new RecordStates(startOffset, stored.stateBatches, this.conditions);
    this.states.hasChanges ||= startOffset !== stored.startOffset;
    this.stateEpoch = stored.stateEpoch;
    this.storedStartOffset = stored.startOffset;
    this.timer = new Deadline(host.clock, () => host.onDue());
    this.proceed();
  }

  private get conditions(): Conditions {
    const { clock, settings, deadLetters } = this.host;
    const hasDeadLetters = deadLetters?.isEnabled(this.key.groupId) ?? false;
    return { nowMs: clock.monotonic(), timestamp: clock.now(), settings, hasDeadLetters };
  }

  /**
   * The lowest offset that can be acquired, or null. Nothing is delivered until the start offset is
   * stored, because the next leader would otherwise choose a later one.
   */
  get fetchOffset(): number | null {
    if (this.isClosed || this.storedStartOffset < 0) return null;
    return this.states.fetchOffset(this.host.settings);
  }

  /** Whether there is no lock, no unwritten change and no unwritten dead letter. */
  get isSettled(): boolean {
    const { hasChanges, acquiredCount, archivingCount } = this.states;
    return this.writing === null && !hasChanges && acquiredCount + archivingCount === 0;
  }

  /** `batches` must be the result of a read from `fetchOffset`. */
  acquire(owner: LockOwner, batches: LogBatches, limits: AcquireLimits): AcquiredRange[] {
    const acquired = this.states.acquire(owner, batches, limits, this.conditions);
    this.proceed();
    return acquired;
  }

  /**
   * Returns a promise that resolves when the acknowledgements are committed, or null if there is
   * nothing to store. Throws or rejects with the `KafkaError` for the client.
   */
  acknowledge(owner: LockOwner, batches: readonly AcknowledgementBatch[]): Promise<void> | null {
    if (this.isClosed) throw unloadedError();
    const needsWrite = this.states.acknowledge(owner, batches, this.conditions);
    const written = needsWrite ? (this.nextWrite ??= Promise.withResolvers()).promise : null;
    this.proceed();
    return written;
  }

  release(owner: LockOwner): void {
    if (!this.states.isHeldBy(owner)) return;
    this.states.release(owner, this.conditions);
    this.proceed();
  }

  advanceTo(logStartOffset: number): void {
    if (logStartOffset <= this.states.startOffset) return;
    this.states.advanceTo(logStartOffset);
    this.proceed();
  }

  /**
   * Advances `confirmedMs` with a write, even if nothing has changed. Returns a promise that
   * resolves when the write in flight ends, or null if none has started since `recentMs`. The caller
   * must check `confirmedMs` again, because that write may have failed or have started too early.
   */
  confirm(recentMs: number): Promise<void> | null {
    if (this.writing === null) {
      this.states.hasChanges = true;
      this.proceed();
    }
    return this.writing !== null && this.writing.startMs >= recentMs ? this.writing.ended : null;
  }

  /** Expires locks and backoffs, and retries failed writes. */
  runDueWork(): void {
    this.lockTimeouts += this.states.expire(this.conditions);
    this.proceed();
  }

  /** Forgets all locks and unwritten changes. The write in flight still reports its result. */
  close(): void {
    this.isClosed = true;
    this.logLosses();
    this.timer.cancel();
    this.deadLetterWrite?.abort();
    this.nextWrite?.reject(unloadedError());
    this.nextWrite = null;
  }

  /** Starts the writes that are due, and sets the timer. */
  private proceed(): void {
    if (this.isClosed) return;
    const { states, writeRetry, deadLetterRetry } = this;
    const nowMs = this.host.clock.monotonic();
    if (nowMs >= this.lossLogDueMs) this.logLosses();
    let dueMs = states.deadlineMs;
    if (states.archivingCount > 0 && this.deadLetterWrite === null) {
      if (deadLetterRetry.atMs <= nowMs) this.startDeadLetters();
      else dueMs = Math.min(dueMs, deadLetterRetry.atMs);
    }
    if (states.hasChanges && this.writing === null) {
      if (writeRetry.atMs <= nowMs || this.nextWrite !== null) void this.write();
      else dueMs = Math.min(dueMs, writeRetry.atMs);
    }
    if (dueMs === Infinity || this.isClosed) this.timer.clear();
    else this.timer.set(Math.max(0, dueMs - nowMs));
  }

  private async write(): Promise<void> {
    const { key, host, stateEpoch, leaderEpoch, nextWrite: waiting } = this;
    this.nextWrite = null;
    const startMs = host.clock.monotonic();
    const ended = Promise.withResolvers<void>();
    this.writing = { startMs, ended: ended.promise };
    let failure: KafkaError | null = null;
    try {
      const { startOffset, deliveryCompleteCount, stateBatches } = this.states.beginWrite();
      const update = { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches };
      invariant(startOffset >= this.storedStartOffset, "the start offset never decreases");
      const logEpoch = encodeLogEpoch(host.logEpochAt(this.states.endOffset));
      await host.persister.write(key, { ...update, ...logEpoch });
      this.storedStartOffset = startOffset;
      this.confirmedMs = startMs;
    } catch (error) {
      failure = toClientError(error);
      if (error instanceof InvariantError) {
        host.logger.error("share-partition state is invalid; unloading it", {
          ...key,
          error: error.stack,
        });
        this.close();
      } else if (isStaleStateError(error)) this.close();
      else if (!this.isClosed) this.warn("failed to write share-partition state", error);
    }
    this.writing = null;
    this.lastWriteMs = failure === null ? host.clock.monotonic() - startMs : 0;
    if (!this.isClosed) {
      const { conditions } = this;
      this.states.endWrite(failure === null, conditions);
      this.writeRetry.record(failure === null, conditions.nowMs);
      this.runDueWork();
    }
    // Waiting fetches are served before the member that acknowledged can fetch again.
    host.onWritten();
    ended.resolve();
    if (failure === null) waiting?.resolve();
    else waiting?.reject(failure);
  }

  private startDeadLetters(): void {
    const { deadLetters } = this.host;
    if (deadLetters === null || !deadLetters.isEnabled(this.key.groupId)) {
      return this.states.archive(this.states.deadLetters(Infinity));
    }
    const ranges = this.states.deadLetters(DEAD_LETTER_RANGES_MAX);
    if (ranges.length > 0) void this.writeDeadLetters(deadLetters, ranges);
  }

  private async writeDeadLetters(sink: DeadLetterSink, ranges: DeadLetterRange[]): Promise<void> {
    const { signal } = this.deadLetterWrite = new AbortController();
    const results = await Promise.allSettled(
      ranges.map(async (range) => await sink.write(this.key, range, signal)),
    );
    this.deadLetterWrite = null;
    if (this.isClosed) return;
    const failure = results.find((result) => result.status === "rejected");
    if (failure !== undefined) this.warn("failed to write dead letters", failure.reason);
    this.deadLetterRetry.record(failure === undefined, this.host.clock.monotonic());
    this.states.archive(ranges.filter((_, i) => results[i].status === "fulfilled"));
    this.proceed();
    this.host.onWritten();
  }

  private logLosses(): void {
    const { host, states: { losses }, key: { groupId: group, topicId, partition } } = this;
    if (losses.deleted + losses.exhausted === 0) return;
    this.lossLogDueMs = host.clock.monotonic() + LOSS_LOG_INTERVAL_MS;
    for (const [cause, message] of LOSS_WARNINGS) {
      const records = losses[cause];
      if (records > 0) host.logger.warn(message, { group, topicId, partition, records });
      losses[cause] = 0;
    }
  }

  private warn(message: string, error: unknown): void {
    const { groupId: group, topicId, partition } = this.key;
    this.host.logger.warn(message, { group, topicId, partition, error: String(error) });
  }
}

function unloadedError(): KafkaError {
  return new KafkaError("NOT_LEADER_OR_FOLLOWER", "The share-partition has been unloaded.");
}
