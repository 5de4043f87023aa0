/**
 * Keeps damaged files of the metadata log as `damaged-N-NAME.kept`, where N counts the repairs.
 * Kafka and earlier versions ignore these names.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { segmentBaseOffsets, segmentPaths } from "../../storage/segment/file_names.ts";

/** The files of this many repairs are retained. */
const REPAIRS_MAX = 5;

const KEPT_NAME = /^damaged-(\d+)-.+\.kept$/;
/** The files that loading the log creates from its segments. */
export const DERIVED_NAME =
  /^(\d{20}\.(index|timeindex|txnindex|snapshot)|leader-epoch-checkpoint|partition\.metadata)$/;

/** Returns the sorted names in a directory, or none if it is missing. */
export function namesIn(files: FileSystem, directory: string): string[] {
  return files.exists(directory) ? files.list(directory).map(({ name }) => name).sort() : [];
}

const repairOf = (name: string): number => Number(KEPT_NAME.exec(name)?.[1] ?? 0);
const lastRepair = (names: readonly string[]): number =>
  names.reduce((last, name) => Math.max(last, repairOf(name)), 0);

/** Renames those of the files that exist, in the given order. */
export function quarantine(files: FileSystem, directory: string, paths: readonly string[]): void {
  if (paths.length === 0) return;
  const repair = lastRepair(namesIn(files, directory)) + 1;
  for (const path of paths.filter((path) => files.exists(path))) {
    const name = path.slice(path.lastIndexOf("/") + 1);
    files.rename(path, joinPath(directory, `damaged-${repair}-${name}.kept`));
  }
}

/** Empties the log. The newest segment goes first, so that a crash leaves a prefix of the log. */
export function quarantineSegments(files: FileSystem, directory: string): void {
  quarantine(files, directory, liveSegments(files, directory).reverse());
  for (const name of namesIn(files, directory)) {
    if (DERIVED_NAME.test(name)) files.remove(joinPath(directory, name));
  }
}

/** Returns the paths of the log's segments in offset order. */
export function liveSegments(files: FileSystem, directory: string): string[] {
  return segmentBaseOffsets(namesIn(files, directory)).map((base) =>
    segmentPaths(directory, base)[0]
  );
}

/** Returns the paths of the quarantined segments: the latest repair first, each in offset order. */
export function keptSegments(files: FileSystem, directory: string): string[] {
  return namesIn(files, directory).filter((name) =>
    repairOf(name) > 0 && name.endsWith(".log.kept")
  )
    .sort((a, b) => repairOf(b) - repairOf(a))
    .map((name) => joinPath(directory, name));
}

/** Removes the files of old repairs. The log must be complete and fsynced. */
export async function pruneQuarantine(files: FileSystem, directory: string): Promise<void> {
  const names = namesIn(files, directory).filter((name) => repairOf(name) > 0);
  const expired = lastRepair(names) - REPAIRS_MAX;
  for (const name of names) {
    if (repairOf(name) <= expired) await files.removeInBackground(joinPath(directory, name));
  }
}
