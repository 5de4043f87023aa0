/**
 * Opens a node's data directories: locks them, formats empty ones, and verifies that they belong to
 * this node and cluster.
 */
import type { NodeSettings } from "../config/node_settings.ts";
import {
  diskFailureRemedy,
  type FileSystem,
  isDiskFailure,
  isOutOfSpace,
  joinPath,
} from "../lib/fs/files.ts";
import type { FileLock } from "../lib/fs/file_lock.ts";
import type { Random } from "../lib/random.ts";
import { randomUuid } from "../protocol/codec/uuid.ts";
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
} from "../protocol/metadata_records/mod.ts";
import { bootstrapRecords } from "../cluster/controller/bootstrap.ts";
import { requireSupportedDirectory } from "../cluster/metadata/supported_directory.ts";
import { liveSegments } from "../raft/log/quarantine.ts";
import {
  BOOTSTRAP_FILE,
  BOOTSTRAP_SNAPSHOT,
  readSnapshot,
  snapshotBytes,
  snapshotPath,
} from "../raft/log/snapshot.ts";
import { readBackedUp } from "../storage/backed_up_file.ts";
import {
  DirectoryUnusableError,
  listPartitionDirectories,
  lockDirectory,
  LogDirectory,
} from "../storage/manager/log_directory.ts";
import {
  acceptConfiguredIds,
  type MetaProperties,
  readMetaProperties,
  writeMetaProperties,
} from "../storage/manager/meta_properties.ts";
import { isUnreadable } from "../storage/checked_file.ts";
import { MalformedFileError } from "../storage/text_formats.ts";
import { CLUSTER_METADATA_TOPIC } from "../storage/topic_partition.ts";
import { DataMissingError, IdentityFile } from "./missing_directories.ts";

/** Used if neither the configuration nor a directory specifies a node ID. */
const DEFAULT_NODE_ID = 1;

const METADATA_LOG = `${CLUSTER_METADATA_TOPIC}-0`;

export interface OpenDirectories {
  readonly nodeId: number;
  readonly clusterId: string;
  /** Whether none of the directories was formatted before. */
  readonly isNew: boolean;
  /** In the order of `log.dirs`. At least one is online. */
  readonly logDirectories: readonly LogDirectory[];
  /**
   * The path of the metadata log. The next two members are the path and ID of its parent directory.
   */
  readonly metadataLog: string;
  readonly metadataDirectory: string;
  readonly metadataDirectoryId: string;
  /** The initial records of a new cluster. */
  readonly bootstrap: readonly MetadataRecord[];
  /** Releases the directory locks. */
  release(): void;
}

export interface OpenOptions {
  readonly files: FileSystem;
  readonly lock: (path: string) => FileLock | null;
  readonly random: Random;
  readonly nowMs: number;
  /** The Kafka release whose feature levels a new cluster gets (default: the latest). */
  readonly release?: string;
  /** The value of `takhin.identity.file`. */
  readonly identityFile?: string;
  /** Initial records of a new cluster in addition to its feature levels. */
  readonly initialRecords?: () => readonly MetadataRecord[];
}

interface LockedDirectory {
  readonly path: string;
  readonly found: MetaProperties | null;
}

/**
 * Opens the configured directories. A directory whose disk fails is marked offline, and the node
 * continues without it (KIP-112). Throws `DirectoryUnusableError` if a directory is in use or
 * belongs to another node or cluster, if the metadata log is misplaced or its disk fails, or if all
 * log directories are offline.
 */
export function openDirectories(settings: NodeSettings, options: OpenOptions): OpenDirectories {
  const opener = new DirectoryOpener(settings, options);
  try {
    return opener.open();
  } catch (error) {
    opener.release();
    throw error;
  }
}

class DirectoryOpener {
  private readonly locks = new Map<string, FileLock>();
  /** The disk error of each directory that has failed so far. */
  private readonly failures = new Map<string, Error>();

  constructor(private readonly settings: NodeSettings, private readonly options: OpenOptions) {}

  release(): void {
    for (const lock of this.locks.values()) lock.release();
  }

