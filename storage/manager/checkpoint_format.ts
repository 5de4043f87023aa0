/**
 * The checksum and the copy of an offset checkpoint (ADR 40). The trailer consists of entries for
 * illegal topic names, which Kafka and earlier versions ignore and then drop. A well-formed file
 * without a trailer was therefore written by one of them, or by an offline tool.
 */
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { type FileSystem, isDiskFailure } from "../../lib/fs/files.ts";
import { tryReadInBackground } from "../checked_file.ts";
import {
  MalformedFileError,
  type OffsetsByPartition,
  parseOffsetCheckpoint,
  TRAILER_PREFIX,
} from "../text_formats.ts";

/** Appended to the name of a checkpoint. */
export const COPY_SUFFIX = ".copy";

const TRAILER_ENTRIES = 2;
const TRAILER = /\ntakhin\+sequence(\S*) ([01]) (\d+)\n(takhin\+crc32c\1 0 (\d+)\n)$/;
const TRAILER_CHARS_MAX = 100;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export interface Trailer {
  /** Increases with every write. It is 0 if the file has no trailer. */
  readonly sequence: number;
  /** Whether logs were open, which rules out that a clean shutdown wrote the file. */
  readonly hasOpenLogs: boolean;
}

interface Checkpoint extends Trailer {
  readonly offsets: OffsetsByPartition;
}

export interface StoredCheckpoint extends Checkpoint {
  /** Whether the file itself is intact and has a trailer. */
  readonly hasTrailer: boolean;
  readonly hasCopy: boolean;
  /** The file itself, if it is intact but older than its copy. */
  readonly outdated?: Checkpoint;
  /** Why the file was ignored, or null. */
  readonly problem: string | null;
}

/**
 * Encodes the entries, each `TOPIC PARTITION OFFSET`, and the trailer. The trailer's names depend on
 * `path`, because Kafka's log cleaner exits if two log directories list the same partition.
 */
export function checkpointBytes(
  entries: readonly string[],
  trailer: Trailer,
  path: string,
): Uint8Array {
  const tag = crc32c(encoder.encode(path)).toString(16);
  const sequence = `${TRAILER_PREFIX}sequence+${tag} ${
    Number(trailer.hasOpenLogs)
  } ${trailer.sequence}`;
  const text = ["0", entries.length + TRAILER_ENTRIES, ...entries, sequence, ""].join("\n");
  return encoder.encode(
    `${text}${TRAILER_PREFIX}crc32c+${tag} 0 ${crc32c(encoder.encode(text))}\n`,
  );
}

function parse(bytes: Uint8Array, path: string): Checkpoint {
  const text = decoder.decode(bytes);
  const offsets = parseOffsetCheckpoint(text, path);
  const trailer = TRAILER.exec(text.slice(-TRAILER_CHARS_MAX));
  if (
    trailer !== null && crc32c(bytes, 0, bytes.length - trailer[4].length) === Number(trailer[5])
  ) {
    return { offsets, sequence: Number(trailer[3]), hasOpenLogs: trailer[2] === "1" };
  }
  if (text.includes(TRAILER_PREFIX)) {
    throw new MalformedFileError(`Cannot read ${path}: checksum mismatch`);
  }
  if (!/^0\r?\n\d/.test(text)) throw new MalformedFileError(`Cannot read ${path}: it is truncated`);
  return { offsets, sequence: 0, hasOpenLogs: false };
}

/** Returns null if the file is missing or empty, and a message if it is corrupt or unreadable. */
function tryRead(files: FileSystem, path: string): Checkpoint | string | null {
  try {
    const bytes = files.exists(path) ? files.readFile(path) : null;
    return bytes === null || bytes.length === 0 ? null : parse(bytes, path);
  } catch (error) {
    if (error instanceof MalformedFileError) return error.message;
    // If the whole disk has failed, rewriting the file takes the directory offline.
    if (isDiskFailure(error)) return `Cannot read ${path}: ${(error as Error).message}`;
    throw error;
  }
}

/** Reads a checkpoint, or its copy if that is newer or the only intact one. Without either, there are no offsets. */
export function readCheckpoint(
  files: FileSystem,
  path: string,
  needsTrailer = false,
): StoredCheckpoint {
  let file = tryRead(files, path);
  if (needsTrailer && typeof file !== "string" && file?.sequence === 0) {
    file = `${path} has lost its checksum`;
  }
  const stored = tryRead(files, path + COPY_SUFFIX);
  const hasCopy = stored !== null;
  const copy = typeof stored !== "string" && stored?.sequence ? stored : null;
  if (file !== null && typeof file !== "string") {
    const sequence = Math.max(file.sequence, copy?.sequence ?? 0);
    if (file.sequence === 0 || file.sequence === sequence) {
      return { ...file, sequence, hasTrailer: file.sequence > 0, hasCopy, problem: null };
    }
  }
  const corruption = typeof file === "string" ? file : null;
  if (copy !== null) {
    const problem = `${corruption ?? `${path} is missing, empty or outdated`}; using its copy`;
    const outdated = typeof file === "string" ? undefined : file ?? undefined;
    return { ...copy, hasOpenLogs: false, hasTrailer: false, hasCopy, outdated, problem };
  }
  const problem = corruption && `${corruption}; treating it as empty`;
  return {
    offsets: new Map(),
    sequence: 0,
    hasOpenLogs: false,
    hasTrailer: false,
    hasCopy,
    problem,
  };
}

/** Each run of a node starts its sequence numbers at a higher multiple of this. */
const SEQUENCES_PER_RUN = 2 ** 20;

const runOf = (sequence: number): number => Math.floor(sequence / SEQUENCES_PER_RUN);

/** Returns the sequence number from which all checkpoints of a directory continue after a start. */
export function firstSequence(stored: Iterable<Trailer>): number {
  return (runOf(Math.max(0, ...Array.from(stored, (each) => each.sequence))) + 1) *
    SEQUENCES_PER_RUN;
}

/**
 * A clean shutdown writes all checkpoints, so a copy from a later run than all of them can only be
 * left over from before a backup was copied over the directory. Returns them without such copies.
 */
export function withoutLaterCopies(
  stored: ReadonlyMap<string, StoredCheckpoint>,
): Map<string, StoredCheckpoint> {
  const lastRun = Math.max(
    ...stored.values().map((each) => runOf((each.outdated ?? each).sequence)),
  );
  return new Map(
    stored.entries().map(([name, each]) => {
      if (each.outdated === undefined || runOf(each.sequence) <= lastRun) return [name, each];
      const problem = `ignoring ${name}${COPY_SUFFIX}, which is newer than the restored directory`;
      return [name, { ...each, offsets: each.outdated.offsets, problem }];
    }),
  );
}

/** Whether a file can be read and has this CRC-32C. It is read off the event loop. */
export async function hasChecksum(
  files: FileSystem,
  path: string,
  checksum: number,
): Promise<boolean> {
  try {
    const bytes = await tryReadInBackground(files, path);
    return bytes !== null && crc32c(bytes) === checksum;
  } catch (error) {
    if (isDiskFailure(error)) return false;
    throw error;
  }
}
