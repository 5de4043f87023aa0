/**
 * Taking a snapshot of topics: all their partitions at one moment, also while a broker writes to
 * them, compacts them, and deletes what is old.
 *
 * First all files are held fast, then the broker is asked in one request up to where each partition
 * is committed, which it answers in one turn. What is held is cut there. Where something came in
 * between, the next round asks again; what is held already stays.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { type CutFiles, cutPartition, DamagedPartitionError } from "./trim_partition.ts";
import { type SnapshotManifest, type SnapshotTopic, writeManifest } from "./manifest.ts";
import { ChangedMeanwhileError, PinnedPartition } from "./pinned_partition.ts";

/** How often a common end of all partitions is asked for until what is held reaches it. */
const ROUNDS_MAX = 20;

/** A topic of which a snapshot is to be taken. */
export interface SourceTopic {
  readonly name: string;
  readonly id: string;
  readonly configs: Readonly<Record<string, string>>;
  /** The epoch of each partition's leader, by partition. */
  readonly leaderEpochs: readonly number[];
}

/** Offsets by topic and partition; keys are `TOPIC-N`. */
export type PartitionOffsets = ReadonlyMap<string, number>;

/**
 * Who knows the topics: a broker that serves them, or the folder of one that was stopped. Each of
 * these throws `ChangedMeanwhileError` where it is worth asking again.
 */
export interface SnapshotSource {
  /** The chosen topics as they are now. */
  topics(): Promise<readonly SourceTopic[]>;
  /** Where the partitions of these topics begin. */
  startOffsets(topics: readonly SourceTopic[]): Promise<PartitionOffsets>;
  /** Up to where they are committed, transactions included, all at one moment. */
  endOffsets(topics: readonly SourceTopic[]): Promise<PartitionOffsets>;
  /** A producer id that is larger than all that were handed out until now. */
  nextProducerId(): Promise<number>;
}

/** A snapshot cannot be taken; the message says why, and what may help. */
export class SnapshotError extends Error {
  override name = "SnapshotError";
}

export interface CreateOptions {
  readonly files: FileSystem;
  readonly source: SnapshotSource;
  readonly logDirs: readonly string[];
  /** Where the snapshot goes: a folder that is empty, or not there yet. */
  readonly folder: string;
  readonly about: Omit<SnapshotManifest, "topics" | "nextProducerId">;
  readonly pause: () => Promise<void>;
  /** Told what is done next, in words. */
  readonly onStep: (step: string) => void;
}

export interface CreatedSnapshot {
  readonly topics: readonly SnapshotTopic[];
  readonly linkedBytes: number;
  readonly copiedBytes: number;
}

/**
 * Takes a snapshot. Throws `SnapshotError` where the folder cannot be used or the partitions do not
 * come to rest, `DamagedPartitionError` for a log that is damaged, what the source throws besides, and
 * the errors of the file system. What was made of the snapshot until then is removed.
 */
export async function createSnapshot(options: CreateOptions): Promise<CreatedSnapshot> {
  const { files, folder, logDirs, source, about } = options;
  requireUsable(files, folder, logDirs);
  files.makeDirectory(folder);
  try {
    const created = await new Creation(options).run();
    // Asked for after the cut, which no batch of a later producer is below.
    const nextProducerId = await source.nextProducerId();
    writeManifest(files, folder, { ...about, nextProducerId, topics: created.topics });
    return created;
  } catch (error) {
    for (const { name } of files.list(folder)) files.remove(joinPath(folder, name));
    throw error;
  }
}

function requireUsable(files: FileSystem, folder: string, logDirs: readonly string[]): void {
  const path = `${files.absolutePath(folder)}/`;
  const within = logDirs.find((logDir) => path.startsWith(`${files.absolutePath(logDir)}/`));
  if (within !== undefined) {
    throw new SnapshotError(
      `${folder} lies in ${within}, where only logs may; name another folder`,
    );
  }
  if (files.exists(folder) && files.list(folder).length > 0) {
    throw new SnapshotError(`${folder} is not empty; name a folder for this snapshot alone`);
  }
}

interface Cut {
  readonly topics: readonly SourceTopic[];
  readonly starts: PartitionOffsets;
  readonly ends: PartitionOffsets;
}

class Creation {
  /** By `TOPIC-N` and topic id. */
  private readonly pinned = new Map<string, PinnedPartition>();

  constructor(private readonly options: CreateOptions) {}

