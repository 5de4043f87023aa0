/**
 * Opening a partition's folder: a new one is made, an existing one is checked.
 *
 * What is quick is done here: after an orderly stop the names and sizes of files, the end of the active
 * segment and the newest producer snapshot say all. Where more has to be read, after an unclean stop or
 * for an index that is missing, opening comes to a `RecoveryJob`, and is repeated with its result.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { CorruptIndexError } from "../segment/index_entries.ts";
import { LeaderEpochs } from "./leader_epochs.ts";
import { PartitionLog } from "./log.ts";
import type { LogEnvironment, LogState } from "./log_environment.ts";
import type { LogConfig } from "./log_config.ts";
import { LogSegments } from "../segment/log_segments.ts";
import {
  isPartitionMetadataTorn,
  LEADER_EPOCH_CHECKPOINT,
  MalformedFileError,
  PARTITION_METADATA,
  readPartitionMetadata,
  writePartitionMetadata,
} from "../text_formats.ts";
import { removeOrphanedIndexes, requireSegments } from "./missing_segments.ts";
import { createLog } from "./new_log.ts";
import { ProducerState } from "../producer/producer_state.ts";
import { DamagedLogError, remedyFor } from "../recovery/damage.ts";
import { recoverLog } from "../recovery/recover_log.ts";
import type { RecoveryJob, RecoveryResult } from "../recovery/recovery.ts";
import type { Segment } from "../segment/segment.ts";
import {
  offsetFileName,
  segmentBaseOffsets,
  SWAP_SUFFIX,
  TXN_INDEX_SUFFIX,
} from "../segment/file_names.ts";
import { describeRebuild } from "../segment/segment_indexes.ts";
import { isTailValid, readEnd, readNextOffset, type SegmentEnd } from "../segment/segment_scan.ts";
import { completeSwaps, isLeftover } from "./swap_recovery.ts";
import {
  CLUSTER_METADATA_TOPIC,
  partitionDirectoryName,
  type TopicPartition,
} from "../topic_partition.ts";

export interface LoadOptions {
  readonly partition: TopicPartition;
  /** The partition's own folder. */
  readonly directory: string;
  readonly topicId: string;
  readonly config: LogConfig;
  /** Whether the folder above was closed in order. */
  readonly clean: boolean;
  readonly logStartOffset: number;
  /** See `RecoveryJob`. */
  readonly hasCopies?: boolean;
  /** See `RecoveryJob`. */
  readonly isReplicated?: boolean;
  readonly recoveryPoint: number;
  readonly highWatermark: number;
  /** Told in words what recovery did. */
  readonly report: (message: string) => void;
}

/**
 * Loads a partition's log, making its folder where there is none, and recovers it where it has to be.
 * Throws `MalformedFileError` where the folder is another topic's or cannot be understood, and
 * `DamagedLogError` where batches are damaged that whole ones follow.
 */
export function loadLog(environment: LogEnvironment, options: LoadOptions): PartitionLog {
  const loaded = tryLoadLog(environment, options);
  if (loaded instanceof PartitionLog) return loaded;
  const result = recoverLog(environment.files, loaded, { tell() {}, isAborted: () => false });
  return loadRecovered(environment, options, result);
}

/** The same where it needs no recovery; otherwise what is to be recovered first. */
export function tryLoadLog(
  environment: LogEnvironment,
  options: LoadOptions,
): PartitionLog | RecoveryJob {
  const { files } = environment;
  files.makeDirectory(options.directory);
  // One listing is much cheaper than probing for each file that may be missing.
  const names = fileNames(files, options.directory);
  if (names.size === 0) return createLog(environment, options);
  if (options.isReplicated) requireSegments(files, names, options);
  const folder = openFolder(environment, options, names);
  const { unsafe, end } = checkFolder(folder, options);
  if (unsafe.length > 0) return recoveryJob(environment, folder, options, unsafe);
  const state = completeState(environment, folder, options, end);
  // The snapshot is missing or damaged that an orderly stop leaves.
  if (state.producerState.endOffset < state.logEndOffset) {
    return recoveryJob(environment, folder, options, []);
  }
  return openLog(environment, options, state);
}

/**
 * The same after recovery. Throws `DamagedLogError` where that came to no good end.
 */
export function loadRecovered(
  environment: LogEnvironment,
  options: LoadOptions,
  { damage, reports, recalled, rewritten }: RecoveryResult,
): PartitionLog {
  if (damage !== null) throw new DamagedLogError(damage);
  for (const report of reports) options.report(report);
  const names = fileNames(environment.files, options.directory);
  const folder = openFolder(environment, options, names, rewritten);
  const state = completeState(environment, folder, options);
  state.producerState.remember(recalled);
  return openLog(environment, options, state);
}

function openLog(
  environment: LogEnvironment,
  { partition, topicId }: LoadOptions,
  state: LogState & { readonly hasLostEpochs: boolean },
): PartitionLog {
  const log = new PartitionLog(environment, partition, topicId, state);
  if (state.hasLostEpochs) log.syncs.leaderEpochsBeforeAcks();
  return log;
}

