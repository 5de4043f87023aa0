/**
 * One shard at work: its log is replayed, commands run on its state one after the other, what they
 * record is appended together once a turn of the event loop, and answers leave when everything they
 * rest on is committed.
 *
 * State is changed before it is committed. So every answer, to a question as well, and every refusal
 * waits for what was appended before it; and when an append fails, the whole state is given up and
 * loaded anew.
 */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Steps } from "../../lib/async/pacer.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import type { ProducedBy } from "../../storage/producer/producer_checks.ts";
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
import { type OnCommitted, WaitingAnswers } from "./waiting_answers.ts";

/** How long timed work is put off while nothing can be recorded, in milliseconds. */
const TIMED_RETRY_MS = 500;

type State = "loading" | "active" | "failed" | "stopped" | "closed";

/** A failure as `KafkaError`; what is none is a mistake of ours and told in the log. */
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
  private readonly waiting: WaitingAnswers;

  constructor(
    readonly partition: number,
    private log: CoordinatorLog,
    private readonly environment: RuntimeEnvironment<T, S>,
    /** Told when an append has failed: the partition is closed and has to be loaded anew. */
    private readonly onFailed: (runtime: PartitionRuntime<T, S>) => void,
  ) {
    const { clock, random, logger, image, makeShard, commitTimeoutMs } = environment;
    const currentLog = () => this.log;
    this.waiting = new WaitingAnswers(clock, commitTimeoutMs);
    this.timers = new CoordinatorTimers(clock, (key, command) => {
      if (!this.log.isWritable) return this.timers.schedule(key, TIMED_RETRY_MS, command);
      this.write(() => command()).catch((error) => {
        // Whoever leads the partition now does it.
        if (error instanceof KafkaError && error.errorName === "NOT_COORDINATOR") return;
        logger.warn("timed work of a coordinator failed", { partition, key, error: String(error) });
      });
    });
    this.shard = makeShard({
      partition,
      get leaderEpoch() {
        return currentLog().leaderEpoch;
      },
      image,
      now: () => clock.now(),
      random,
      logger,
      timers: this.timers,
      whenCommitted: (done) => this.whenCommitted(done),
      workOff: (parts) => void this.workOff(parts),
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
   * Whether it serves under this log, which has the same leader: as before, or in the next epoch, since
   * nobody else has led in between.
   */
  goesOnIn(log: CoordinatorLog): boolean {
    if (log.topicId !== this.log.topicId) return false;
    if (log.leaderEpoch === this.leaderEpoch) return true;
    if (this.state !== "active" || log.leaderEpoch !== this.leaderEpoch + 1) return false;
    this.follow(log);
    return true;
  }

  private follow(log: CoordinatorLog): void {
    this.unwatch();
    this.log = log;
    this.unwatch = log.watch(() => {
      this.waiting.settle(log.committedOffset);
      if (log.isIsolated) this.redirectClients();
    });
  }

  /**
   * Another node has probably taken over, and this one cannot learn of it. The state is kept, as after a
   * timeout: the pending records may still be committed if no other leader was elected.
   */
  private redirectClients(): void {
    const error = new KafkaError("NOT_COORDINATOR");
    this.shard.onIsolated?.(error);
    this.waiting.failPending(error);
  }

  /** Whether another node may serve the partition by now: this one can only say what was. */
  get isCutOff(): boolean {
    return this.log.isCutOff;
  }

  get isActive(): boolean {
    return this.state === "active";
  }

  /** Replays the log and begins to serve. Does not throw: a log that cannot be read serves nothing. */
  async load(): Promise<void> {
    if (this.state !== "loading") return;
    const { log, shard, environment: { logger, format, clock, pacer, loadBufferBytes } } = this;
    const begin = clock.monotonic();
    try {
      const records = await pacer.run(loadShard({
        log,
        shard,
        decode: (reader, at) => format.decodeAt(reader, at),
        bufferBytes: loadBufferBytes(),
        isWanted: () => this.state === "loading",
        onUnknown: (error) => {
          logger.warn("record of a coordinator is passed over", {
            partition: this.partition,
            error: error.message,
          });
        },
      }));
      if (records === null || this.state !== "loading") return;
      this.writer.nextOffset = log.endOffset;
      this.follow(log);
      this.state = "active";
      shard.onLoaded();
      if (records > 0) {
        const took = Math.round(clock.monotonic() - begin);
        logger.debug("coordinator loaded", { partition: this.partition, records, ms: took });
      }
    } catch (error) {
      if (this.state !== "loading") return; // What is given up need not be readable.
      this.state = "failed";
      logger.error("coordinator cannot be loaded; its keys are not served", {
        partition: this.partition,
        error: error instanceof Error ? error.stack : String(error),
      });
    }
  }

  private requireActive(): void {
    if (this.state === "active") return;
    throw new KafkaError(
      this.state === "loading" ? "COORDINATOR_LOAD_IN_PROGRESS" : "NOT_COORDINATOR",
    );
  }

  /**
   * Has `ask` look at the state, and `go` deal with what it says. A refusal rests on what is not
   * committed as an answer does, and waits as one.
   */
  private asked<A, R>(
    ask: (shard: S) => A,
    go: (answer: A, resolve: (response: R) => void, reject: (error: KafkaError) => void) => void,
  ): Promise<R> {
    return new Promise((resolve, reject) => {
      this.requireActive();
      let answer: A;
      try {
        answer = ask(this.shard);
      } catch (refusal) {
        return this.whenCommitted((error) => reject(error ?? refusal));
      }
      go(answer, resolve, reject);
    });
  }

  /**
   * Runs a command; its answer comes once its records are committed.
   * Throws what the command throws, COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR,
   * MESSAGE_TOO_LARGE, REQUEST_TIMED_OUT, or why the append failed.
   */
  write<R>(command: (shard: S) => CoordinatorResult<T, R>): Promise<R> {
    return this.asked(command, (result, resolve, reject) => {
      const { records, response, onCommitted, separable, fleeting } = result;
      if (fleeting === true && records.length === 0) return resolve(response);
      try {
        if (separable === true) this.writer.appendSeparably(records);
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

  /** See `PartitionLog.beginVerification`. Throws as `write` does. */
  beginVerification(producer: ProducedBy, bumpsEpoch: boolean): VerificationGuard | null {
    this.requireActive();
    return this.log.beginVerification(producer, bumpsEpoch);
  }

  /**
   * Runs a command whose records belong to a producer's transaction: they are appended at once, as a
   * batch of its own, and replayed only then, since the log may refuse the producer. Throws as `write`
   * does, and what the log says of the producer.
   */
  writeTransactional<R>(
    producer: ProducerIdAndEpoch,
    guard: VerificationGuard | null,
    command: (shard: S) => CoordinatorResult<T, R>,
  ): Promise<R> {
    return this.asked(command, ({ records, response }, resolve, reject) => {
      this.writer.appendTransactional(records, producer, { guard, markerVersion: 0 });
      this.whenCommitted((error) => error === null ? resolve(response) : reject(error));
    });
  }

  /**
   * Ends a producer's transaction in this partition: the marker is appended and replayed. Throws as
   * `write` does, and what the log says of the producer or the coordinator.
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
      this.writer.appendAtOnce(batch, { guard: null, markerVersion: transactionVersion }, () => {
        this.shard.replayEndTransaction(producerId, committed);
      });
      this.whenCommitted((error) => error === null ? resolve() : reject(error));
    });
  }

  /** Asks a question; the answer comes once everything that it may rest on is committed. */
  read<R>(question: (shard: S) => R): Promise<R> {
    return this.asked(question, (answer, resolve, reject) => {
      this.whenCommitted((error) => error === null ? resolve(answer) : reject(error));
    });
  }

  /**
   * Asks a question whose answer takes long. It is answered in steps, and the state may change between
   * them: each part of the answer was true at some time meanwhile. `isOneOfMany` where all shards are asked.
   */
  async readInSteps<R>(question: (shard: S) => Steps<R>, isOneOfMany = false): Promise<R> {
    this.requireActive();
    let answer: () => R;
    try {
      const { pacer } = this.environment;
      const steps = question(this.shard);
      const found = await (isOneOfMany ? pacer.runLater(steps) : pacer.run(steps));
      answer = () => found;
    } catch (refusal) {
      answer = () => {
        throw refusal;
      };
    }
    return await this.read(answer);
  }

  /** See `ShardContext.workOff`. */
  private async workOff(parts: Iterable<readonly T[]>): Promise<void> {
    try {
      await this.environment.pacer.runLater(this.appendParts(parts)); // All shards begin at once.
    } catch (error) {
      const { partition, environment: { logger } } = this;
      logger.warn("long work of a coordinator failed", { partition, error: String(error) });
    }
  }

  private *appendParts(parts: Iterable<readonly T[]>): Steps<void> {
    for (const records of parts) {
      if (this.state !== "active") return;
      this.writer.appendSeparably(records);
      yield;
    }
  }

  /** The state is ahead of the log and cannot be used any more. */
  private fail(error: unknown): void {
    if (this.state === "closed") return;
    this.environment.logger.error("append of a coordinator failed; its state is loaded anew", {
      partition: this.partition,
      error: error instanceof KafkaError ? error.message : (error as Error)?.stack ?? String(error),
    });
    this.unload(asKafkaError(error));
    this.onFailed(this);
  }

  private whenCommitted(done: OnCommitted): void {
    const offset = this.writer.nextOffset;
    if (this.waiting.areNone && offset <= this.log.committedOffset) return done(null);
    this.waiting.add(offset, done);
  }

  onImage(image: MetadataImage, changes: ImageChanges): void {
    if (this.state === "active") this.shard.onImage(image, changes);
  }

  /** Appends what is still to be appended; from now on nothing is served. */
  stop(): void {
    this.writer.flush();
    if (this.state !== "closed") this.state = "stopped";
  }

  /**
   * Gives the state up; whoever waits is answered with `error`. The shard hears of it before the
   * commands that are not committed fail, so that it does not deal with each failure for itself.
   */
  unload(error: KafkaError): void {
    if (this.state === "closed") return;
    this.state = "closed";
    this.unwatch();
    this.writer.abandon();
    this.shard.onUnloaded(error);
    this.waiting.end(error);
    this.timers.cancelAll();
  }
}
