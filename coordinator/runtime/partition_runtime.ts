/**
 * Runs one shard. It replays the log, runs commands on the state one at a time, appends their
 * records as one batch per event loop iteration, and responds once the records that a response
 * depends on are committed.
 *
 * The state changes before its records are committed. So every response, including reads and
 * errors, waits for all earlier appends, and a failed append discards the state and reloads it.
 */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { InvariantError } from "../../lib/invariant.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import type { ProducerFields } from "../../storage/producer/producer_checks.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";
import type { CoordinatorLog } from "./coordinator_log.ts";
import { loadShard } from "./loader.ts";
import { RecordWriter } from "./record_writer.ts";
import type { RuntimeEnvironment } from "./runtime_environment.ts";
import {
  type CoordinatorResult,
  type CoordinatorShard,
  type ProducerIdAndEpoch,
  type TransactionMarker,
} from "./shard.ts";
import { CoordinatorTimers } from "./timers.ts";
import { DeferredResponses, type OnCommitted } from "./deferred_responses.ts";
import type { StateBudget } from "./state_budget.ts";

/** How long a timer is postponed while the log is not writable, in milliseconds. */
const TIMER_RETRY_MS = 500;

type State = "loading" | "active" | "failed" | "stopped" | "closed";

/**
 * Converts an error to `KafkaError`. Any other error is a bug, which becomes UNKNOWN_SERVER_ERROR.
 */
function asKafkaError(error: unknown): KafkaError {
  return error instanceof KafkaError
    ? error
    : new KafkaError("UNKNOWN_SERVER_ERROR", error instanceof Error ? error.message : undefined);
}

export class PartitionRuntime<T, S extends CoordinatorShard<T>> {
  private state: State = "loading";
  private readonly shard: S;
  private readonly timers: CoordinatorTimers<T>;
  private unwatch: () => void = () => {};
  private readonly writer: RecordWriter<T, S>;
  private readonly waiting: DeferredResponses;

  constructor(
    readonly partition: number,
    private log: CoordinatorLog,
    private readonly environment: RuntimeEnvironment<T, S>,
    /**
     * Called after a failed append or a repair. The runtime is then closed, and must be replaced.
     */
    private readonly onFailed: (runtime: PartitionRuntime<T, S>) => void,
    private readonly budget?: StateBudget<T>,
  ) {
    const { clock, random, logger, image, createShard, commitTimeoutMs } = environment;
    const currentLog = () => this.log;
    this.waiting = new DeferredResponses(clock, commitTimeoutMs);
    this.timers = new CoordinatorTimers(clock, (key, command) => {
      if (!this.log.isWritable) return this.timers.schedule(key, TIMER_RETRY_MS, command);
      this.write(() => command(), { isLimited: false }).catch((error) => {
        // The new leader will run this timer.
        if (error instanceof KafkaError && error.errorName === "NOT_COORDINATOR") return;
        logger.warn("coordinator timer failed", { partition, key, error: String(error) });
      });
    });
    this.shard = createShard({
      partition,
      get leaderEpoch() {
        return currentLog().leaderEpoch;
      },
      image,
      now: () => clock.now(),
      earliest: clock.earliest?.bind(clock),
      monotonic: () => clock.monotonic(),
      random,
      logger,
      timers: this.timers,
      budget,
      whenCommitted: (done) => this.whenCommitted(done),
      writeInBackground: (parts) => void this.writeInBackground(parts),
    });
    this.writer = new RecordWriter({
      get log() {
        return currentLog();
      },
      shard: this.shard,
      requireActive: () => this.requireActive(),
      onFailed: (error) => this.fail(error),
    }, environment);
  }

  get leaderEpoch(): number {
    return this.log.leaderEpoch;
  }

  /**
   * Switches to `log` if the state is still valid for it, and returns whether it is. That holds in
   * the same leader epoch and in the next one, because no other broker can have been the leader in
   * between.
   */
  tryContinueWith(log: CoordinatorLog): boolean {
    if (log.topicId !== this.log.topicId) return false;
    if (log.leaderEpoch === this.leaderEpoch) return true;
    if (this.state !== "active" || log.leaderEpoch !== this.leaderEpoch + 1) return false;
    this.attach(log);
    return true;
  }

  private attach(log: CoordinatorLog): void {
    this.unwatch();
    this.log = log;
    this.unwatch = log.watch(() => {
      this.waiting.completeUpTo(log.committedOffset);
      if (log.isIsolated) this.redirectClients();
    });
  }

  /**
   * Another broker has probably become the leader, and this one cannot learn of it. The state is
   * retained, as after a timeout: the pending records may still be committed if no other leader was
   * elected.
   */
  private redirectClients(): void {
    const error = new KafkaError("NOT_COORDINATOR");
    this.shard.onIsolated?.(error);
    this.waiting.failPending(error);
  }

  /** Whether another broker may be the leader by now, so that this state may be stale. */
  get mayBeStale(): boolean {
    return this.log.mayBeStale;
  }