/** A partition's folder without leftovers, its segments in order, and what is odd about them. */
interface LogFolder {
  readonly segments: LogSegments;
  readonly leaderEpochs: LeaderEpochs;
  /** The base offsets of segments whose indexes are missing or no indexes. */
  readonly unindexed: readonly number[];
  /** Whether `partition.metadata` was there already. */
  readonly hadTopicId: boolean;
}

/** `rewritten` are the base offsets of segments whose indexes are known to be right. */
function openFolder(
  environment: LogEnvironment,
  options: LoadOptions,
  names: ReadonlySet<string>,
  rewritten: readonly number[] = [],
): LogFolder {
  const { directory, config, report } = options;
  const { files } = environment;
  const hadTopicId = claimDirectory(files, names, options);
  if (!names.has(LEADER_EPOCH_CHECKPOINT)) {
    files.openWrite(joinPath(directory, LEADER_EPOCH_CHECKPOINT)).close();
  }
  const leaderEpochs = withRemedy(directory, () => new LeaderEpochs(files, directory));
  const segments = new LogSegments(environment, directory, config);
  const nextOffsetOf = (baseOffset: number) =>
    readNextOffset(segments.make(baseOffset, SWAP_SUFFIX).open());
  if ([...names].some(isLeftover)) {
    completeSwaps(files, directory, nextOffsetOf, report);
    names = fileNames(files, directory);
  }
  removeOrphanedIndexes(files, directory, names);
  const unindexed = openSegments(names, segments, options, rewritten);
  return { segments, leaderEpochs, unindexed, hadTopicId };
}

function fileNames(files: FileSystem, directory: string): Set<string> {
  return new Set(files.list(directory).map(({ name }) => name));
}

/** Reads a file; where that is damaged, whoever is told is told as well what to do. */
function withRemedy<T>(directory: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof MalformedFileError)) throw error;
    throw new MalformedFileError(`${error.message}; ${remedyFor(directory)}`);
  }
}

/** Checks that the directory belongs to the topic and returns true, or records that it now does. */
function claimDirectory(
  files: FileSystem,
  names: ReadonlySet<string>,
  { directory, topicId, partition }: LoadOptions,
): boolean {
  // No other topic ever has the metadata log's name, so its topic ID can always be restored.
  const isMissing = !names.has(PARTITION_METADATA) ||
    (partition.topic === CLUSTER_METADATA_TOPIC && isPartitionMetadataTorn(files, directory));
  if (isMissing) {
    writePartitionMetadata(files, directory, topicId);
    return false;
  }
  const recorded = withRemedy(directory, () => readPartitionMetadata(files, directory));
  if (recorded !== topicId) {
    throw new MalformedFileError(
      `${directory} belongs to topic id ${recorded}, not ${topicId}; move it away to start anew`,
    );
  }
  return true;
}

/** Opens the segments. Returns the base offsets of those that need new indexes. */
function openSegments(
  names: ReadonlySet<string>,
  segments: LogSegments,
  { clean, report }: LoadOptions,
  rewritten: readonly number[],
): number[] {
  const unindexed: number[] = [];
  const isRewritten = new Set(rewritten);
  const baseOffsets = segmentBaseOffsets(names);
  segments.open(baseOffsets);
  let at = 0;
  for (const segment of segments) {
    const { baseOffset, indexes, transactionIndex } = segment;
    const nextBase = baseOffsets[++at] ?? Infinity;
    try {
      if (isRewritten.has(baseOffset)) segment.noteIndexesWritten();
      else {
        indexes.checkFiles();
        indexes.distrust(nextBase);
        // The end of the log is asked for at once; after a kill its indexes are built anew anyway.
        if (clean && segment === segments.active) indexes.check();
      }
      if (names.has(offsetFileName(baseOffset, TXN_INDEX_SUFFIX))) {
        transactionIndex.check(baseOffset);
      }
    } catch (error) {
      unindexed.push(rebuilt(error, baseOffset, report));
    }
  }
  return unindexed;
}

/** Tells that the indexes of a segment are built anew, for what is wrong with one of them. */
function rebuilt(error: unknown, baseOffset: number, report: (message: string) => void): number {
  if (!(error instanceof CorruptIndexError)) throw error;
  report(describeRebuild(error, baseOffset));
  return baseOffset;
}

/**
 * The base offsets of segments that have to be read before the log can be used, ascending, and where
 * the log ends, if that could be found.
 */
