/** The directory that a backup or a restore fills. After a failure, only its own files are removed. */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import { CLUSTER_METADATA_TOPIC } from "../topic_partition.ts";

const MARKER_ID_BYTES = 8;

const NODE_FILE =
  /^(?:meta\.properties|bootstrap\.checkpoint|\.kafka_cleanshutdown|metadata-replica-checkpoint|(?:recovery-point|log-start|replication|cleaner)-offset-checkpoint)(?:\.copy|\.takhin-backup)?(?:\.tmp)?$/;

/** Whether a restore writes this entry of a data directory, in addition to its topics' partitions. */
export function isNodeFile(name: string): boolean {
  return name === `${CLUSTER_METADATA_TOPIC}-0` || NODE_FILE.test(name);
}

/** A failed start leaves a lock file, and a new file system can have `lost+found`. */
const IGNORED_NAMES: readonly string[] = [".lock", "lost+found"];

/** Returns the names of the entries that keep a directory from counting as empty. */
export function contentsOf(files: FileSystem, directory: string): string[] {
  const entries = files.exists(directory) ? files.list(directory) : [];
  return entries.map(({ name }) => name).filter((name) => !IGNORED_NAMES.includes(name));
}

export interface TargetDirectory {
  readonly files: FileSystem;
  readonly random: Random;
  readonly directory: string;
  /** Whether this command writes the entry. */
  readonly isOwn: (name: string) => boolean;
  readonly notEmptyError: () => Error;
}

/** Runs `fill` if the directory is empty or new, and no other command is filling it. */
export async function fillDirectory<T>(
  { files, random, directory, isOwn, notEmptyError }: TargetDirectory,
  fill: () => Promise<T>,
): Promise<T> {
  files.createDirectory(directory);
  if (contentsOf(files, directory).length > 0) throw notEmptyError();
  const marker = joinPath(directory, `${random.bytes(MARKER_ID_BYTES).toHex()}.incomplete`);
  using _marker = { [Symbol.dispose]: () => files.remove(marker) };
  files.writeFile(marker, new Uint8Array(0));
  // Of two processes that both found the directory empty, at least one sees the other's marker.
  if (contentsOf(files, directory).length > 1) throw notEmptyError();
  try {
    return await fill();
  } catch (error) {
    for (const { name } of files.list(directory)) {
      if (isOwn(name)) files.remove(joinPath(directory, name));
    }
    throw error;
  }
}
