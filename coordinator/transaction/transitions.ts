/**
 * The state transitions of a transactional id (`TransactionMetadata`, `TransactionCoordinator`;
 * KIP-98, KIP-360, KIP-890). Each is a pure function that takes the current state and a request,
 * and returns the next state or throws `KafkaError`.
 */
import { invariant } from "../../lib/invariant.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { NO_PRODUCER_EPOCH, NO_PRODUCER_ID } from "../../protocol/records/batch.ts";
import type { ProducerIdAndEpoch } from "../runtime/shard.ts";
import {
  EPOCH_BUMP_VERSION,
  hasPartitions,
  isEpochExhausted,
  isExpirable,
  isPrepared,
  mergePartitions,
  NO_PARTITIONS,
  PRODUCER_EPOCH_MAX,
  statusName,
  type TopicPartitions,
  type TransactionMetadata,
  TransactionStatus,
} from "./transaction_metadata.ts";

/** Returned if the caller must allocate a new producer id and call again. */
export const NEEDS_PRODUCER_ID = Symbol("needs a producer id");

export interface InitOptions {
  readonly timeoutMs: number;
  /** The producer's current id and epoch from its request (KIP-360), or null. */
  readonly expected: ProducerIdAndEpoch | null;
  /** An unused producer id, or null if none has been allocated yet. */
  readonly newProducerId: number | null;
  readonly nowMs: number;
}

/**
 * InitProducerId (22) with no transaction in progress: bumps the epoch, or rotates the producer id
 * if the epoch is exhausted. Throws PRODUCER_FENCED if the expected epoch is stale.
 */
export function initProducer(
  current: TransactionMetadata,
  { timeoutMs, expected, newProducerId, nowMs }: InitOptions,
): TransactionMetadata | typeof NEEDS_PRODUCER_ID {
  const { producerId, producerEpoch } = current;
  const initialized = {
    ...current,
    previousProducerId: producerId,
    status: TransactionStatus.EMPTY,
    timeoutMs,
    partitions: NO_PARTITIONS,
    startMs: -1,
    lastUpdateMs: nowMs,
  };
  if (isEpochExhausted(producerEpoch)) {
    if (expected !== null && expected.producerEpoch !== producerEpoch) {
      throw new KafkaError(
        "UNKNOWN_SERVER_ERROR",
        `Cannot allocate any more producer epochs for producerId ${producerId}`,
      );
    }
    if (newProducerId === null) return NEEDS_PRODUCER_ID;
    const lastProducerEpoch = expected === null ? NO_PRODUCER_EPOCH : producerEpoch;
    return { ...initialized, producerId: newProducerId, producerEpoch: 0, lastProducerEpoch };
  }
  const next = producerEpoch + 1;
  if (expected === null) {
    return { ...initialized, producerEpoch: next, lastProducerEpoch: NO_PRODUCER_EPOCH };
  }
  if (producerEpoch === NO_PRODUCER_EPOCH || expected.producerEpoch === producerEpoch) {
    return { ...initialized, producerEpoch: next, lastProducerEpoch: producerEpoch };
  }
  // This is a retry after a lost response.
  if (expected.producerEpoch === current.lastProducerEpoch) return initialized;
  throw new KafkaError(
    "PRODUCER_FENCED",
    `Expected producer epoch ${expected.producerEpoch} does not match current producer epoch ` +
      `${producerEpoch} or previous producer epoch ${current.lastProducerEpoch}`,
  );
}

/** Like `initProducer`, but always rotates the producer id. */
export function replaceProducerId(
  current: TransactionMetadata,
  options: InitOptions,
): TransactionMetadata | typeof NEEDS_PRODUCER_ID {
  const { expected, newProducerId } = options;
  const next = initProducer(current, options);
  if (next === NEEDS_PRODUCER_ID || newProducerId === null) return NEEDS_PRODUCER_ID;
  const lastProducerEpoch = expected?.producerEpoch ?? NO_PRODUCER_EPOCH;
  return { ...next, producerId: newProducerId, producerEpoch: 0, lastProducerEpoch };
}

/** Whether the producer has lost the response of `replaceProducerId`. */
export function isReplacementRetry(
  current: TransactionMetadata,
  { producerId, producerEpoch }: ProducerIdAndEpoch,
): boolean {
  return current.status === TransactionStatus.EMPTY && producerId !== current.producerId &&
    producerId === current.previousProducerId && producerEpoch === current.lastProducerEpoch;
}

/** Throws PRODUCER_FENCED if the request's producer id is not the current one. */
export function requireExpected(
  current: TransactionMetadata,
  expected: ProducerIdAndEpoch | null,
): void {
  if (expected === null || current.producerEpoch === NO_PRODUCER_EPOCH) return;
  const { producerId, producerEpoch } = expected;
  if (producerId === current.producerId) return;
  const isRetry = producerId === current.previousProducerId && isEpochExhausted(producerEpoch);
  if (!isRetry) {
    throw new KafkaError(
      "PRODUCER_FENCED",
      `Producer ${producerId} has been fenced by a newer producer with the same transactional id`,
    );
  }
}

