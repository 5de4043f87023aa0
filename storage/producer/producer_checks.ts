/**
 * What a log refuses of a producer, by what it knows of it (`ProducerAppendInfo`; KIP-98, KIP-890):
 * gaps in the sequence, stale epochs, records outside of a transaction, markers of those who were
 * replaced. Each check throws `KafkaError`.
 */
import { KafkaError } from "../../protocol/errors.ts";
import { type BatchView, NO_PRODUCER_EPOCH, NO_SEQUENCE } from "../../protocol/records/batch.ts";
import type { EndTxnMarker } from "../../protocol/records/end_txn_marker.ts";
import type { ProducerEntry } from "./producer_entry.ts";
import type { TransactionVerifications, VerificationGuard } from "./transaction_verification.ts";

const SEQUENCE_MAX = 0x7fffffff;
const EPOCH_MAX = 0x7fff;

/** The transaction version from which on a marker has a newer epoch than the records (KIP-890). */
const EPOCH_BUMP_VERSION = 2;

/** How a transactional batch comes to be written. */
export interface TransactionContext {
  /** What the coordinator was asked with, or null where it was not. */
  readonly guard: VerificationGuard | null;
  /** The transaction version of the client whose transaction a marker ends. */
  readonly markerVersion: number;
}

/** What a batch says of its producer. */
export interface ProducedBy {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
}

function nameOf({ producerId }: ProducedBy, log: string): string {
  return `producer ${producerId} in partition ${log}`;
}

/** Whether this producer's transaction is open in this epoch. */
export function hasOpenTransaction(entry: ProducerEntry | undefined, epoch: number): boolean {
  return entry !== undefined && entry.currentTxnFirstOffset >= 0 && entry.epoch === epoch;
}

/** INVALID_PRODUCER_EPOCH for a producer that was replaced. */
export function requireEpoch(
  batch: ProducedBy,
  entry: ProducerEntry | undefined,
  log: string,
): void {
  if (entry === undefined || batch.producerEpoch >= entry.epoch) return;
  throw new KafkaError(
    "INVALID_PRODUCER_EPOCH",
    `Epoch ${batch.producerEpoch} of ${nameOf(batch, log)} is older than ${entry.epoch}, ` +
      "the last seen",
  );
}

/** INVALID_TXN_STATE for a batch that begins a transaction of which no coordinator knows. */
export function requireVerified(
  batch: BatchView,
  entry: ProducerEntry | undefined,
  isVerified: boolean,
  log: string,
): void {
  if (!batch.isTransactional || hasOpenTransaction(entry, batch.producerEpoch)) return;
  requireEpoch(batch, entry, log);
  if (isVerified) return;
  throw new KafkaError(
    "INVALID_TXN_STATE",
    `The batch of ${nameOf(batch, log)} belongs to no transaction that is open there`,
  );
}

/** OUT_OF_ORDER_SEQUENCE_NUMBER where a client's batch does not follow its last one. */
export function requireSequence(
  batch: BatchView,
  entry: ProducerEntry | undefined,
  verifications: TransactionVerifications,
  log: string,
): void {
  const { producerEpoch, baseSequence } = batch;
  const verification = verifications.find(batch.producerId);
  if (verification !== undefined) {
    const isUnknown = entry === undefined || entry.batches.length === 0;
    if (verification.bumpsEpoch && baseSequence !== 0 && isUnknown) {
      outOfOrder(batch, log, `begins with sequence ${baseSequence} instead of 0`);
    }
    if (baseSequence > verification.lowestSequence) {
      outOfOrder(batch, log, `sends ${baseSequence} before ${verification.lowestSequence}`);
    }
  }
  if (entry === undefined) return;
  if (producerEpoch !== entry.epoch) {
    if (baseSequence === 0 || entry.epoch === NO_PRODUCER_EPOCH) return;
    outOfOrder(
      batch,
      log,
      `begins epoch ${producerEpoch} with sequence ${baseSequence} instead of 0`,
    );
  }
  const last = entry.batches.at(-1)?.lastSequence ?? NO_SEQUENCE;
  const follows = baseSequence === last + 1 || (baseSequence === 0 && last === SEQUENCE_MAX);
  if (!follows) outOfOrder(batch, log, `sends sequence ${baseSequence} after ${last}`);
}

function outOfOrder(batch: BatchView, log: string, what: string): never {
  throw new KafkaError("OUT_OF_ORDER_SEQUENCE_NUMBER", `${nameOf(batch, log)} ${what}`);
}

/** INVALID_TXN_STATE for a plain batch of a producer whose transaction is open. */
export function requireTransactional(
  batch: BatchView,
  entry: ProducerEntry | undefined,
  log: string,
): void {
  if (batch.isTransactional || entry === undefined || entry.currentTxnFirstOffset < 0) return;
  throw new KafkaError("INVALID_TXN_STATE", `A transaction of ${nameOf(batch, log)} is open`);
}

/**
 * INVALID_PRODUCER_EPOCH or TRANSACTION_COORDINATOR_FENCED for a marker of a transaction that is over,
 * or of a coordinator that was replaced. A marker that is written again ends nothing (KAFKA-19999).
 */
export function requireMarker(
  batch: BatchView,
  { coordinatorEpoch }: EndTxnMarker,
  entry: ProducerEntry | undefined,
  version: number,
  log: string,
): void {
  if (entry === undefined) return;
  const { producerEpoch } = batch;
  const bumped = version >= EPOCH_BUMP_VERSION;
  const isStale = bumped ? producerEpoch <= entry.epoch : producerEpoch < entry.epoch;
  const isAgain = bumped && producerEpoch === entry.epoch &&
    (entry.currentTxnFirstOffset < 0 || producerEpoch === EPOCH_MAX);
  if (isStale && !isAgain) {
    throw new KafkaError(
      "INVALID_PRODUCER_EPOCH",
      `Epoch ${producerEpoch} of a marker for ${nameOf(batch, log)} is not after ${entry.epoch}`,
    );
  }
  if (entry.coordinatorEpoch > coordinatorEpoch) {
    throw new KafkaError(
      "TRANSACTION_COORDINATOR_FENCED",
      `Coordinator epoch ${coordinatorEpoch} of a marker for ${nameOf(batch, log)} is older than ` +
        `${entry.coordinatorEpoch}, the last seen`,
    );
  }
}
