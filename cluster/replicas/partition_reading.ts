/** Reads a partition's log for consumers and followers, and detects log divergence. */
import { KafkaError } from "../../protocol/errors.ts";
import { UNDEFINED_EPOCH, UNDEFINED_EPOCH_OFFSET } from "../../storage/log/leader_epoch_cache.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { LogSlice } from "../../storage/log/log_slice.ts";
import type { AbortedRange } from "../../storage/remote/data_object.ts";
import type { PartitionTier } from "./partition_tier.ts";

/** The upper bound of a read (`FetchIsolation`). */
export type Isolation = "logEnd" | "highWatermark" | "committed";

/** The value for a leader epoch that the client did not specify. */
export const NO_LEADER_EPOCH = -1;

export interface ReadOptions {
  readonly offset: number;
  readonly bytesMax: number;
  /** Return the first batch even if it is larger than `bytesMax`. */
  readonly minOneBatch: boolean;
  readonly isolation: Isolation;
  /** The leader epoch known to the fetcher, or -1. */
  readonly currentLeaderEpoch: number;
  /** The epoch of the fetcher's last record, or -1. Used to detect divergence (KIP-595). */
  readonly lastFetchedEpoch: number;
  readonly leaderOnly: boolean;
}

export interface EpochEnd {
  readonly epoch: number;
  readonly endOffset: number;
}

/** The leader's `Purges`, as the `snapshotId` of a fetch response. Both are -1 if it sent none. */
export interface PurgeNotice {
  readonly endOffset: number;
  /** The generation. */
  readonly epoch: number;
}

export interface ReadInfo {
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
  /** Null if there are no records to return. */
  readonly slice: LogSlice | null;
  /** The aborted transactions in the slice, or null unless the read is read_committed. */
  readonly abortedTransactions: readonly AbortedRange[] | null;
  /** True if there are records but the first batch exceeds `bytesMax`. */
  readonly tooLarge: boolean;
  /** Set if the fetcher's log has diverged from this one. */
  readonly divergingEpoch: EpochEnd | null;
  /** True if the records are being read from the object store. */
  readonly isRemotePending: boolean;
}

/** Returns the exclusive upper bound for reads at this isolation level. */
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
    throw new KafkaError(
      "KAFKA_STORAGE_ERROR",
      `Partition ${log.name} is in an offline log directory`,
    );
  }
  if (clientEpoch === NO_LEADER_EPOCH || clientEpoch === epoch) return;
  throw new KafkaError(
    clientEpoch < epoch ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH",
    `The request's leader epoch ${clientEpoch} does not match the current leader epoch ` +
      `${epoch} of ${log.name}`,
  );
}

/**
 * Reads from the log. Throws `KafkaError` with the Fetch error code.
 * @param sourceEnd The end of `lastFetchedEpoch`, if that is an epoch of a mirror's source.
 */
export function readLog(
  log: PartitionLog,
  options: ReadOptions,
  tier: PartitionTier | null = null,
  sourceEnd: EpochEnd | null = null,
): ReadInfo {
  const { highWatermark, lastStableOffset, logStartOffset } = log;
  const divergingEpoch = divergence(log, options, sourceEnd);
  const upperOffset = upperOffsetOf(log, options.isolation);
  const { offset, bytesMax, minOneBatch } = options;
  // A read that is limited to 0 bytes only validates the offset, and touches no file.
  const hasRoom = bytesMax !== 0 || minOneBatch;
  // Followers get OFFSET_MOVED_TO_TIERED_STORAGE instead.
  const isRemote = tier !== null && hasRoom && divergingEpoch === null &&
    options.isolation !== "logEnd" && offset >= logStartOffset &&
    offset < Math.min(log.localStartOffset, upperOffset);
  if (isRemote) return readRemote(log, options, tier);
  if (offset < upperOffset && log.integrity?.isMixed && offset < log.activeSegmentOffset) {
    throw new KafkaError("KAFKA_STORAGE_ERROR", `${log.name} is being repaired`);
  }
  const slice = divergingEpoch === null
    ? log.read(offset, bytesMax, hasRoom ? upperOffset : offset, minOneBatch)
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
    isRemotePending: false,
  };
}

function readRemote(log: PartitionLog, options: ReadOptions, tier: PartitionTier): ReadInfo {
  const records = tier.read(options, upperOffsetOf(log, options.isolation));
  if (records === "local") {
    return readLog(log, {
      ...options,
      offset: log.localStartOffset,
      lastFetchedEpoch: NO_LEADER_EPOCH,
    });
  }
  const empty = readLog(log, {
    ...options,
    bytesMax: 0,
    minOneBatch: false,
    lastFetchedEpoch: NO_LEADER_EPOCH,
  });
  if (records === "pending") return { ...empty, isRemotePending: true };
  const { slice, aborted } = records;
  const abortedTransactions = options.isolation === "committed" ? aborted : null;
  return { ...empty, slice, abortedTransactions, tooLarge: slice === null };
}

function divergence(
  log: PartitionLog,
  { lastFetchedEpoch, offset }: ReadOptions,
  sourceEnd: EpochEnd | null,
): EpochEnd | null {
  if (lastFetchedEpoch === NO_LEADER_EPOCH) return null;
  const end = sourceEnd ?? epochEndOf(log, lastFetchedEpoch);
  if (end.endOffset === UNDEFINED_EPOCH_OFFSET || end.epoch === UNDEFINED_EPOCH) {
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `Could not determine the end offset of the last fetched epoch ${lastFetchedEpoch} from ` +
        `the request for partition ${log.name}`,
    );
  }
  if (offset < log.logStartOffset) {
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `Received request for offset ${offset} for partition ${log.name}, but we only have log ` +
        `segments in the range ${log.logStartOffset} to ${log.logEndOffset}.`,
    );
  }
  return end.epoch < lastFetchedEpoch || end.endOffset < offset ? end : null;
}

/**
 * Returns the end offset of a leader epoch (`endOffsetForEpoch`). Both fields are -1 if it is
 * unknown.
 */
export function epochEndOf(log: PartitionLog, epoch: number): EpochEnd {
  const end = log.leaderEpochs.endOffsetFor(epoch, log.logEndOffset);
  return end.endOffset === UNDEFINED_EPOCH_OFFSET
    ? { epoch: UNDEFINED_EPOCH, endOffset: UNDEFINED_EPOCH_OFFSET }
    : end;
}