/**
 * Throws CONCURRENT_TRANSACTIONS while markers are being written. Check this before the producer id
 * and epoch, because the producer may already be using those that apply after completion.
 */
export function requireNotPrepared(current: TransactionMetadata): void {
  if (isPrepared(current)) throw new KafkaError("CONCURRENT_TRANSACTIONS");
}

/**
 * Throws INVALID_PRODUCER_ID_MAPPING or PRODUCER_FENCED if the producer does not own the
 * transactional id.
 */
export function requireOwner(
  current: TransactionMetadata,
  { producerId, producerEpoch }: ProducerIdAndEpoch,
): void {
  if (current.producerId !== producerId) {
    throw new KafkaError(
      "INVALID_PRODUCER_ID_MAPPING",
      `Producer id ${producerId} is not currently assigned to the transactional id: expected ` +
        `${current.producerId}`,
    );
  }
  if (current.producerEpoch !== producerEpoch) {
    throw new KafkaError(
      "PRODUCER_FENCED",
      `Epoch ${producerEpoch} of producer ${producerId} does not match current producer ` +
        `epoch ${current.producerEpoch}`,
    );
  }
}

/**
 * AddPartitionsToTxn (24): adds partitions to the transaction, or returns null if it already has
 * them all. Throws like `requireOwner`, or CONCURRENT_TRANSACTIONS.
 */
export function addPartitions(
  current: TransactionMetadata,
  producer: ProducerIdAndEpoch,
  added: TopicPartitions,
  clientVersion: number,
  nowMs: number,
): TransactionMetadata | null {
  requireNotPrepared(current);
  requireOwner(current, producer);
  const isOngoing = current.status === TransactionStatus.ONGOING;
  if (isOngoing && hasPartitions(current.partitions, added)) return null;
  return {
    ...current,
    previousProducerId: current.producerId,
    status: TransactionStatus.ONGOING,
    partitions: mergePartitions(current.partitions, added),
    startMs: isOngoing ? current.startMs : nowMs,
    lastUpdateMs: nowMs,
    clientVersion,
  };
}

export interface EndOptions extends ProducerIdAndEpoch {
  readonly committed: boolean;
  readonly newProducerId: number | null;
  readonly nowMs: number;
}

/**
 * The result of a retried EndTxn that has already completed, with the producer's next id and epoch.
 */
export interface AlreadyEnded {
  readonly ended: ProducerIdAndEpoch;
}

type EndResult = TransactionMetadata | typeof NEEDS_PRODUCER_ID | AlreadyEnded;

function throwInvalidState({ status }: TransactionMetadata, committed: boolean): never {
  const requestedOutcome = committed ? "committed" : "aborted";
  throw new KafkaError(
    "INVALID_TXN_STATE",
    `Invalid transaction state: a transaction in state ${
      statusName(status)
    } cannot be ${requestedOutcome}`,
  );
}

/**
 * EndTxn (26) for transaction versions 0 and 1, which keep the epoch. Throws like `requireOwner`,
 * or CONCURRENT_TRANSACTIONS or INVALID_TXN_STATE.
 */
export function endTransaction(
  current: TransactionMetadata,
  { committed, nowMs, ...producer }: EndOptions,
): EndResult {
  requireOwner(current, producer);
  requireNotPrepared(current);
  const { status } = current;
  if (status === TransactionStatus.ONGOING) return prepare(current, committed, nowMs);
  const complete = committed ? TransactionStatus.COMPLETE_COMMIT : TransactionStatus.COMPLETE_ABORT;
  if (status === complete) return { ended: { producerId: NO_PRODUCER_ID, producerEpoch: -1 } };
  throwInvalidState(current, committed);
}

function preparedStatus(committed: boolean): TransactionStatus {
  return committed ? TransactionStatus.PREPARE_COMMIT : TransactionStatus.PREPARE_ABORT;
}

function prepare(
  current: TransactionMetadata,
  committed: boolean,
  nowMs: number,
): TransactionMetadata {
  return {
    ...current,
    previousProducerId: current.producerId,
    nextProducerId: NO_PRODUCER_ID,
    status: preparedStatus(committed),
    lastUpdateMs: nowMs,
    clientVersion: 0,
  };
}

/**
 * EndTxn (26) for transaction version 2, which always bumps the epoch. An empty transaction can be
 * aborted, because the client may not know whether it started (KIP-890). Throws like
 * `endTransaction`.
 */