  async run(): Promise<CreatedSnapshot> {
    const { topics, starts, ends } = await this.findCut();
    let linkedBytes = 0;
    let copiedBytes = 0;
    const taken = topics.map((topic): SnapshotTopic => ({
      name: topic.name,
      id: topic.id,
      configs: topic.configs,
      partitions: topic.leaderEpochs.map((leaderEpoch, partition) => {
        const name = `${topic.name}-${partition}`;
        // Records may have been deleted up to beyond the last stable offset.
        const startOffset = starts.get(name)!;
        const endOffset = Math.max(startOffset, ends.get(name)!);
        const cut = this.cut(topic, partition, startOffset, endOffset);
        linkedBytes += cut.linkedBytes;
        copiedBytes += cut.copiedBytes;
        const { records, files } = cut;
        return { partition, leaderEpoch, startOffset, endOffset, records, files };
      }),
    }));
    return { topics: taken, linkedBytes, copiedBytes };
  }

  private cut(topic: SourceTopic, partition: number, start: number, end: number): CutFiles {
    const { files, onStep } = this.options;
    const pinned = this.partition(topic, partition);
    onStep(`checking ${pinned.name}`);
    return naming(pinned, () => cutPartition(files, pinned, start, end));
  }

  private async findCut(): Promise<Cut> {
    for (let round = 1;; round++) {
      try {
        return await this.tryCut();
      } catch (error) {
        if (!(error instanceof ChangedMeanwhileError)) throw error;
        if (round === ROUNDS_MAX) {
          const why = `${error.message}; that was the last of ${ROUNDS_MAX} attempts`;
          throw new SnapshotError(`No moment is found for the snapshot: ${why}`);
        }
      }
      await this.options.pause();
    }
  }

  private async tryCut(): Promise<Cut> {
    const { source, onStep } = this.options;
    const before = await source.topics();
    this.keepOnly(before);
    for (const [topic, partition] of partitionsOf(before)) {
      onStep(`taking ${topic.name}-${partition}`);
      await this.partition(topic, partition).pin();
    }
    onStep("asking for the ends of all partitions");
    const starts = await source.startOffsets(before);
    const ends = await source.endOffsets(before);
    const topics = await source.topics();
    requireSame(before, topics);
    for (const [topic, partition] of partitionsOf(topics)) {
      const pinned = this.partition(topic, partition);
      if (naming(pinned, () => pinned.reaches(ends.get(pinned.name)!))) continue;
      throw new ChangedMeanwhileError(`${pinned.name} is written, rolled and compacted too fast`);
    }
    return { topics, starts, ends };
  }

  /** Gives up what is held of partitions that are not there any more, or are others now. */
  private keepOnly(topics: readonly SourceTopic[]): void {
    const keys = new Set(partitionsOf(topics).map(([topic, i]) => keyOf(topic, i)));
    for (const [key, partition] of this.pinned) {
      if (keys.has(key)) continue;
      this.options.files.remove(joinPath(this.options.folder, partition.name));
      this.pinned.delete(key);
    }
  }

  private partition(topic: SourceTopic, partition: number): PinnedPartition {
    const key = keyOf(topic, partition);
    const known = this.pinned.get(key);
    if (known !== undefined) return known;
    const { files, logDirs, pause } = this.options;
    const folder = joinPath(this.options.folder, `${topic.name}-${partition}`);
    files.makeDirectory(folder);
    const at = { topic: topic.name, partition };
    const pinned = new PinnedPartition({
      files,
      logDirs,
      partition: at,
      topicId: topic.id,
      folder,
      pause,
    });
    this.pinned.set(key, pinned);
    return pinned;
  }
}

/** Has damage say which partition has it. */
function naming<T>(partition: PinnedPartition, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error;
    throw new DamagedPartitionError(`${partition.name} is damaged: ${error.message}`);
  }
}

function keyOf(topic: SourceTopic, partition: number): string {
  return `${topic.name}-${partition} ${topic.id}`;
}

function partitionsOf(topics: readonly SourceTopic[]): [topic: SourceTopic, partition: number][] {
  return topics.flatMap((topic) =>
    topic.leaderEpochs.map((_, i): [SourceTopic, number] => [topic, i])
  );
}

/** The topics must be the same before and after, or the offsets may be another topic's. */
function requireSame(before: readonly SourceTopic[], after: readonly SourceTopic[]): void {
  const keys = (topics: readonly SourceTopic[]) =>
    topics.map(({ name, id, leaderEpochs }) => `${name} ${id} ${leaderEpochs.length}`).sort();
  if (keys(before).join() === keys(after).join()) return;
  throw new ChangedMeanwhileError("topics were made, altered or deleted meanwhile");
}