  get writableShard(): S | null {
    return this.isActive && this.log.isWritable ? this.shard : null;
  }

  get activeShard(): S | null {
    return this.isActive ? this.shard : null;
  }

  get isActive(): boolean {
    return this.state === "active";
  }

  /**
   * Replays the log and starts serving. Never throws: if the log is unreadable, the shard stays
   * unavailable.
   */
  async load(): Promise<void> {
    if (this.state !== "loading") return;
    const { log, shard, environment: { logger, format, clock, scheduler, loadBufferBytes } } = this;
    const startMs = clock.monotonic();
    try {
      const records = await loadShard({
        log,
        shard,
        decode: (reader, at) => format.decodeAt(reader, at),
        bufferBytes: loadBufferBytes(),
        shouldContinue: () => this.state === "loading",
        onUnknown: (error) => {
          logger.warn("skipping unknown coordinator record", {
            partition: this.partition,
            error: error.message,
          });
        },
      }, scheduler);
      if (records === null || this.state !== "loading") return;
      this.writer.nextOffset = log.endOffset;
      this.attach(log);
      this.state = "active";
      if (shard.usage !== undefined) this.budget?.shards.add(shard.usage);
      shard.onLoaded();
      if (records > 0) {
        const elapsedMs = Math.round(clock.monotonic() - startMs);
        logger.debug("coordinator loaded", { partition: this.partition, records, ms: elapsedMs });
      }
    } catch (error) {
      if (this.state !== "loading") return; // Read errors after an unload are expected.
      this.state = "failed";
      if (log.isUnderRepair) return this.reloadAfterRepair(error);
      logger.error("failed to load coordinator; its partition is unavailable", {
        partition: this.partition,
        error: error instanceof Error ? error.stack : String(error),
      });
    }
  }

  private reloadAfterRepair(error: unknown): void {
    this.environment.logger.warn("failed to load coordinator; waiting for its log to be repaired", {
      partition: this.partition,
      error: String(error),
    });
    this.unwatch = this.log.watch(() => {
      if (this.log.isUnderRepair || this.state !== "failed") return;
      this.unload(new KafkaError("NOT_COORDINATOR"));
      this.onFailed(this);
    });
  }

  private admit(records: readonly T[]): void {
    if (this.shard.usage !== undefined) this.budget?.admit(this.shard.usage, records);
  }

  private requireActive(): void {
    if (this.state === "active") return;
    throw new KafkaError(
      this.state === "loading" ? "COORDINATOR_LOAD_IN_PROGRESS" : "NOT_COORDINATOR",
    );
  }

  /**
   * Runs `operation` on the state and passes its result to `onResult`. An error may depend on
   * uncommitted state just like a response, so it also waits for the commit.
   */
  private execute<A, R>(
    operation: (shard: S) => A,
    onResult: (
      outcome: A,
      resolve: (response: R) => void,
      reject: (error: KafkaError) => void,
    ) => void,
  ): Promise<R> {
    return new Promise((resolve, reject) => {
      this.requireActive();
      let outcome: A;
      try {
        outcome = operation(this.shard);
      } catch (rejection) {
        if (rejection instanceof InvariantError) this.reportViolation(rejection);
        return this.whenCommitted((error) => reject(error ?? rejection));
      }
      onResult(outcome, resolve, reject);
    });
  }

  /**
   * Runs a command and resolves once its records are committed. Rejects with the command's error,
   * COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR, MESSAGE_TOO_LARGE, REQUEST_TIMED_OUT or the
   * append error.
   */
  write<R>(command: (shard: S) => CoordinatorResult<T, R>, { isLimited = true } = {}): Promise<R> {
    return this.execute(command, (result, resolve, reject) => {
      const { records, response, onCommitted, nonAtomic, ephemeral, dependsBelow } = result;
      const isSettled = ephemeral === true ||
        (onCommitted === undefined && (dependsBelow ?? Infinity) <= this.log.committedOffset);
      if (isSettled && records.length === 0) return resolve(response);
      try {
        if (isLimited) this.admit(records);
        if (nonAtomic === true) this.writer.appendNonAtomic(records);
        else this.writer.append(records);
      } catch (error) {
        onCommitted?.(asKafkaError(error));
        throw error;
      }
      this.whenCommitted((error) => {
        onCommitted?.(error);
        if (error === null) resolve(response);
        else reject(error);
      });
    });
  }

  /**
   * Resolves if no other broker had become the leader at the time of the call, which the commit of
   * any later append proves. `noOp` is a record without effect, for an idle shard. Below
   * `min.insync.replicas` nothing can be committed, so reads stay available without the proof.
   */
  confirmLeadership(noOp: T): Promise<void> {
    const { log, writer } = this;
    const needsRecord = log.isReplicated && log.isWritable && !writer.hasPendingRecords;
    return this.write(() => ({ records: needsRecord ? [noOp] : [], response: undefined }));
  }

  /** See `PartitionLog.beginVerification`. Throws like `write`. */
  beginVerification(producer: ProducerFields, bumpsEpoch: boolean): VerificationGuard | null {
    this.requireActive();
    return this.log.beginVerification(producer, bumpsEpoch);
  }

