/**
 * The coordinator's state for one transactional id: its producer and current transaction. Values
 * are immutable; each transition creates a new one (`transitions.ts`).
 */
import { NO_PRODUCER_EPOCH, NO_PRODUCER_ID } from "../../protocol/records/batch.ts";

/** Transaction states, with their ids in `__transaction_state` (`TransactionState`). */
export const TransactionStatus = {
  EMPTY: 0,
  ONGOING: 1,
  PREPARE_COMMIT: 2,
  PREPARE_ABORT: 3,
  COMPLETE_COMMIT: 4,
  COMPLETE_ABORT: 5,
} as const;
export type TransactionStatus = typeof TransactionStatus[keyof typeof TransactionStatus];

/** The state names in DescribeTransactions (65) and ListTransactions (66). */
const STATUS_NAMES = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
] as const;

/** Kafka's transient states. They never occur here, but are valid in a filter. */
const TRANSIENT_STATUS_NAMES = ["Dead", "PrepareEpochFence"];

export function statusName(status: TransactionStatus): string {
  return STATUS_NAMES[status];
}

/** Whether a name is valid in a state filter. */
export function isStatusName(name: string): boolean {
  return (STATUS_NAMES as readonly string[]).includes(name) ||
    TRANSIENT_STATUS_NAMES.includes(name);
}

/**
 * The maximum epoch. It is used only for fencing and is never given to a producer
 * (`isEpochExhausted`).
 */
export const PRODUCER_EPOCH_MAX = 0x7fff;

/**
 * Whether the epoch cannot be bumped and still leave one for fencing, so the producer needs a new
 * id.
 */
export function isEpochExhausted(epoch: number): boolean {
  return epoch >= PRODUCER_EPOCH_MAX - 1;
}

/**
 * The timeout of a two-phase commit transaction, which the coordinator never aborts on its own
 * (KIP-939).
 */
export const NO_TIMEOUT_MS = 0x7fffffff;

/** The first transaction version that bumps the epoch after every transaction (KIP-890). */
export const EPOCH_BUMP_VERSION = 2;

/** Partitions by topic. */
export type TopicPartitions = ReadonlyMap<string, ReadonlySet<number>>;

export interface TransactionMetadata {
  readonly producerId: number;
  /** The producer id before a rotation due to epoch exhaustion. Otherwise the current id, or -1. */
  readonly previousProducerId: number;
  /** The producer id to switch to once the transaction is complete, or -1. */
  readonly nextProducerId: number;
  /** -1 until the producer is initialized. */
  readonly producerEpoch: number;
  /** The previous epoch, which a retry may still use, or -1. It is not persisted. */
  readonly lastProducerEpoch: number;
  readonly timeoutMs: number;
  readonly status: TransactionStatus;
  readonly partitions: TopicPartitions;
  /** When the first partition was added, as Unix time in milliseconds, or -1. */
  readonly startMs: number;
  readonly lastUpdateMs: number;
  /** The client's transaction version at the last state change. */
  readonly clientVersion: number;
}

export const NO_PARTITIONS: TopicPartitions = new Map();

/** Returns the initial state of a new transactional id. */
export function newTransaction(
  producerId: number,
  timeoutMs: number,
  nowMs: number,
): TransactionMetadata {
  return {
    producerId,
    previousProducerId: NO_PRODUCER_ID,
    nextProducerId: NO_PRODUCER_ID,
    producerEpoch: NO_PRODUCER_EPOCH,
    lastProducerEpoch: NO_PRODUCER_EPOCH,
    timeoutMs,
    status: TransactionStatus.EMPTY,
    partitions: NO_PARTITIONS,
    startMs: -1,
    lastUpdateMs: nowMs,
    clientVersion: 0,
  };
}

/** Whether the transaction is in PrepareCommit or PrepareAbort, waiting for its markers. */
export function isPrepared({ status }: TransactionMetadata): boolean {
  return status === TransactionStatus.PREPARE_COMMIT || status === TransactionStatus.PREPARE_ABORT;
}

/** Whether no transaction is in progress, so that the id may expire. */
export function isExpirable({ status }: TransactionMetadata): boolean {
  return status !== TransactionStatus.ONGOING &&
    status !== TransactionStatus.PREPARE_COMMIT && status !== TransactionStatus.PREPARE_ABORT;
}

/** Whether an ongoing transaction has exceeded its timeout. */
export function isTimedOut(
  { status, timeoutMs }: TransactionMetadata,
  ageMs: number,
): boolean {
  return status === TransactionStatus.ONGOING && timeoutMs !== NO_TIMEOUT_MS &&
    ageMs > timeoutMs;
}

export function countPartitions(partitions: TopicPartitions): number {
  let count = 0;
  for (const indexes of partitions.values()) count += indexes.size;
  return count;
}

/** Whether `current` contains all of `requested`. */
export function hasPartitions(current: TopicPartitions, requested: TopicPartitions): boolean {
  for (const [topic, partitions] of requested) {
    const existing = current.get(topic);
    if (existing === undefined) return false;
    for (const partition of partitions) if (!existing.has(partition)) return false;
  }
  return true;
}

/** Returns the union of two sets of partitions. */
export function mergePartitions(current: TopicPartitions, added: TopicPartitions): TopicPartitions {
  const merged = new Map(current);
  for (const [topic, partitions] of added) {
    merged.set(topic, new Set([...current.get(topic) ?? [], ...partitions]));
  }
  return merged;
}

/** Groups partitions by topic. */
export function partitionsByTopic(
  partitions: Iterable<{ readonly topic: string; readonly partition: number }>,
): TopicPartitions {
  const byTopic = new Map<string, Set<number>>();
  for (const { topic, partition } of partitions) {
    const existing = byTopic.get(topic);
    if (existing === undefined) byTopic.set(topic, new Set([partition]));
    else existing.add(partition);
  }
  return byTopic;
}
