/**
 * The state machine of one partition of `__transaction_state`: the transactional ids that it
 * coordinates.
 *
 * A transaction that is decided is told to `onPrepared` once its record is committed; who hears it
 * has the markers written and then runs `complete`. After a restart all that are decided are told
 * again: markers may be written twice, which ends nothing twice.
 */
import type { Steps } from "../../lib/async/pacer.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { DescribeTransactionsResponse } from "../../protocol/messages/65_describe_transactions.ts";
import { NO_PRODUCER_EPOCH, NO_PRODUCER_ID } from "../../protocol/records/batch.ts";
import type {
  CoordinatorResult,
  CoordinatorShard,
  ProducerIdAndEpoch,
  ShardContext,
} from "../runtime/shard.ts";
import {
  EPOCH_BUMP_VERSION,
  isAtRest,
  isPrepared,
  isTimedOut,
  newTransaction,
  statusName,
  type TopicPartitions,
  type TransactionMetadata,
  TransactionStatus,
} from "./transaction_metadata.ts";
import type { TransactionRecord } from "./transaction_record.ts";
import type { TransactionSettings } from "./transaction_settings.ts";
import {
  addPartitions,
  complete,
  endTransaction,
  endTransactionWithBump,
  fence,
  initProducer,
  NEEDS_PRODUCER_ID,
  requireExpected,
  requireNotPrepared,
  requireOwner,
} from "./transitions.ts";

const ABORT_TIMER = "transactions whose time is over";
const EXPIRATION_TIMER = "expiration of transactional ids";

/** How many ids expire in one go: what is more follows with the next look. */
const EXPIRED_IDS_MAX = 10_000;

type Result<R = void> = CoordinatorResult<TransactionRecord, R>;

/** What a question comes to that may need another producer id first. */
export type MaybeProducer = ProducerIdAndEpoch | typeof NEEDS_PRODUCER_ID;

export interface InitRequest {
  readonly timeoutMs: number;
  readonly expected: ProducerIdAndEpoch | null;
}

export interface EndRequest extends ProducerIdAndEpoch {
  readonly committed: boolean;
  /** The transaction version that the client speaks. */
  readonly clientVersion: number;
}

/** Which transactions ListTransactions (66) is asked for. */
export interface TransactionFilter {
  /** Names of states; none: all. */
  readonly states: ReadonlySet<string>;
  readonly producerIds: ReadonlySet<number>;
  /** Open for longer than this, in milliseconds; negative: all. */
  readonly durationMs: number;
  /** Whether an id is wanted. */
  readonly matches: (transactionalId: string) => boolean;
}

export interface ListedTransaction {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly transactionState: string;
}

export type DescribedTransaction = NonNullable<
  DescribeTransactionsResponse["transactionStates"]
>[number];

export interface TransactionShardOptions {
  readonly settings: TransactionSettings;
  /** Told of a transaction that is decided, from then on and after each restart until it is complete. */
  readonly onPrepared: (
    shard: TransactionShard,
    transactionalId: string,
    decided: TransactionMetadata,
  ) => void;
  /** Told of a transaction whose time is over: to be ended by `abortTimedOut`. */
  readonly onTimedOut: (transactionalId: string, known: TransactionMetadata) => void;
}

export class TransactionShard implements CoordinatorShard<TransactionRecord> {
  private readonly transactions = new Map<string, TransactionMetadata>();
  private unloaded = false;

  constructor(
    private readonly context: ShardContext<TransactionRecord>,
    private readonly options: TransactionShardOptions,
  ) {}

  /** In which epoch this node leads the partition. */
  get coordinatorEpoch(): number {
    return this.context.leaderEpoch;
  }

  /** Whether this is still what is known of a transactional id. */
  isDecided(transactionalId: string, decided: TransactionMetadata): boolean {
    return !this.unloaded && this.transactions.get(transactionalId) === decided;
  }

  replay({ transactionalId, metadata }: TransactionRecord): void {
    if (metadata === null) this.transactions.delete(transactionalId);
    else this.transactions.set(transactionalId, metadata);
  }

  replayEndTransaction(): void {
    // The records of transactions are in no transaction themselves.
  }