  /**
   * Runs a command within a producer's transaction. Its records are appended immediately as a
   * separate batch and only then replayed, because the log may reject the producer. Rejects like
   * `write`, or with the log's producer validation error.
   */
  writeTransactional<R>(
    producer: ProducerIdAndEpoch,
    guard: VerificationGuard | null,
    command: (shard: S) => CoordinatorResult<T, R>,
  ): Promise<R> {
    return this.execute(command, ({ records, response }, resolve, reject) => {
      this.admit(records);
      this.writer.appendTransactional(records, producer, { guard, markerVersion: 0 });
      this.whenCommitted((error) => error === null ? resolve(response) : reject(error));
    });
  }

  /**
   * Appends and replays a transaction marker. Rejects like `write`, or if the log rejects the
   * producer or coordinator epoch.
   */
  completeTransaction(marker: TransactionMarker): Promise<void> {
    return new Promise((resolve, reject) => {
      this.requireActive();
      const { producerId, producerEpoch, committed, transactionVersion } = marker;
      const batch = endTxnMarkerBatch(
        { ...marker, timestamp: this.environment.clock.now() },
        producerId,
        producerEpoch,
      );
      this.writer.appendImmediately(
        batch,
        { guard: null, markerVersion: transactionVersion },
        () => {
          this.shard.replayEndTransaction(producerId, committed);
        },
      );
      this.whenCommitted((error) => error === null ? resolve() : reject(error));
    });
  }

  /** Runs a query and resolves once all records that it may have seen are committed. */
  read<R>(query: (shard: S) => R): Promise<R> {
    return this.execute(query, (outcome, resolve, reject) => {
      this.whenCommitted((error) => error === null ? resolve(outcome) : reject(error));
    });
  }

  /**
   * Runs a long query incrementally. The state may change between steps, so the result is not a
   * consistent snapshot. Set `isOneOfMany` when querying all shards, to defer the first step.
   */
  async readInSteps<R>(query: (shard: S) => Steps<R>, isOneOfMany = false): Promise<R> {
    this.requireActive();
    let outcome: () => R;
    try {
      const { scheduler } = this.environment;
      const steps = query(this.shard);
      const found = await (isOneOfMany ? scheduler.runLater(steps) : scheduler.run(steps));
      outcome = () => found;
    } catch (rejection) {
      outcome = () => {
        throw rejection;
      };
    }
    return await this.read(outcome);
  }

  /** See `ShardContext.writeInBackground`. Resolves with the number of appended records. */
  async writeInBackground(parts: Iterable<readonly T[]>): Promise<number> {
    const appended = { records: 0 };
    try {
      // All shards may start at the same time.
      await this.environment.scheduler.runLater(this.appendParts(parts, appended));
    } catch (error) {
      const { partition, environment: { logger } } = this;
      if (error instanceof InvariantError) this.reportViolation(error);
      else logger.warn("coordinator background write failed", { partition, error: String(error) });
    }
    return appended.records;
  }

  private *appendParts(parts: Iterable<readonly T[]>, appended: { records: number }): Steps<void> {
    for (const records of parts) {
      if (this.state !== "active") return;
      this.writer.appendNonAtomic(records);
      appended.records += records.length;
      yield;
    }
  }

  /** The operation has returned no records. A reload would let its retries disrupt the whole shard. */
  private reportViolation({ stack }: InvariantError): void {
    const { partition, environment: { logger } } = this;
    logger.error("coordinator operation failed", { partition, error: stack });
  }

  /** Discards the state, which is now ahead of the log. */
  private fail(error: unknown): void {
    if (this.state === "closed") return;
    this.environment.logger.error("failed to append coordinator records; reloading state", {
      partition: this.partition,
      error: error instanceof KafkaError ? error.message : (error as Error)?.stack ?? String(error),
    });
    this.unload(asKafkaError(error));
    this.onFailed(this);
  }

  private whenCommitted(done: OnCommitted): void {
    const offset = this.writer.nextOffset;
    if (this.waiting.isEmpty && offset <= this.log.committedOffset) return done(null);
    this.waiting.add(offset, done);
  }

  onImage(image: MetadataImage, changes: ImageChanges): void {
    if (this.state === "active") this.shard.onImage(image, changes);
  }

  /** Appends pending records and stops serving. */
  stop(): void {
    this.writer.flush();
    if (this.state !== "closed") this.state = "stopped";
  }

  /**
   * Discards the state and fails all waiters with `error`. The shard is notified before its
   * uncommitted commands fail, so that it need not handle each failure separately.
   */
  unload(error: KafkaError): void {
    if (this.state === "closed") return;
    this.state = "closed";
    this.unwatch();
    if (this.shard.usage !== undefined) this.budget?.shards.delete(this.shard.usage);
    this.writer.abandon();
    this.shard.onUnloaded(error);
    this.waiting.failAll(error);
    this.timers.cancelAll();
  }
}
