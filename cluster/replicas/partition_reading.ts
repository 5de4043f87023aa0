/** Reading from a partition's log for clients and other replicas, and finding where their logs went another way. */
import { KafkaError } from "../../protocol/errors.ts";
import { UNDEFINED_EPOCH, UNDEFINED_EPOCH_OFFSET } from "../../storage/log/leader_epochs.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { LogSlice } from "../../storage/log/log_slice.ts";
import type { AbortedTransaction } from "../../storage/segment/transaction_index.ts";

/** Up to where a reader may read (`FetchIsolation`). */
export type Isolation = "logEnd" | "highWatermark" | "committed";

/** A leader epoch that a client did not give. */
export const NO_LEADER_EPOCH = -1;

/** What a reader asks of a partition. */
export interface ReadOptions {
  readonly offset: number;
  readonly bytesMax: number;
  /** Return the first batch whole, even where it is larger than `bytesMax`. */
  readonly minOneBatch: boolean;
  readonly isolation: Isolation;
  /** The epoch the reader believes in, or -1. */
  readonly currentLeaderEpoch: number;
  /** The epoch of the last record the reader has, or -1 (KIP-595's truncation on fetch). */
  readonly lastFetchedEpoch: number;
  readonly leaderOnly: boolean;
}

export interface EpochEnd {
  readonly epoch: number;
  readonly endOffset: number;
}

export interface ReadInfo {
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
  /** Null where there is nothing to return. */
  readonly slice: LogSlice | null;
  /** The aborted transactions in it; null for readers that do not ask for what is committed. */
  readonly abortedTransactions: readonly AbortedTransaction[] | null;
  /** There is something, but its first batch does not fit what may be returned. */
  readonly tooLarge: boolean;
  /** Set where the reader's log and this one went different ways. */
  readonly divergingEpoch: EpochEnd | null;
}

/** The offset that a reader may read up to. */
export function upperOffsetOf(log: PartitionLog, isolation: Isolation): number {
  if (isolation === "highWatermark") return log.highWatermark;
  return isolation === "committed" ? log.lastStableOffset : log.logEndOffset;
}

/**
 * Throws KAFKA_STORAGE_ERROR if the log is offline, and FENCED_LEADER_EPOCH or UNKNOWN_LEADER_EPOCH if the client
 * specifies an epoch other than `epoch`.
 */
export function requireReadable(log: PartitionLog, epoch: number, clientEpoch: number): void {
  if (log.isOffline) {
    throw new KafkaError("KAFKA_STORAGE_ERROR", `${log.name} is in an offline directory`);
  }
  if (clientEpoch === NO_LEADER_EPOCH || clientEpoch === epoch) return;
  throw new KafkaError(
    clientEpoch < epoch ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH",
    `${log.name} is in leader epoch ${epoch}, not ${clientEpoch}`,
  );
}

/** Reads from the log. Throws `KafkaError` as Fetch answers it. */
export function readLog(log: PartitionLog, options: ReadOptions): ReadInfo {
  const { highWatermark, lastStableOffset, logStartOffset } = log;
  const divergingEpoch = divergence(log, options);
  const upperOffset = upperOffsetOf(log, options.isolation);
  const { offset, bytesMax, minOneBatch } = options;
  const slice = divergingEpoch === null
    ? log.read(offset, bytesMax, upperOffset, minOneBatch)
    : null;
  const tooLarge = divergingEpoch === null && slice === null && offset < upperOffset &&
    bytesMax > 0;
  const abortedTransactions = options.isolation !== "committed"
    ? null
    : slice === null
    ? []
    : log.abortedTransactions(slice, offset);
  return {
    highWatermark,
    lastStableOffset,
    logStartOffset,
    slice,
    abortedTransactions,
    tooLarge,
    divergingEpoch,
  };
}

function divergence(log: PartitionLog, { lastFetchedEpoch, offset }: ReadOptions): EpochEnd | null {
  if (lastFetchedEpoch === NO_LEADER_EPOCH) return null;
  const end = epochEndOf(log, lastFetchedEpoch);
  if (end.endOffset === UNDEFINED_EPOCH_OFFSET || end.epoch === UNDEFINED_EPOCH) {
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `${log.name} knows nothing of epoch ${lastFetchedEpoch}`,
    );
  }
  if (offset < log.logStartOffset) {
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `${log.name} begins at ${log.logStartOffset}, after ${offset}`,
    );
  }
  return end.epoch < lastFetchedEpoch || end.endOffset < offset ? end : null;
}

/** Where an epoch ends in a log; both -1 where nothing is known of it (`endOffsetForEpoch`). */
export function epochEndOf(log: PartitionLog, epoch: number): EpochEnd {
  const end = log.leaderEpochs.endOffsetFor(epoch, log.logEndOffset);
  return end.endOffset === UNDEFINED_EPOCH_OFFSET
    ? { epoch: UNDEFINED_EPOCH, endOffset: UNDEFINED_EPOCH_OFFSET }
    : end;
}