  /** What is decided in the log may still be lost with this leader: it counts once it is committed. */
  onLoaded(): void {
    for (const [transactionalId, known] of this.transactions) {
      if (isPrepared(known)) this.tellWhenCommitted(transactionalId);
    }
    this.scheduleAborts();
    this.scheduleExpiration();
  }

  onUnloaded(): void {
    this.unloaded = true;
  }

  onImage(): void {
    // Partitions that are gone are noticed when their markers are written.
  }

  private recordOf(
    transactionalId: string,
    metadata: TransactionMetadata | null,
  ): TransactionRecord {
    const valueVersion = this.options.settings.transactionVersion > 0 ? 1 : 0;
    return { transactionalId, metadata, valueVersion };
  }

  private require(transactionalId: string): TransactionMetadata {
    const known = this.transactions.get(transactionalId);
    if (known !== undefined) return known;
    throw new KafkaError(
      "INVALID_PRODUCER_ID_MAPPING",
      `Nothing is known of the transactional id ${transactionalId}`,
    );
  }

  /**
   * InitProducerId (22). An open transaction is aborted first, and CONCURRENT_TRANSACTIONS thrown once
   * that is certain: `response.aborted`.
   */
  initProducer(
    transactionalId: string,
    { timeoutMs, expected }: InitRequest,
    newProducerId: number | null,
  ): Result<MaybeProducer | "aborted"> {
    const nowMs = this.context.now();
    const found = this.transactions.get(transactionalId);
    if (found === undefined && newProducerId === null) return nothing(NEEDS_PRODUCER_ID);
    const known = found ?? newTransaction(newProducerId!, timeoutMs, nowMs);
    requireNotPrepared(known);
    requireExpected(known, expected);
    if (known.status === TransactionStatus.ONGOING) {
      const { settings } = this.options;
      const fenced = fence(known, settings.transactionVersion, newProducerId, nowMs);
      if (fenced === NEEDS_PRODUCER_ID) return nothing(fenced);
      return this.decide(transactionalId, fenced, "aborted");
    }
    const next = initProducer(known, { timeoutMs, expected, newProducerId, nowMs });
    if (next === NEEDS_PRODUCER_ID) return nothing(next);
    return { records: [this.recordOf(transactionalId, next)], response: next };
  }

  /** AddPartitionsToTxn (24), AddOffsetsToTxn (25). Throws as `addPartitions`. */
  addPartitions(
    transactionalId: string,
    producer: ProducerIdAndEpoch,
    partitions: TopicPartitions,
    clientVersion: number,
  ): Result {
    const known = this.require(transactionalId);
    const next = addPartitions(known, producer, partitions, clientVersion, this.context.now());
    if (next === null) return nothing(undefined);
    return { records: [this.recordOf(transactionalId, next)], response: undefined };
  }

  /** Which of these partitions are in the transaction. Throws as `addPartitions`. */
  verifyPartitions(
    transactionalId: string,
    producer: ProducerIdAndEpoch,
  ): TopicPartitions {
    const known = this.require(transactionalId);
    requireOwner(known, producer);
    if (isPrepared(known)) throw new KafkaError("CONCURRENT_TRANSACTIONS");
    return known.partitions;
  }

  /** EndTxn (26): answers with what the producer goes on as, once the decision is certain. */
  endTransaction(
    transactionalId: string,
    { clientVersion, ...request }: EndRequest,
    newProducerId: number | null,
  ): Result<MaybeProducer> {
    const known = this.require(transactionalId);
    const options = { ...request, newProducerId, nowMs: this.context.now() };
    const bumps = clientVersion >= EPOCH_BUMP_VERSION;
    const end = bumps ? endTransactionWithBump : endTransaction;
    const next = end(known, options);
    if (next === NEEDS_PRODUCER_ID) return nothing(next);
    if ("ended" in next) return nothing(next.ended);
    const goesOnAs = bumps
      ? complete(next, options.nowMs)
      : { producerId: NO_PRODUCER_ID, producerEpoch: NO_PRODUCER_EPOCH };
    return this.decide(transactionalId, next, goesOnAs);
  }

  private decide<R>(
    transactionalId: string,
    decided: TransactionMetadata,
    response: R,
  ): Result<R> {
    return {
      records: [this.recordOf(transactionalId, decided)],
      response,
      onCommitted: (error) => this.tellPrepared(transactionalId, error),
    };
  }