  open(): OpenDirectories {
    const { settings, options } = this;
    const { logDirs, metadataLogDir } = settings;
    const { files } = options;
    const paths = [...new Set([...logDirs, metadataLogDir])];
    requireDistinctPaths(paths, files);
    this.attempt(metadataLogDir, () => requireSupportedDirectory(files, metadataLogDir));
    const directories = paths.flatMap((path) =>
      this.attempt(path, () => this.openDirectory(path)) ?? []
    );
    this.requireUsable();
    const formatted = directories.flatMap(({ found }) => found ?? []);
    for (const { path, found } of directories) {
      if (found !== null) requireMatchingIds(path, found, settings, formatted[0]);
    }
    requireDistinctIds(directories);
    for (const { path } of directories) this.attempt(path, () => this.requireNoOtherMetadata(path));
    requireMetadata(directories, metadataLogDir);
    const identity = options.identityFile ? new IdentityFile(files, options.identityFile) : null;
    identity?.requireAmong(formatted.map(({ directoryId }) => directoryId), metadataLogDir);
    const nodeId = formatted[0]?.nodeId ?? settings.nodeId ?? DEFAULT_NODE_ID;
    const clusterId = formatted[0]?.clusterId ?? settings.clusterId ?? this.newClusterId();
    const properties = new Map<string, MetaProperties>();
    for (const directory of directories) {
      const written = this.attempt(directory.path, () => this.format(directory, nodeId, clusterId));
      if (written !== null) properties.set(directory.path, written);
    }
    const bootstrap = this.attempt(
      metadataLogDir,
      () => readBootstrap(options, metadataLogDir),
    );
    const logDirectories = logDirs.map((path) =>
      this.attempt(path, () => this.logDirectory(path, properties.get(path)!)) ??
        LogDirectory.offline(files, path, this.failures.get(path)!)
    );
    this.requireUsable();
    const metadataDirectoryId = properties.get(metadataLogDir)!.directoryId!;
    identity?.record(metadataDirectoryId);
    return {
      nodeId,
      clusterId,
      isNew: formatted.length === 0,
      logDirectories,
      metadataLog: joinPath(metadataLogDir, METADATA_LOG),
      metadataDirectory: metadataLogDir,
      metadataDirectoryId,
      bootstrap: bootstrap!,
      release: () => this.release(),
    };
  }

  /** Nodes that each generated a cluster ID could never form a cluster. */
  private newClusterId(): string {
    const id = randomUuid(this.options.random);
    if (!this.settings.membership.isMultiNode) return id;
    throw new DirectoryUnusableError(
      "cluster.id: all nodes of a cluster need the same cluster ID; for a new cluster, add " +
        `cluster.id=${id} to the configuration of every node`,
    );
  }

  /**
   * Runs an operation on a directory. Returns null if its disk fails or has already failed. Throws
   * `DirectoryUnusableError` for any other error.
   */
  private attempt<T>(path: string, use: () => T): T | null {
    if (this.failures.has(path)) return null;
    try {
      return use();
    } catch (error) {
      if (error instanceof DirectoryUnusableError) throw error;
      if (!isDiskFailure(error) && !isOutOfSpace(error)) {
        throw new DirectoryUnusableError(
          `log.dirs: ${path} cannot be used: ${error instanceof Error ? error.message : error}`,
          { cause: error },
        );
      }
      this.failures.set(path, error as Error);
      this.locks.get(path)?.release();
      return null;
    }
  }

  private openDirectory(path: string): LockedDirectory {
    const { files, lock } = this.options;
    const held = lockDirectory(files, lock, path);
    this.locks.set(path, held);
    acceptConfiguredIds(files, path, this.settings);
    return { path, found: readMetaProperties(files, path) };
  }

  /** Throws if the metadata log directory or all log directories have failed. */
  private requireUsable(): void {
    const { logDirs, metadataLogDir } = this.settings;
    const metadataFailure = this.failures.get(metadataLogDir);
    if (metadataFailure !== undefined) {
      throw new DirectoryUnusableError(
        `metadata.log.dir: the metadata log directory ${metadataLogDir} cannot be used: ` +
          `${metadataFailure.message}; ${diskFailureRemedy(metadataFailure)}`,
      );
    }
    if (logDirs.some((path) => !this.failures.has(path))) return;
    const causes = logDirs.map((path) => `${path} (${this.failures.get(path)!.message})`);
    const remedies = new Set(logDirs.map((path) => diskFailureRemedy(this.failures.get(path))));
    throw new DirectoryUnusableError(
      `log.dirs: no log directory can be used: ${causes.join(", ")}; ${[...remedies].join("; ")}`,
    );
  }

  /**
   * A node that does not find its metadata log would create an empty one, and lose all of its
   * topics.
   */
  private requireNoOtherMetadata(path: string): void {
    const { metadataLogDir } = this.settings;
    const log = joinPath(path, METADATA_LOG);
    if (path === metadataLogDir || !this.options.files.exists(log)) return;
    throw new DirectoryUnusableError(
      `metadata.log.dir: found the metadata log at ${log}, but the configured directory is ` +
        `${metadataLogDir} (default: the first of log.dirs); correct metadata.log.dir, or move ` +
        "the log",
    );
  }

  /** Writes `meta.properties` if it is missing or has no directory ID. */
  private format(
    { path, found }: LockedDirectory,
    nodeId: number,
    clusterId: string,
  ): MetaProperties {
    if (found?.directoryId) return found;
    const { files, random, nowMs } = this.options;
    if (found === null) requireEmpty(files, path);
    const properties = { nodeId, clusterId, directoryId: randomUuid(random) };
    writeMetaProperties(files, path, properties, nowMs);
    return properties;
  }

  private logDirectory(path: string, properties: MetaProperties): LogDirectory {
    return new LogDirectory(this.options.files, path, properties, this.locks.get(path)!);
  }
}