export function endTransactionWithBump(
  current: TransactionMetadata,
  { committed, newProducerId, nowMs, producerId, producerEpoch }: EndOptions,
): EndResult {
  requireNotPrepared(current);
  const { status } = current;
  const isRetryAfterBump = current.producerEpoch === producerEpoch + 1;
  const isRetryAfterRotation = current.previousProducerId === producerId &&
    producerEpoch === PRODUCER_EPOCH_MAX - 1 && current.producerEpoch === 0;
  const isRetry = isRetryAfterBump || isRetryAfterRotation;
  if (current.producerId !== producerId && !isRetryAfterRotation) {
    throw new KafkaError(
      "INVALID_PRODUCER_ID_MAPPING",
      `Producer id ${producerId} is not currently assigned to the transactional id: expected ` +
        `${current.producerId}`,
    );
  }
  const isCurrentEpoch = producerEpoch === current.producerEpoch;
  const isComplete = status === TransactionStatus.COMPLETE_COMMIT ||
    status === TransactionStatus.COMPLETE_ABORT;
  if (!isCurrentEpoch && !(isComplete && isRetry)) {
    throw new KafkaError(
      "PRODUCER_FENCED",
      `Epoch ${producerEpoch} of producer ${producerId} does not match current producer ` +
        `epoch ${current.producerEpoch}`,
    );
  }
  if (status === TransactionStatus.ONGOING) {
    return prepareWithBump(current, committed, newProducerId, current.startMs, nowMs);
  }
  if (isRetry) {
    const complete = committed
      ? TransactionStatus.COMPLETE_COMMIT
      : TransactionStatus.COMPLETE_ABORT;
    if (status === complete) return { ended: current };
    // A timeout bumps the epoch too, and INVALID_TXN_STATE would end a Streams thread (KAFKA-20785).
    if (committed && status === TransactionStatus.COMPLETE_ABORT) {
      throw new KafkaError("PRODUCER_FENCED", "The transaction has timed out or was aborted");
    }
  } else if (!committed) {
    return prepareWithBump(current, false, newProducerId, nowMs, nowMs);
  }
  throwInvalidState(current, committed);
}

function prepareWithBump(
  current: TransactionMetadata,
  committed: boolean,
  newProducerId: number | null,
  startMs: number,
  nowMs: number,
): TransactionMetadata | typeof NEEDS_PRODUCER_ID {
  const { producerId, producerEpoch } = current;
  const needsId = isEpochExhausted(producerEpoch);
  if (needsId && newProducerId === null) return NEEDS_PRODUCER_ID;
  return {
    ...current,
    previousProducerId: producerId,
    nextProducerId: needsId ? newProducerId! : NO_PRODUCER_ID,
    producerEpoch: Math.min(producerEpoch + 1, PRODUCER_EPOCH_MAX),
    lastProducerEpoch: producerEpoch,
    status: preparedStatus(committed),
    startMs,
    lastUpdateMs: nowMs,
    clientVersion: EPOCH_BUMP_VERSION,
  };
}

/**
 * Aborts an ongoing transaction and bumps the epoch to fence its producer, either after a timeout
 * or because a new producer is initializing.
 */
export function fence(
  current: TransactionMetadata,
  serverVersion: number,
  newProducerId: number | null,
  nowMs: number,
): TransactionMetadata | typeof NEEDS_PRODUCER_ID {
  if (serverVersion >= EPOCH_BUMP_VERSION) {
    return prepareWithBump(current, false, newProducerId, current.startMs, nowMs);
  }
  return {
    ...prepare(current, false, nowMs),
    producerEpoch: Math.min(current.producerEpoch + 1, PRODUCER_EPOCH_MAX),
    lastProducerEpoch: NO_PRODUCER_EPOCH,
  };
}

/** Completes a transaction after all its markers are written. */
export function complete(current: TransactionMetadata, nowMs: number): TransactionMetadata {
  const { producerId, nextProducerId, producerEpoch, status, clientVersion } = current;
  const isRotated = clientVersion >= EPOCH_BUMP_VERSION && nextProducerId !== NO_PRODUCER_ID;
  return {
    ...current,
    previousProducerId: producerId,
    nextProducerId: NO_PRODUCER_ID,
    producerId: isRotated ? nextProducerId : producerId,
    producerEpoch: isRotated ? 0 : producerEpoch,
    status: status === TransactionStatus.PREPARE_COMMIT
      ? TransactionStatus.COMPLETE_COMMIT
      : TransactionStatus.COMPLETE_ABORT,
    partitions: NO_PARTITIONS,
    lastUpdateMs: nowMs,
  };
}

/** Checks a change before it is written; null is a tombstone. Replay may skip states, so it is exempt. */
export function assertTransition(
  current: TransactionMetadata | undefined,
  next: TransactionMetadata | null,
): void {
  const { EMPTY, ONGOING, PREPARE_COMMIT, COMPLETE_COMMIT, COMPLETE_ABORT } = TransactionStatus;
  const from = current?.status ?? EMPTY;
  const to = next?.status ?? EMPTY;
  if (current !== undefined && isPrepared(current)) {
    const outcome = from === PREPARE_COMMIT ? COMPLETE_COMMIT : COMPLETE_ABORT;
    return invariant(to === outcome, "a prepared transaction completes with its outcome", from, to);
  }
  if (next === null || isExpirable(next)) {
    return invariant(
      from !== ONGOING && to === EMPTY,
      "only a prepared transaction ends",
      from,
      to,
    );
  }
  invariant(to !== PREPARE_COMMIT || from === ONGOING, "only an ongoing transaction commits", from);
  invariant(next.producerId === current?.producerId, "a transaction keeps its producer id");
  invariant(next.producerEpoch >= current.producerEpoch, "the producer epoch never decreases");
  invariant(next.partitions.size >= current.partitions.size, "a transaction keeps its topics");
}