  /** What was decided is not certain yet where its commit is late. */
  private tellPrepared(transactionalId: string, error: KafkaError | null): void {
    if (this.unloaded) return;
    const known = this.transactions.get(transactionalId);
    if (known === undefined || !isPrepared(known)) return;
    if (error === null) return this.options.onPrepared(this, transactionalId, known);
    this.tellWhenCommitted(transactionalId);
  }

  private tellWhenCommitted(transactionalId: string): void {
    this.context.whenCommitted((error) => this.tellPrepared(transactionalId, error));
  }

  /** The markers of a decided transaction are all written. One that is decided otherwise stays. */
  complete(transactionalId: string, decided: TransactionMetadata): Result {
    if (this.transactions.get(transactionalId) !== decided) return nothing(undefined);
    const next = complete(decided, this.context.now());
    return { records: [this.recordOf(transactionalId, next)], response: undefined };
  }

  private scheduleAborts(): void {
    const { timers } = this.context;
    timers.schedule(ABORT_TIMER, this.options.settings.abortCheckIntervalMs, () => {
      this.scheduleAborts();
      for (const [transactionalId, known] of this.transactions) {
        if (!isTimedOut(known, this.context.now())) continue;
        this.options.onTimedOut(transactionalId, known);
      }
      return nothing(undefined);
    });
  }

  /** Aborts a transaction whose time is over, unless something has happened to it meanwhile. */
  abortTimedOut(
    transactionalId: string,
    timedOut: TransactionMetadata,
    newProducerId: number | null,
  ): Result<MaybeProducer | null> {
    if (this.transactions.get(transactionalId) !== timedOut) return nothing(null);
    const version = this.options.settings.transactionVersion;
    const fenced = fence(timedOut, version, newProducerId, this.context.now());
    if (fenced === NEEDS_PRODUCER_ID) return nothing(fenced);
    this.context.logger.info("transaction aborted: its time is over", {
      transactionalId,
      producerId: timedOut.producerId,
      timeoutMs: timedOut.timeoutMs,
    });
    return this.decide(transactionalId, fenced, fenced);
  }

  private scheduleExpiration(): void {
    const { timers } = this.context;
    timers.schedule(EXPIRATION_TIMER, this.options.settings.expirationCheckIntervalMs, () => {
      this.scheduleExpiration();
      return { records: this.expired(), response: undefined, separable: true };
    });
  }

  private expired(): TransactionRecord[] {
    const latest = this.context.now() - this.options.settings.idExpirationMs;
    const records: TransactionRecord[] = [];
    for (const [transactionalId, known] of this.transactions) {
      if (!isAtRest(known) || known.lastUpdateMs > latest) continue;
      records.push(this.recordOf(transactionalId, null));
      if (records.length === EXPIRED_IDS_MAX) break;
    }
    return records;
  }

  /** ListTransactions (66) */
  *list(
    { states, producerIds, durationMs, matches }: TransactionFilter,
  ): Steps<ListedTransaction[]> {
    const nowMs = this.context.now();
    const found: ListedTransaction[] = [];
    for (const [transactionalId, { producerId, status, startMs }] of this.transactions) {
      yield;
      const transactionState = statusName(status);
      if (producerIds.size > 0 && !producerIds.has(producerId)) continue;
      if (states.size > 0 && !states.has(transactionState)) continue;
      if (durationMs >= 0 && nowMs - startMs <= durationMs) continue;
      if (matches(transactionalId)) found.push({ transactionalId, producerId, transactionState });
    }
    return found;
  }

  /** DescribeTransactions (65). Throws TRANSACTIONAL_ID_NOT_FOUND. */
  describe(transactionalId: string): DescribedTransaction {
    const known = this.transactions.get(transactionalId);
    if (known === undefined) throw new KafkaError("TRANSACTIONAL_ID_NOT_FOUND");
    return {
      errorCode: ErrorCode.NONE,
      transactionalId,
      transactionState: statusName(known.status),
      transactionTimeoutMs: known.timeoutMs,
      transactionStartTimeMs: known.startMs,
      producerId: known.producerId,
      producerEpoch: known.producerEpoch,
      topics: Array.from(known.partitions, ([topic, partitions]) => ({
        topic,
        partitions: [...partitions],
      })),
    };
  }
}

function nothing<R>(response: R): Result<R> {
  return { records: [], response };
}
