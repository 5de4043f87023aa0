/**
 * Protects a file that is written once and that no other node has, such as `meta.properties`, with a
 * checksummed copy. Kafka's tools and operators may rewrite the file, so the copy applies only if
 * the difference looks like damage.
 */
import { type FileSystem, parentPath } from "../lib/fs/files.ts";
import { replaceFile } from "../lib/fs/replace_file.ts";
import { decodeChecked, encodeChecked, tryReadFile, tryReadInBackground } from "./checked_file.ts";
import { MalformedFileError } from "./text_formats.ts";

const BACKUP_SUFFIX = ".takhin-backup";
const DAMAGED_SUFFIX = ".damaged";

/** On a disk with less free space than this, the logs need it more than a new backup does. */
const FREE_BYTES_MIN = 256 * 1024;

export interface BackedUpFile<T> {
  readonly name: string;
  /** Throws `MalformedFileError`. */
  parse(bytes: Uint8Array, path: string): T;
}

function decodeBackup(bytes: Uint8Array | null): Uint8Array | null {
  const line = decodeChecked(bytes);
  return line === null ? null : Uint8Array.fromBase64(line);
}

function isValid({ name, parse }: BackedUpFile<unknown>, bytes: Uint8Array): boolean {
  try {
    parse(bytes, name);
    return true;
  } catch (error) {
    if (error instanceof MalformedFileError) return false;
    throw error;
  }
}

/** Whether `bytes` are the backup after it was shortened, partly zeroed, or changed in one bit. */
function isDamagedCopy(bytes: Uint8Array, backup: Uint8Array): boolean {
  if (bytes.length > backup.length) return false;
  const changed = [...bytes.keys()].filter((at) => bytes[at] !== backup[at]);
  if (changed.length === 0) return bytes.length < backup.length;
  const bits = bytes[changed[0]] ^ backup[changed[0]];
  return changed.every((at) => bytes[at] === 0) ||
    (changed.length === 1 && (bits & (bits - 1)) === 0);
}

function isDamaged(
  file: BackedUpFile<unknown>,
  bytes: Uint8Array | null,
  backup: Uint8Array,
): boolean {
  return bytes === null || isDamagedCopy(bytes, backup) || !isValid(file, bytes);
}

/** If the file and all logs are gone, the directory was wiped and must not keep its identity. */
function isWiped(files: FileSystem, path: string): boolean {
  return !files.exists(path) &&
    !files.list(parentPath(path)).some(({ name, isDirectory }) =>
      isDirectory && /-\d+$/.test(name)
    );
}

/** Reads the file, or its backup if the file is damaged. Returns null if neither exists. */
export function readBackedUp<T>(files: FileSystem, path: string, file: BackedUpFile<T>): T | null {
  const backup = decodeBackup(tryReadFile(files, path + BACKUP_SUFFIX));
  if (
    backup !== null && isDamaged(file, tryReadFile(files, path), backup) && !isWiped(files, path)
  ) {
    return file.parse(backup, path);
  }
  return files.exists(path) ? file.parse(files.readFile(path), path) : null;
}

/** Removes the backup if `isEdit` recognizes a deliberate change, however small it is. */
export function acceptEdit<T>(
  files: FileSystem,
  path: string,
  file: BackedUpFile<T>,
  isEdit: (current: T, backup: T) => boolean,
): void {
  const bytes = tryReadFile(files, path);
  const backup = decodeBackup(tryReadFile(files, path + BACKUP_SUFFIX));
  if (bytes === null || backup === null || !isValid(file, bytes)) return;
  if (isEdit(file.parse(bytes, path), file.parse(backup, path))) files.remove(path + BACKUP_SUFFIX);
}

/** Restores a damaged file, or else updates its backup. Resolves to whether the file was restored. */
export async function restoreOrBackUp(
  files: FileSystem,
  path: string,
  file: BackedUpFile<unknown>,
  signal: AbortSignal,
): Promise<boolean> {
  const bytes = await tryReadInBackground(files, path);
  const backup = decodeBackup(await tryReadInBackground(files, path + BACKUP_SUFFIX));
  if (signal.aborted) return false;
  if (backup !== null && isDamaged(file, bytes, backup)) {
    if (files.exists(path)) files.rename(path, path + DAMAGED_SUFFIX);
    await replaceFile(files, path, backup);
    return true;
  }
  if (bytes !== null && bytes.toBase64() !== backup?.toBase64() && isValid(file, bytes)) {
    if (files.space(parentPath(path)).usableBytes < FREE_BYTES_MIN) return false;
    await replaceFile(files, path + BACKUP_SUFFIX, encodeChecked(bytes.toBase64()));
  }
  return false;
}