/**
 * A directory that is listed under two paths would appear as two directories with the same
 * partitions.
 */
function requireDistinctPaths(paths: readonly string[], files: FileSystem): void {
  const nameOf = new Map<string, string>();
  for (const path of paths) {
    const absolute = files.absolutePath(path);
    const other = nameOf.get(absolute);
    if (other !== undefined) {
      throw new DirectoryUnusableError(
        `log.dirs: ${other} and ${path} are the same directory; list it once, or use the ` +
          "same path for both",
      );
    }
    nameOf.set(absolute, path);
  }
}

function requireMatchingIds(
  path: string,
  found: MetaProperties,
  settings: NodeSettings,
  first: MetaProperties,
): void {
  const { nodeId, clusterId } = found;
  if (settings.nodeId !== null && nodeId !== settings.nodeId) {
    throw new DirectoryUnusableError(
      `node.id: ${path} belongs to node ${nodeId}, not ${settings.nodeId}; correct node.id, ` +
        "or use another directory in log.dirs",
    );
  }
  if (settings.clusterId !== null && clusterId !== settings.clusterId) {
    throw new DirectoryUnusableError(
      `cluster.id: ${path} belongs to cluster ${clusterId}, not ${settings.clusterId}; ` +
        "correct cluster.id, or use another directory in log.dirs",
    );
  }
  if (nodeId === first.nodeId && clusterId === first.clusterId) return;
  throw new DirectoryUnusableError(
    `log.dirs: ${path} belongs to node ${nodeId} of cluster ${clusterId}, but another ` +
      `directory belongs to node ${first.nodeId} of cluster ${first.clusterId}; list only the ` +
      "directories of one node",
  );
}

/** A copied directory would duplicate both the directory ID and the partitions. */
function requireDistinctIds(directories: readonly LockedDirectory[]): void {
  const pathOf = new Map<string, string>();
  for (const { path, found } of directories) {
    if (!found?.directoryId) continue;
    const other = pathOf.get(found.directoryId);
    if (other !== undefined) {
      throw new DirectoryUnusableError(
        `log.dirs: ${path} and ${other} have the same directory.id, ${found.directoryId}; ` +
          "remove the copy from log.dirs",
      );
    }
    pathOf.set(found.directoryId, path);
  }
}

/**
 * If another directory is already formatted, an empty metadata directory means that the metadata
 * log is missing.
 */
function requireMetadata(directories: readonly LockedDirectory[], metadataDir: string): void {
  const metadata = directories.find(({ path }) => path === metadataDir)!;
  const other = directories.find(({ found }) => found !== null);
  if (metadata.found !== null || other === undefined) return;
  throw new DataMissingError(
    `metadata.log.dir: ${metadataDir} has no meta.properties, but ${other.path} belongs to ` +
      `node ${other.found!.nodeId}, so its metadata log is missing; restore the directory`,
  );
}

/** Formatting a directory that contains partitions would silently adopt another node's data. */
function requireEmpty(files: FileSystem, path: string): void {
  const [partition] = listPartitionDirectories(files, path);
  if (partition === undefined) return;
  throw new DataMissingError(
    `log.dirs: ${path} contains ${partition} but no meta.properties to identify its node; ` +
      "restore that file, or use an empty directory",
  );
}

/**
 * Returns the records that the first controller writes. Creates the bootstrap file for a new
 * cluster.
 */
function readBootstrap(
  { files, nowMs, release, initialRecords }: OpenOptions,
  directory: string,
): MetadataRecord[] {
  const formatted = readBootstrapSnapshot(files, joinPath(directory, METADATA_LOG));
  if (formatted.length > 0) return formatted.map(decodeMetadataRecord);
  const path = joinPath(directory, BOOTSTRAP_FILE);
  const stored = readBackedUp(files, path, BOOTSTRAP_SNAPSHOT);
  if (stored !== null) return stored.values.map(decodeMetadataRecord);
  const isNew = !files.exists(joinPath(directory, METADATA_LOG));
  const records = [...bootstrapRecords(release), ...isNew ? initialRecords?.() ?? [] : []];
  if (isNew) {
    files.writeFileAtomic(path, snapshotBytes(records.map(encodeMetadataRecord), nowMs), true);
  }
  return records;
}

/** From Kafka 4.4, `kafka-storage format` stores the bootstrap records in the snapshot at offset 0. */
function readBootstrapSnapshot(files: FileSystem, log: string): Uint8Array[] {
  const path = snapshotPath(log, { endOffset: 0, epoch: 0 });
  try {
    return files.exists(path) ? readSnapshot(files, path).values : [];
  } catch (error) {
    if (!(error instanceof MalformedFileError) && !isUnreadable(error)) throw error;
    // A cluster that has started no longer needs them. Recovery reports the corrupt snapshot.
    if (liveSegments(files, log).some((segment) => files.status(segment)!.size > 0)) return [];
    throw error;
  }
}