function checkFolder(
  { segments, unindexed, leaderEpochs }: LogFolder,
  { clean, recoveryPoint, logStartOffset, isReplicated, report }: LoadOptions,
): { unsafe: number[]; end?: SegmentEnd } {
  if (segments.count === 0) return { unsafe: [] };
  const { active, baseOffsets } = segments;
  const isIndexed = !unindexed.includes(active.baseOffset);
  const end = isIndexed ? findEnd(segments, isReplicated) : undefined;
  const isWhole = end?.position === active.size;
  // Without its epochs a follower cannot detect divergence, so they are rebuilt from the batches.
  const hasRecords = (end?.nextOffset ?? Infinity) > Math.max(logStartOffset, baseOffsets[0]);
  const isFsynced = hasRecords && (clean || recoveryPoint > baseOffsets[0]);
  if (isReplicated && isFsynced && !leaderEpochs.latest) return { unsafe: [...baseOffsets], end };
  if (clean) {
    const unsafe = [...unindexed];
    if (isWhole) unsafe.push(...checkEnd(active, end, report));
    else if (isIndexed) unsafe.push(active.baseOffset);
    return { unsafe, end };
  }
  if (isWhole && unindexed.length === 0 && isUntouched(segments, end, recoveryPoint)) {
    return { unsafe: [], end };
  }
  const first = Math.max(0, baseOffsets.findLastIndex((base) => base <= recoveryPoint));
  const isUnsafe = (base: number, i: number) => i >= first || unindexed.includes(base);
  return { unsafe: baseOffsets.filter(isUnsafe), end };
}

/** What can be said of the last segment's indexes only once its end is known. */
function checkEnd(
  { indexes, baseOffset }: Segment,
  { nextOffset }: SegmentEnd,
  report: (message: string) => void,
): number[] {
  try {
    indexes.distrust(nextOffset);
    indexes.check();
    return [];
  } catch (error) {
    return [rebuilt(error, baseOffset, report)];
  }
}

/** Where the last segment ends; undefined where that cannot be found for damage. */
function findEnd({ active }: LogSegments, isReplicated = false): SegmentEnd | undefined {
  return unlessCorrupt(() => {
    active.indexes.check();
    // A replica must not rejoin the ISR with a corrupt tail that it could fetch again.
    return !isReplicated || isTailValid(active) ? readEnd(active) : undefined;
  });
}

/** Whether nothing was written since everything was brought to the device, indexes included. */
function isUntouched({ active }: LogSegments, end: SegmentEnd, recoveryPoint: number): boolean {
  if (active.baseOffset > recoveryPoint || end.nextOffset !== recoveryPoint) return false;
  // Indexes may know records that a power loss has taken, or have zeros for them.
  active.indexes.distrust(recoveryPoint);
  return unlessCorrupt(() => {
    active.indexes.check();
    return true;
  }) ?? false;
}

/** What `read` finds; undefined where what it meets makes no sense. */
function unlessCorrupt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof CorruptBatchError || error instanceof CorruptIndexError)) throw error;
  }
}

function recoveryJob(
  { clock }: LogEnvironment,
  { segments }: LogFolder,
  options: LoadOptions,
  scanned: readonly number[],
): RecoveryJob {
  const { partition, directory, config, clean, recoveryPoint, logStartOffset } = options;
  const { hasCopies = false } = options;
  const isScanned = new Set(scanned);
  segments.close(); // Whoever recovers them opens them anew.
  return {
    partition,
    directory,
    baseOffsets: segments.baseOffsets,
    scanned,
    bytes: [...segments].reduce(
      (sum, { baseOffset, size }) => isScanned.has(baseOffset) ? sum + size : sum,
      0,
    ),
    recoveryPoint: clean ? Infinity : recoveryPoint,
    logStartOffset,
    hasCopies,
    indexIntervalBytes: config.indexIntervalBytes,
    segmentIndexBytes: config.segmentIndexBytes,
    producerIdExpirationMs: config.producerIdExpirationMs,
    nowMs: clock.now(),
  };
}

/** What a log is made of whose files are as they have to be. */
function completeState(
  { files, clock }: LogEnvironment,
  { segments, leaderEpochs, hadTopicId }: LogFolder,
  options: LoadOptions,
  end?: SegmentEnd,
) {
  const { directory, partition, config } = options;
  let logEndOffset = end?.nextOffset ?? -1;
  if (end === undefined && segments.count > 0) logEndOffset = readNextOffset(segments.active);
  if (logEndOffset < options.logStartOffset) {
    if (segments.count > 0) {
      options.report(`log ends at ${logEndOffset}, before its start ${options.logStartOffset}`);
    }
    segments.deleteAfter(0);
    segments.add(segments.make(options.logStartOffset).create());
    logEndOffset = options.logStartOffset;
  }
  const logStartOffset = Math.max(options.logStartOffset, segments.first.baseOffset);
  leaderEpochs.truncateFromEnd(logEndOffset);
  const hasLostEpochs = !leaderEpochs.isWritten;
  leaderEpochs.truncateFromStart(logStartOffset);
  const producerState = new ProducerState(files, directory, partitionDirectoryName(partition));
  producerState.removeStraySnapshots(new Set(segments.baseOffsets));
  producerState.reload(logStartOffset, logEndOffset, clock.now(), config.producerIdExpirationMs);
  return {
    segments,
    logStartOffset,
    logEndOffset,
    recoveryPoint: options.clean ? logEndOffset : Math.min(options.recoveryPoint, logEndOffset),
    highWatermark: options.highWatermark,
    leaderEpochs,
    producerState,
    hasLostEpochs,
    isTopicIdDurable: hadTopicId &&
      (options.clean || options.recoveryPoint > segments.first.baseOffset),
  };
}
