/**
 * Creates a point-in-time snapshot of all partitions of some topics, even while a broker appends,
 * compacts and enforces retention.
 *
 * All files are pinned first. A single request then fetches every partition's high watermark,
 * which the broker computes in one event loop iteration, and the pinned files are trimmed to the
 * records that were committed then. If a concurrent change interferes, the next round retries and
 * reuses the files that are already pinned. The source of a cluster snapshot's part instead fixes
 * the end offsets before the first round (ADR 84). The remote records of tiered topics are added last.
 */
import {
  CLEANUP_POLICY,
  GROUP_METADATA_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from "../../config/internal_topics.ts";
import { sumOf } from "../../lib/collections/sum.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { CorruptPartitionError, type TrimmedPartition, trimPartition } from "./trim_partition.ts";
import { computeChecksum } from "./inspect_segment_file.ts";
import {
  MANIFEST_FILE,
  SETTINGS_FILE,
  type SnapshotGroup,
  type SnapshotManifest,
  type SnapshotSettings,
  type SnapshotTopic,
  writeManifest,
} from "./manifest.ts";
import { listAllSegments, type PartitionFile } from "./partition_files.ts";
import { ConcurrentChangeError, PinnedPartition } from "./pinned_partition.ts";
import { type RemoteTopicsOptions, withRemoteRecords } from "./remote_topics.ts";
import { fillDirectory } from "./target_directory.ts";
import { hasRemoteStorage } from "./tiered_topics.ts";
import {
  committingProducers,
  cutTransactions,
  pinnedBatches,
  type TransactionCut,
} from "./transaction_cut.ts";

/** Maximum number of attempts to get end offsets that the pinned files cover. */
const ROUNDS_MAX = 20;

const OWN_FILES: readonly string[] = [SETTINGS_FILE, MANIFEST_FILE, `${MANIFEST_FILE}.tmp`];

/** A topic to include in the snapshot. */
export interface SourceTopic extends Omit<SnapshotTopic, "partitions"> {
  /** The leader epoch of each partition, indexed by partition. */
  readonly leaderEpochs: readonly number[];
  /** The partitions that a part of a cluster snapshot includes (default: all). */
  readonly localPartitions?: readonly number[];
}

export interface SourceSettings extends Omit<SnapshotSettings, "crc32c"> {
  /** The content of the settings file, or null if there are no settings. */
  readonly bytes: Uint8Array | null;
  readonly hasCredentials: boolean;
}

/** Offsets by topic and partition; keys are `TOPIC-N`. */
export type PartitionOffsets = ReadonlyMap<string, number>;

/**
 * Provides topic metadata and offsets, from a running broker or a stopped broker's data directory.
 * Each method throws `ConcurrentChangeError` if it should be retried.
 */
export interface SnapshotSource {
  /** Returns the current metadata of the selected topics. */
  topics(): Promise<readonly SourceTopic[]>;
  /** Returns the log start offsets. Those of a tiered topic can be below its first segment. */
  startOffsets(topics: readonly SourceTopic[]): Promise<PartitionOffsets>;
  /** Returns the last stable offsets. */
  endOffsets(topics: readonly SourceTopic[]): Promise<PartitionOffsets>;
  /** Returns the high watermarks, all from the same instant. */
  highWatermarks(topics: readonly SourceTopic[]): Promise<PartitionOffsets>;
  /** Returns a producer ID above all that have been assigned so far. */
  nextProducerId(): Promise<number>;
  /** Returns the groups that have configs, or undefined if the source cannot provide them. */
  groups(): Promise<readonly SnapshotGroup[] | undefined>;
  /** Returns `offsets.retention.minutes`, or undefined if it is unknown. */
  offsetsRetentionMinutes?(): Promise<number | undefined>;
}

/** Group configs are saved and restored together with the topic that stores the groups. */
export function includesGroups(topics: readonly SnapshotTopic[]): boolean {
  return topics.some(({ name }) => name === GROUP_METADATA_TOPIC);
}

export function mayBeCompacted(
  { configs, inheritedConfigs }: Pick<SnapshotTopic, "configs" | "inheritedConfigs">,
): boolean {
  const policy = { ...inheritedConfigs, ...configs }[CLEANUP_POLICY];
  return policy?.includes("compact") ?? true;
}

/** The snapshot cannot be created. The message gives the cause and a possible fix. */
export class SnapshotError extends Error {
  override name = "SnapshotError";
}

export const CLUSTER_REMEDY =
  "to back up a cluster, run `takhin snapshot create --part` on every running broker";

export function importedTopicError(topic: string): SnapshotError {
  return new SnapshotError(
    `topic ${topic} has no local records, because this read-only cluster serves it from the ` +
      "object store; select only local topics with --topics, or take the snapshot on the source cluster",
  );
}

export interface CreateOptions {
  readonly files: FileSystem;
  readonly random: Random;
  readonly source: SnapshotSource;
  /** Topics of the source to omit. */
  readonly excludedTopics?: readonly string[];
  readonly store?: RemoteTopicsOptions["store"];
  readonly logDirs: readonly string[];
  /** The destination directory, which must be empty or not exist. */
  readonly directory: string;
  readonly about: Omit<SnapshotManifest, "topics" | "groups" | "nextProducerId" | "settings">;
  readonly readSettings?: (topics: readonly SnapshotTopic[]) => Promise<SourceSettings>;
  readonly backoff: () => Promise<void>;
  /** Called with a description of each step before it starts. */
  readonly onStep: (step: string) => void;
  /** Called with the bytes that were pinned and then, starting with 0 again, with those that were checked. */
  readonly onBytes?: (bytes: number, totalBytes: number | null) => void;
}

export interface CreatedSnapshot {
  readonly topics: readonly SnapshotTopic[];
  readonly linkedBytes: number;
  readonly copiedBytes: number;
}

/**
 * Creates a snapshot. Throws `SnapshotError` if the directory is unusable or the partitions keep
 * changing, `CorruptPartitionError` if a log is corrupt, and `RemoteRecordsError`. Errors of the
 * source and the file system are propagated. On any error, the partial snapshot is removed.
 */
export async function createSnapshot(options: CreateOptions): Promise<CreatedSnapshot> {
  const { files, directory, logDirs, source, about } = options;
  validateDestination(files, directory, logDirs);
  const creator = new SnapshotCreator(options);
  const isOwn = (name: string): boolean => OWN_FILES.includes(name) || creator.hasPinned(name);
  const notEmptyError = (): Error =>
    new SnapshotError(
      `${directory} is not empty; choose an empty or new directory for the snapshot`,
    );
  return await fillDirectory({ ...options, isOwn, notEmptyError }, async () => {
    const local = await creator.run();
    // Fetched after the end offsets, so it is above every producer ID in the snapshot.
    const nextProducerId = await source.nextProducerId();
    const { topics } = local;
    const groups = includesGroups(topics) ? await source.groups() : undefined;
    const read = await options.readSettings?.(topics);
    const offsetsRetentionMinutes = groups && await source.offsetsRetentionMinutes?.();
    const settings = read && writeSettings(options, { ...read, offsetsRetentionMinutes });
    // The download can take hours, so the settings are read before it.
    const { topics: completed, downloadedBytes } = await withRemoteRecords(topics, options);
    writeManifest(files, directory, {
      ...about,
      nextProducerId,
      topics: completed,
      groups,
      settings,
    });
    return { ...local, topics: completed, copiedBytes: local.copiedBytes + downloadedBytes };
  });
}

function writeSettings(
  { files, directory }: CreateOptions,
  { bytes, hasCredentials: _, ...settings }: SourceSettings,
): SnapshotSettings {
  if (bytes === null) return settings;
  const path = joinPath(directory, SETTINGS_FILE);
  const file = files.openWrite(path);
  try {
    file.writeAt(bytes, 0);
    file.sync();
  } finally {
    file.close();
  }
  return { ...settings, crc32c: computeChecksum(files, path) };
}

function validateDestination(
  files: FileSystem,
  directory: string,
  logDirs: readonly string[],
): void {
  const path = `${files.absolutePath(directory)}/`;
  const parent = logDirs.find((logDir) => path.startsWith(`${files.absolutePath(logDir)}/`));
  if (parent !== undefined) {
    throw new SnapshotError(
      `${directory} is inside the log directory ${parent}; choose a directory outside it`,
    );
  }
}

interface SnapshotPoint {
  readonly topics: readonly SourceTopic[];
  readonly starts: PartitionOffsets;
  readonly stable: PartitionOffsets;
  /** The high watermarks. */
  readonly ends: PartitionOffsets;
}

class SnapshotCreator {
  /** Keyed by `TOPIC-N` and topic ID. */
  private readonly pinned = new Map<string, PinnedPartition>();
  private committing: ReadonlySet<number> | null = null;
  /** Only for a part: the segments from before its cut, which show whether the cleaner ran since. */
  private readonly listed: ReadonlyMap<string, readonly PartitionFile[]>;

  constructor(private readonly options: CreateOptions) {
    const { files, logDirs, about } = options;
    this.listed = about.part === undefined ? new Map() : listAllSegments(files, logDirs);
  }

  hasPinned(directoryName: string): boolean {
    return this.pinned.values().some(({ name }) => name === directoryName);
  }

  async run(): Promise<CreatedSnapshot> {
    const point = await this.findPoint();
    const { topics, starts } = point;
    let linkedBytes = 0;
    let copiedBytes = 0;
    const totalBytes = sumOf(this.pinned.values(), pinnedBytes);
    let checkedBytes = 0;
    this.options.onBytes?.(0, totalBytes);
    const snapshotTopics = topics.map((topic): SnapshotTopic => ({
      name: topic.name,
      id: topic.id,
      configs: topic.configs,
      ...topic.inheritedConfigs && { inheritedConfigs: topic.inheritedConfigs },
      ...topic.clusterOffsets && { clusterOffsets: topic.clusterOffsets },
      partitions: listPartitions([topic]).map(([, partition]) => {
        const name = `${topic.name}-${partition}`;
        const logStartOffset = starts.get(name)!;
        const startOffset = hasRemoteStorage(topic.configs)
          ? Math.max(logStartOffset, this.partition(topic, partition).logs[0].found.baseOffset)
          : logStartOffset;
        const remote = logStartOffset < startOffset && { remoteStartOffset: logStartOffset };
        const cut = this.cut(this.partition(topic, partition), point);
        const committing = cut.committing.length > 0 && { committingProducers: cut.committing };
        // The log start offset may be above the last stable offset.
        const endOffset = Math.max(startOffset, cut.endOffset);
        const compacted = topic.clusterOffsets &&
          { compactedOffsetMax: this.compactedOffsetMax(topic, partition) };
        checkedBytes += pinnedBytes(this.partition(topic, partition));
        const trimmed = this.trim(topic, partition, startOffset, endOffset);
        this.options.onBytes?.(checkedBytes, totalBytes);
        linkedBytes += trimmed.linkedBytes;
        copiedBytes += trimmed.copiedBytes;
        const { records, files } = trimmed;
        return {
          partition,
          leaderEpoch: topic.leaderEpochs[partition],
          startOffset,
          ...remote,
          endOffset,
          ...committing,
          ...compacted,
          records,
          files,
        };
      }),
    }));
    return { topics: snapshotTopics, linkedBytes, copiedBytes };
  }

  private compactedOffsetMax(topic: SourceTopic, partition: number): number {
    const pinned = this.partition(topic, partition);
    const { stableOffset } = topic.clusterOffsets![partition];
    return withPartitionName(
      pinned,
      () => pinned.compactedOffsetMax(this.listed.get(pinned.name), stableOffset),
    );
  }

  private cut(pinned: PinnedPartition, point: SnapshotPoint): TransactionCut {
    const stable = point.stable.get(pinned.name)!;
    const end = point.ends.get(pinned.name)!;
    const unstable = pinnedBatches(this.options.files, pinned, stable, end);
    const isCommitting = (id: number): boolean =>
      (this.committing ??= this.readCommitting(point)).has(id);
    return withPartitionName(pinned, () => cutTransactions(unstable, end, isCommitting));
  }

  private readCommitting({ topics, ends }: SnapshotPoint): Set<number> {
    const states = listPartitions(topics.filter(({ name }) => name === TRANSACTION_STATE_TOPIC));
    return new Set(states.flatMap(([topic, partition]) => {
      const pinned = this.partition(topic, partition);
      const batches = pinnedBatches(this.options.files, pinned, 0, ends.get(pinned.name)!);
      return withPartitionName(pinned, () => committingProducers(batches));
    }));
  }

  private trim(
    topic: SourceTopic,
    partition: number,
    start: number,
    end: number,
  ): TrimmedPartition {
    const { files, onStep } = this.options;
    const pinned = this.partition(topic, partition);
    onStep(`checking ${pinned.name}`);
    return withPartitionName(pinned, () => trimPartition(files, pinned, start, end));
  }

  private async findPoint(): Promise<SnapshotPoint> {
    for (let round = 1;; round++) {
      try {
        return await this.tryPoint();
      } catch (error) {
        if (!(error instanceof ConcurrentChangeError)) throw error;
        if (round === ROUNDS_MAX) {
          const reason = `${error.message} (gave up after ${ROUNDS_MAX} attempts)`;
          throw new SnapshotError(`Cannot create a consistent snapshot: ${reason}`);
        }
      }
      await this.options.backoff();
    }
  }

  private async includedTopics(): Promise<SourceTopic[]> {
    const { source, excludedTopics = [] } = this.options;
    return (await source.topics()).filter(({ name }) => !excludedTopics.includes(name));
  }

  private async tryPoint(): Promise<SnapshotPoint> {
    const { source, onStep, onBytes } = this.options;
    const before = await this.includedTopics();
    this.unpinAllExcept(before);
    let bytes = 0;
    onBytes?.(bytes, null);
    // Compacted topics are pinned first. A part's end offsets are already fixed, and compaction
    // beyond them would make it unusable.
    const compactedFirst = [
      ...before.filter((topic) => mayBeCompacted(topic)),
      ...before.filter((topic) => !mayBeCompacted(topic)),
    ];
    for (const [topic, partition] of listPartitions(compactedFirst)) {
      onStep(`pinning ${topic.name}-${partition}`);
      await this.partition(topic, partition).pin();
      bytes += pinnedBytes(this.partition(topic, partition));
      onBytes?.(bytes, null);
    }
    onStep("fetching the end offsets of all partitions");
    const starts = await source.startOffsets(before);
    const stable = await source.endOffsets(before);
    const ends = await source.highWatermarks(before);
    const topics = await this.includedTopics();
    requireUnchanged(before, topics);
    for (const [topic, partition] of listPartitions(topics)) {
      const pinned = this.partition(topic, partition);
      if (withPartitionName(pinned, () => pinned.covers(ends.get(pinned.name)!))) continue;
      throw new ConcurrentChangeError(`${pinned.name} is being rolled and compacted too quickly`);
    }
    return { topics, starts, stable, ends };
  }

  /** Unpins partitions that were deleted or re-created. */
  private unpinAllExcept(topics: readonly SourceTopic[]): void {
    const keys = new Set(listPartitions(topics).map(([topic, i]) => keyOf(topic, i)));
    for (const [key, partition] of this.pinned) {
      if (keys.has(key)) continue;
      this.options.files.remove(joinPath(this.options.directory, partition.name));
      this.pinned.delete(key);
    }
  }

  private partition(topic: SourceTopic, partition: number): PinnedPartition {
    const key = keyOf(topic, partition);
    const existing = this.pinned.get(key);
    if (existing !== undefined) return existing;
    const { files, logDirs, backoff } = this.options;
    const directory = joinPath(this.options.directory, `${topic.name}-${partition}`);
    files.createDirectory(directory);
    const at = { topic: topic.name, partition };
    const pinned = new PinnedPartition({
      files,
      logDirs,
      partition: at,
      topicId: topic.id,
      directory,
      backoff,
    });
    this.pinned.set(key, pinned);
    return pinned;
  }
}

function pinnedBytes({ logs }: PinnedPartition): number {
  return sumOf(logs, ({ found }) => found.size);
}

/** Adds the partition name to a corruption error. */
function withPartitionName<T>(partition: PinnedPartition, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error;
    throw new CorruptPartitionError(`${partition.name} is corrupt: ${error.message}`);
  }
}

function keyOf(topic: SourceTopic, partition: number): string {
  return `${topic.name}-${partition} ${topic.id}`;
}

function listPartitions(topics: readonly SourceTopic[]): [topic: SourceTopic, partition: number][] {
  return topics.flatMap((topic) =>
    Array.from(
      topic.localPartitions ?? topic.leaderEpochs.keys(),
      (i): [SourceTopic, number] => [topic, i],
    )
  );
}

/** The topics must be the same before and after, or the offsets may be another topic's. */
function requireUnchanged(before: readonly SourceTopic[], after: readonly SourceTopic[]): void {
  const keys = (topics: readonly SourceTopic[]) =>
    listPartitions(topics).map(([topic, partition]) => keyOf(topic, partition)).sort();
  if (keys(before).join() === keys(after).join()) return;
  throw new ConcurrentChangeError("topics were created, altered or deleted during the snapshot");
}
