/**
 * One partition on its way into a snapshot: its files are held fast first, by a second name or a
 * copy, so that whatever a broker does to its folder meanwhile costs nothing. Then it is known up to
 * where the log is committed, and the files are cut there.
 *
 * What is held was in the folder at one moment. Compaction removes a record for the sake of a later
 * one, so an older state of a segment never goes together with a newer state of one behind it: what
 * came behind later is only taken where no offset is missing in it, which compaction has not touched.
 */
import { errorCodeOf, type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { partitionDirectoryName, type TopicPartition } from "../topic_partition.ts";
import { batchesInFile } from "../segment/batches_in_file.ts";
import { copyBytes, tryLink } from "./copy_file.ts";
import { findFiles, type FoundFile } from "./partition_files.ts";

/** How often a folder is looked at until two looks agree. */
const LOOKS_MAX = 20;

/** What is looked at keeps changing, or has changed in between: it is worth another try. */
export class ChangedMeanwhileError extends Error {
  override name = "ChangedMeanwhileError";
}

export interface PinningOptions {
  readonly files: FileSystem;
  readonly logDirs: readonly string[];
  readonly partition: TopicPartition;
  readonly topicId: string;
  /** Where the partition's files go; it is there and empty. */
  readonly folder: string;
  /** Lets the broker go on for a moment. */
  readonly pause: () => Promise<void>;
}

/** What walking the batches of a segment has come to so far. */
interface Walked {
  position: number;
  nextOffset: number;
  /** Whether no offset is missing. */
  isDense: boolean;
  /** Whether transactions end in it, which its index of aborted ones may have to do with. */
  hasMarkers: boolean;
}

/** A file that is held. */
export interface HeldFile {
  readonly found: FoundFile;
  /** Where it is in the snapshot. */
  readonly path: string;
  /** Whether it is the broker's own file, under a second name. */
  readonly isLinked: boolean;
  /** What was copied of it so far, in bytes. */
  copied: number;
  readonly walked: Walked;
}

export class PinnedPartition {
  private readonly held = new Map<string, HeldFile>();

  constructor(private readonly options: PinningOptions) {}

  get name(): string {
    return partitionDirectoryName(this.options.partition);
  }

  /** What is held of the aborted transactions of a segment. */
  transactionIndexOf({ found }: HeldFile): HeldFile | undefined {
    return [...this.held.values()].find((held) =>
      !held.found.isLog && held.found.baseOffset === found.baseOffset
    );
  }

  private look(): FoundFile[] | null {
    const { files, logDirs, partition, topicId } = this.options;
    return findFiles(files, logDirs, partition, topicId);
  }

  /**
   * Holds all files as they are together at some moment of this call.
   * Throws `ChangedMeanwhileError` where the folder does not come to rest.
   */
  async pin(): Promise<void> {
    for (let looks = 0; looks < LOOKS_MAX; looks++) {
      const found = this.look();
      if (found !== null && this.holdAll(found)) {
        const again = this.look();
        if (again?.length === found.length && this.areInPlace(found, again)) return;
      }
      await this.options.pause();
    }
    throw new ChangedMeanwhileError(`the files of ${this.name} are gone or keep changing`);
  }

  private holdAll(found: readonly FoundFile[]): boolean {
    const names = new Set(found.map(({ name }) => name));
    for (const held of this.held.values()) if (!names.has(held.found.name)) this.drop(held);
    return found.every((file) => this.hold(file));
  }

  private areInPlace(files: readonly FoundFile[], found: readonly FoundFile[]): boolean {
    const inodes = new Map(found.map(({ name, inode }) => [name, inode]));
    return files.every(({ name, inode }) => inodes.get(name) === inode);
  }

  private drop({ found, path }: HeldFile): void {
    this.options.files.remove(path);
    this.held.delete(found.name);
  }

  /** Holds a file. Returns false where it is gone; another look then tells what came instead. */
  private hold(found: FoundFile): boolean {
    const { files, folder } = this.options;
    const known = this.held.get(found.name);
    try {
      if (known?.found.inode === found.inode) {
        if (!known.isLinked) this.copyRest(known, found.size);
        return true;
      }
      if (known !== undefined) this.drop(known);
      const path = joinPath(folder, found.name);
      const isLinked = tryLink(files, found.path, path);
      const walked = {
        position: 0,
        nextOffset: found.baseOffset,
        isDense: true,
        hasMarkers: false,
      };
      const held = { found, path, isLinked, copied: 0, walked };
      this.held.set(found.name, held);
      if (!isLinked) this.copyRest(held, found.size);
      return true;
    } catch (error) {
      if (errorCodeOf(error) === "ENOENT") return false;
      throw error;
    }
  }

  private copyRest(held: HeldFile, size: number): void {
    const { found, path } = held;
    held.copied = copyBytes(this.options.files, found.path, path, held.copied, size);
  }

  /** The segments that are held, ascending. */
  get logs(): HeldFile[] {
    return [...this.held.values()]
      .filter(({ found }) => found.isLog)
      .sort((a, b) => a.found.baseOffset - b.found.baseOffset);
  }

  /**
   * Whether what is held has everything below `endOffset`, an offset up to which the log was
   * committed at a moment after `pin`; what was rolled in between is held as well then. Where it has
   * not, the files have to be held anew, and a later end be asked for.
   */
  reaches(endOffset: number): boolean {
    const last = this.logs.at(-1)!;
    const { baseOffset } = last.found;
    if (baseOffset >= endOffset) return true;
    const { nextOffset, hasMarkers } = this.walk(last);
    if (nextOffset >= endOffset && !hasMarkers) return true;
    const found = this.look();
    if (found === null || !this.areInPlace([last.found], found)) return false;
    const newer = found.filter((file) =>
      file.baseOffset >= baseOffset && file.baseOffset < endOffset
    );
    if (!newer.every((file) => this.hold(file))) return false;
    const again = this.look();
    if (again === null || !this.areInPlace(newer, again)) return false;
    return this.extends(last, endOffset);
  }

  /** Whether segment follows segment from `last` up to the offset, none of them compacted. */
  private extends(last: HeldFile, endOffset: number): boolean {
    let { nextOffset } = this.walk(last);
    for (const log of this.logs) {
      if (log.found.baseOffset <= last.found.baseOffset) continue;
      if (log.found.baseOffset !== nextOffset) return false;
      const walked = this.walk(log);
      if (!walked.isDense) return false;
      nextOffset = walked.nextOffset;
    }
    return nextOffset >= endOffset;
  }

  /** Walks the batches of a file from where it was left. */
  private walk({ path, walked }: HeldFile): Walked {
    for (const { batch, position } of batchesInFile(this.options.files, path, walked.position)) {
      const isWhole = batch.recordCount === batch.lastOffsetDelta + 1;
      walked.isDense &&= isWhole && batch.baseOffset === walked.nextOffset;
      walked.hasMarkers ||= batch.isControl;
      walked.nextOffset = batch.nextOffset;
      walked.position = position + batch.size;
    }
    return walked;
  }

  /** Gives up what is held of segments that are not wanted. */
  release(isWanted: (held: HeldFile) => boolean): void {
    const wanted = new Set(this.logs.filter(isWanted).map(({ found }) => found.baseOffset));
    for (const held of this.held.values()) {
      if (!wanted.has(held.found.baseOffset)) this.drop(held);
    }
  }
}
