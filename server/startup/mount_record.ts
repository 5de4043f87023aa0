/**
 * Stops a node whose data disk is not mounted, without `takhin.identity.file` (ADR 68). It records
 * the mount point of its metadata directory, and later requires only that something is mounted there.
 * So a directory that was deleted or restored on purpose needs no further step.
 *
 *     STATE/mounts/HASH_OF_MOUNT_POINT/HASH_OF_DIRECTORY.json
 */
import { createHash } from "node:crypto";
import { tmpdir } from "node:os";
import { basename } from "node:path";
import { errorCodeOf, joinPath, parentPath, systemFiles as files } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { mountPointOf, readMountPoints } from "../../lib/os/mounts.ts";
import type { ReadFile } from "../../lib/os/proc_file.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { readMetaProperties } from "../../storage/manager/meta_properties.ts";
import { DataMissingError } from "../missing_directories.ts";

const HASH_LENGTH = 16;

interface StoredRecord {
  readonly directory: string;
  readonly directoryId: string;
  readonly mountPoint: string;
}

export interface MountRecordOptions {
  readonly stateDirectory: string;
  /** The directory of the metadata log. `requireNoReplacedDirectory` covers the others. */
  readonly directory: string;
  readonly readProcFile: ReadFile;
  readonly logger: LogOutput;
}

function hashOf(path: string): string {
  return createHash("sha256").update(path).digest("hex").slice(0, HASH_LENGTH);
}

/** A user's home directory may be missing, inaccessible or broken, and then has no record. */
function unlessUnreachable<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (errorCodeOf(error) !== "") return null;
    throw error;
  }
}

/** Resolves the symbolic links in the part of a path that exists. */
function realPath(path: string): string {
  return unlessUnreachable(() => Deno.realPathSync(path)) ??
    joinPath(realPath(parentPath(path)), basename(path));
}

function readRecord(path: string): StoredRecord | null {
  const bytes = unlessUnreachable(() => files.readFile(path));
  try {
    return bytes && parsePlainJson(new TextDecoder().decode(bytes));
  } catch (error) {
    throw new DataMissingError(`log.dirs: ${path} is corrupt; check the mounts, and delete it`, {
      cause: error,
    });
  }
}

export class MountRecord {
  private readonly root: string;
  private readonly directory: string;
  private readonly fileName: string;

  constructor(private readonly options: MountRecordOptions) {
    this.root = joinPath(options.stateDirectory, "mounts");
    this.directory = files.absolutePath(options.directory);
    this.fileName = `${hashOf(this.directory)}.json`;
  }

  /** Returns the stored records of this directory, by path. */
  private read(): Map<string, StoredRecord> {
    const records = new Map<string, StoredRecord>();
    for (const { name } of unlessUnreachable(() => files.list(this.root)) ?? []) {
      const path = joinPath(joinPath(this.root, name), this.fileName);
      const record = readRecord(path);
      if (record !== null) records.set(path, record);
    }
    return records;
  }

  /** Throws `DataMissingError`. */
  requireMounted(): void {
    for (const [path, record] of this.read()) {
      const { mountPoint } = record;
      const isMounted = readMountPoints(this.options.readProcFile)?.includes(mountPoint) ?? true;
      if (isMounted || this.wasMovedOrRestored(path, record)) continue;
      throw new DataMissingError(
        `log.dirs: the data of ${this.directory} is on the disk at ${mountPoint}, which is not ` +
          `mounted; mount it. If that disk is no longer used, delete ${parentPath(path)}`,
      );
    }
  }

  /** An older directory with another ID was hidden by the mount, and does not have the node's data. */
  private wasMovedOrRestored(path: string, { directoryId }: StoredRecord): boolean {
    const found = unlessUnreachable(() => readMetaProperties(files, this.directory));
    if (found === null) return false;
    const formatted = files.status(joinPath(this.directory, "meta.properties"))!;
    return found.directoryId === directoryId ||
      formatted.modifiedMs > files.status(path)!.modifiedMs;
  }

  /** A failure does not stop the node, which needs no home directory otherwise. */
  record(directoryId: string): void {
    try {
      this.write(directoryId);
    } catch (error) {
      if (errorCodeOf(error) === "") throw error;
      this.options.logger.warn("failed to record the mount point of the data directory", {
        error: (error as Error).message,
        remedy:
          "to detect an unmounted disk, set takhin.identity.file to a path on the system disk",
      });
    }
  }

  /** Returns null if the directory's file system cannot be missing while the record is present. */
  private separateMountPoint(): string | null {
    const mountPoints = readMountPoints(this.options.readProcFile) ?? [];
    const mountOf = (path: string): string => mountPointOf(realPath(path), mountPoints);
    const own = mountOf(this.directory);
    return ["/", tmpdir(), this.root].map(mountOf).includes(own) ? null : own;
  }

  private write(directoryId: string): void {
    const { directory, root } = this;
    const mountPoint = this.separateMountPoint();
    let isCurrent = false;
    for (const [path, record] of this.read()) {
      if (record.mountPoint !== mountPoint) files.remove(path);
      else isCurrent = record.directoryId === directoryId;
    }
    if (mountPoint === null || isCurrent) return;
    const records = joinPath(root, hashOf(mountPoint));
    files.createDirectory(records);
    removeObsolete(records);
    const json = JSON.stringify({ directory, directoryId, mountPoint } satisfies StoredRecord);
    files.writeFileAtomic(joinPath(records, this.fileName), new TextEncoder().encode(json), true);
  }
}

/** Takes the records of a mounted disk, so a directory that is missing from it has been deleted. */
function removeObsolete(records: string): void {
  for (const { name } of files.list(records).filter((each) => each.name.endsWith(".json"))) {
    const path = joinPath(records, name);
    const record = readRecord(path);
    if (record !== null && !files.exists(record.directory)) files.remove(path);
  }
}
