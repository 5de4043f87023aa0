/**
 * Validates a batch against its producer's state (`ProducerAppendInfo`; KIP-98, KIP-890). Rejects
 * sequence gaps, stale epochs, records outside a transaction, and markers from fenced producers or
 * coordinators. Each check throws `KafkaError`.
 */
import { KafkaError } from "../../protocol/errors.ts";
import { type BatchView, NO_PRODUCER_EPOCH, NO_SEQUENCE } from "../../protocol/records/batch.ts";
import type { EndTxnMarker } from "../../protocol/records/end_txn_marker.ts";
import type { ProducerEntry } from "./producer_entry.ts";
import type { TransactionVerifications, VerificationGuard } from "./transaction_verification.ts";

const SEQUENCE_MAX = 0x7fffffff;
const EPOCH_MAX = 0x7fff;

/** From this transaction version on, a marker has a higher epoch than its records (KIP-890). */
const EPOCH_BUMP_VERSION = 2;

/** The transaction details that accompany an append. */
export interface TransactionContext {
  /** The guard from the coordinator's verification, or null if there was no verification. */
  readonly guard: VerificationGuard | null;
  /** For a marker, the transaction version of the transaction that it ends. */
  readonly markerVersion: number;
}

/** The producer fields of a batch header. */
export interface ProducerFields {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
}

function describeProducer({ producerId }: ProducerFields, log: string): string {
  return `producer ${producerId} in partition ${log}`;
}

/** Whether the producer has an open transaction in this epoch. */
export function hasOpenTransaction(entry: ProducerEntry | undefined, epoch: number): boolean {
  return entry !== undefined && entry.currentTxnFirstOffset >= 0 && entry.epoch === epoch;
}

/** Throws INVALID_PRODUCER_EPOCH if the producer has been fenced. */
export function requireEpoch(
  batch: ProducerFields,
  entry: ProducerEntry | undefined,
  log: string,
): void {
  if (entry === undefined || batch.producerEpoch >= entry.epoch) return;
  throw new KafkaError(
    "INVALID_PRODUCER_EPOCH",
    `Epoch of ${describeProducer(batch, log)} is ${batch.producerEpoch}, which is smaller than ` +
      `the last seen epoch ${entry.epoch}`,
  );
}

/** Throws INVALID_TXN_STATE if the batch starts a transaction that has not been verified. */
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
    `Record was not part of an ongoing transaction (${describeProducer(batch, log)})`,
  );
}

/** Throws OUT_OF_ORDER_SEQUENCE_NUMBER if a client's batch does not follow its previous one. */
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
      outOfOrder(
        batch,
        log,
        `${baseSequence} (incoming seq. number), expected 0 for a new producer`,
      );
    }
    if (baseSequence > verification.lowestSequence) {
      outOfOrder(
        batch,
        log,
        `${baseSequence} (incoming seq. number), ${verification.lowestSequence} (earliest seen ` +
          "sequence)",
      );
    }
  }
  if (entry === undefined) return;
  if (producerEpoch !== entry.epoch) {
    if (baseSequence === 0 || entry.epoch === NO_PRODUCER_EPOCH) return;
    outOfOrder(
      batch,
      log,
      `${baseSequence} (incoming seq. number), expected 0 for new epoch ${producerEpoch}`,
    );
  }
  const last = entry.batches.at(-1)?.lastSequence ?? NO_SEQUENCE;
  const follows = baseSequence === last + 1 || (baseSequence === 0 && last === SEQUENCE_MAX);
  if (!follows) {
    outOfOrder(
      batch,
      log,
      `${baseSequence} (incoming seq. number), ${last} (current end sequence number)`,
    );
  }
}

function outOfOrder(batch: BatchView, log: string, details: string): never {
  throw new KafkaError(
    "OUT_OF_ORDER_SEQUENCE_NUMBER",
    `Out of order sequence number for ${describeProducer(batch, log)}: ${details}`,
  );
}

/** Throws INVALID_TXN_STATE for a non-transactional batch during an open transaction. */
export function requireTransactional(
  batch: BatchView,
  entry: ProducerEntry | undefined,
  log: string,
): void {
  if (batch.isTransactional || entry === undefined || entry.currentTxnFirstOffset < 0) return;
  throw new KafkaError(
    "INVALID_TXN_STATE",
    `Expected transactional write from ${describeProducer(batch, log)}`,
  );
}

/**
 * Throws INVALID_PRODUCER_EPOCH for the marker of an earlier transaction, and
 * TRANSACTION_COORDINATOR_FENCED for a marker from a fenced coordinator. A retried marker is
 * accepted and has no effect (KAFKA-19999).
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
  const isRetry = bumped && producerEpoch === entry.epoch &&
    (entry.currentTxnFirstOffset < 0 || producerEpoch === EPOCH_MAX);
  if (isStale && !isRetry) {
    throw new KafkaError(
      "INVALID_PRODUCER_EPOCH",
      `Epoch of the marker for ${describeProducer(batch, log)} is ${producerEpoch}, which is not ` +
        `larger than the last seen epoch ${entry.epoch}`,
    );
  }
  if (entry.coordinatorEpoch > coordinatorEpoch) {
    throw new KafkaError(
      "TRANSACTION_COORDINATOR_FENCED",
      `Invalid coordinator epoch for ${describeProducer(batch, log)}: ${coordinatorEpoch} ` +
        `(zombie), ${entry.coordinatorEpoch} (current)`,
    );
  }
}
