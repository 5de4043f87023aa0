/**
 * The data folders of a node: locked, formatted where they are empty, and checked to belong to this
 * node and cluster.
 */
import type { NodeSettings } from "../config/node_settings.ts";
import { type FileSystem, isDiskFailure, joinPath } from "../lib/fs/files.ts";
import type { FileLock } from "../lib/fs/file_lock.ts";
import type { Random } from "../lib/random.ts";
import { randomUuid } from "../protocol/codec/uuid.ts";
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
} from "../protocol/metadata_records/mod.ts";
import { bootstrapRecords } from "../cluster/controller/bootstrap.ts";
import { BOOTSTRAP_FILE, readSnapshot, snapshotBytes } from "../raft/log/snapshot.ts";
import {
  DirectoryUnusableError,
  lockDirectory,
  LogDirectory,
  partitionFolders,
} from "../storage/manager/log_directory.ts";
import {
  type MetaProperties,
  readMetaProperties,
  writeMetaProperties,
} from "../storage/manager/meta_properties.ts";
import { CLUSTER_METADATA_TOPIC } from "../storage/topic_partition.ts";

/** The id of a node where neither the configuration nor a folder says one. */
const DEFAULT_NODE_ID = 1;

const METADATA_LOG = `${CLUSTER_METADATA_TOPIC}-0`;

export interface OpenDirectories {
  readonly nodeId: number;
  readonly clusterId: string;
  /** Those of `log.dirs`, in that order; some may be offline, not all. */
  readonly logDirectories: readonly LogDirectory[];
  /** The folder of the metadata log itself, and path and id of the directory that it lies in. */
  readonly metadataLog: string;
  readonly metadataDirectory: string;
  readonly metadataDirectoryId: string;
  /** What a new cluster begins with. */
  readonly bootstrap: readonly MetadataRecord[];
  /** Lets go of the folders. */
  release(): void;
}

export interface OpenOptions {
  readonly files: FileSystem;
  readonly lock: (path: string) => FileLock | null;
  readonly random: Random;
  readonly nowMs: number;
  /** What a new cluster begins with besides its features. */
  readonly initialRecords?: () => readonly MetadataRecord[];
}

interface Folder {
  readonly path: string;
  readonly found: MetaProperties | null;
}

/**
 * Opens the folders that the settings name. One whose disk fails is offline, and the node does
 * without it (KIP-112).
 * Throws `DirectoryUnusableError` where one is in use, another node's or another cluster's, where the
 * metadata log is not where it is looked for or its disk fails, and where no folder is left.
 */
export function openDirectories(settings: NodeSettings, options: OpenOptions): OpenDirectories {
  const opening = new Opening(settings, options);
  try {
    return opening.open();
  } catch (error) {
    opening.release();
    throw error;
  }
}

class Opening {
  private readonly locks = new Map<string, FileLock>();
  /** Folders whose disk has failed so far, and how. */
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
    requireDifferent(paths, files);
    const folders = paths.flatMap((path) => this.attempt(path, () => this.openFolder(path)) ?? []);
    this.requireUsable();
    const known = folders.flatMap(({ found }) => found ?? []);
    for (const { path, found } of folders) {
      if (found !== null) requireOwn(path, found, settings, known[0]);
    }
    requireDistinct(folders);
    for (const { path } of folders) this.attempt(path, () => this.requireNoOtherMetadata(path));
    requireMetadata(folders, metadataLogDir);
    const nodeId = known[0]?.nodeId ?? settings.nodeId ?? DEFAULT_NODE_ID;
    const clusterId = known[0]?.clusterId ?? settings.clusterId ?? this.newClusterId();
    const properties = new Map<string, MetaProperties>();
    for (const folder of folders) {
      const its = this.attempt(folder.path, () => this.format(folder, nodeId, clusterId));
      if (its !== null) properties.set(folder.path, its);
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
    return {
      nodeId,
      clusterId,
      logDirectories,
      metadataLog: joinPath(metadataLogDir, METADATA_LOG),
      metadataDirectory: metadataLogDir,
      metadataDirectoryId: properties.get(metadataLogDir)!.directoryId!,
      bootstrap: bootstrap!,
      release: () => this.release(),
    };
  }

  /** Nodes that each made up an id for a new cluster would never come together. */
  private newClusterId(): string {
    const id = randomUuid(this.options.random);
    if (!this.settings.membership.hasOthers) return id;
    throw new DirectoryUnusableError(
      "cluster.id: nodes that belong together need the same one; for a new cluster, add " +
        `cluster.id=${id} to the configuration of each of them`,
    );
  }

  /**
   * Uses a folder; null where its disk fails, or has failed before. Throws `DirectoryUnusableError`
   * for anything else that is wrong with it.
   */
  private attempt<T>(path: string, use: () => T): T | null {
    if (this.failures.has(path)) return null;
    try {
      return use();
    } catch (error) {
      if (error instanceof DirectoryUnusableError) throw error;
      if (!isDiskFailure(error)) {
        throw new DirectoryUnusableError(
          `log.dirs: ${path} cannot be used: ${error instanceof Error ? error.message : error}`,
        );
      }
      this.failures.set(path, error as Error);
      this.locks.get(path)?.release();
      return null;
    }
  }

  private openFolder(path: string): Folder {
    const { files, lock } = this.options;
    const held = lockDirectory(files, lock, path);
    this.locks.set(path, held);
    return { path, found: readMetaProperties(files, path) };
  }

  /** A node does without folders that fail, but not without its metadata, nor without any. */
  private requireUsable(): void {
    const { logDirs, metadataLogDir } = this.settings;
    const metadataFailure = this.failures.get(metadataLogDir);
    if (metadataFailure !== undefined) {
      throw new DirectoryUnusableError(
        `metadata.log.dir: ${metadataLogDir}, the folder of the metadata log, cannot be used: ` +
          `${metadataFailure.message}; mend the disk, or make room on it`,
      );
    }
    if (logDirs.some((path) => !this.failures.has(path))) return;
    const causes = logDirs.map((path) => `${path} (${this.failures.get(path)!.message})`);
    throw new DirectoryUnusableError(
      `log.dirs: none of the folders can be used: ${causes.join(", ")}; mend the disks`,
    );
  }

  /**
   * A node that does not find its metadata log would begin a new one, in which none of its topics
   * exist.
   */
  private requireNoOtherMetadata(path: string): void {
    const { metadataLogDir } = this.settings;
    const log = joinPath(path, METADATA_LOG);
    if (path === metadataLogDir || !this.options.files.exists(log)) return;
    throw new DirectoryUnusableError(
      `metadata.log.dir: the metadata log is ${log}, but ${metadataLogDir} is configured for it ` +
        "(without this key the first of log.dirs); correct the key, or move the log",
    );
  }

  /** Gives a folder what it lacks of a `meta.properties`. */
  private format({ path, found }: Folder, nodeId: number, clusterId: string): MetaProperties {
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

/** The same folder under two names would be two directories with the same partitions. */
function requireDifferent(paths: readonly string[], files: FileSystem): void {
  const nameOf = new Map<string, string>();
  for (const path of paths) {
    const absolute = files.absolutePath(path);
    const other = nameOf.get(absolute);
    if (other !== undefined) {
      throw new DirectoryUnusableError(
        `log.dirs: ${other} and ${path} are the same folder; name it once, or in the same way`,
      );
    }
    nameOf.set(absolute, path);
  }
}

function requireOwn(
  path: string,
  found: MetaProperties,
  settings: NodeSettings,
  first: MetaProperties,
): void {
  const { nodeId, clusterId } = found;
  if (settings.nodeId !== null && nodeId !== settings.nodeId) {
    throw new DirectoryUnusableError(
      `node.id: ${path} belongs to node ${nodeId}, not ${settings.nodeId}; ` +
        "correct node.id, or name another folder in log.dirs",
    );
  }
  if (settings.clusterId !== null && clusterId !== settings.clusterId) {
    throw new DirectoryUnusableError(
      `cluster.id: ${path} belongs to cluster ${clusterId}, not ${settings.clusterId}; ` +
        "correct cluster.id, or name another folder in log.dirs",
    );
  }
  if (nodeId === first.nodeId && clusterId === first.clusterId) return;
  throw new DirectoryUnusableError(
    `log.dirs: ${path} belongs to node ${nodeId} of cluster ${clusterId}, another folder to node ` +
      `${first.nodeId} of cluster ${first.clusterId}; name folders of one node`,
  );
}

/** A folder that was copied brings partitions that exist already, under an id that exists already. */
function requireDistinct(folders: readonly Folder[]): void {
  const pathOf = new Map<string, string>();
  for (const { path, found } of folders) {
    if (!found?.directoryId) continue;
    const other = pathOf.get(found.directoryId);
    if (other !== undefined) {
      throw new DirectoryUnusableError(
        `log.dirs: ${path} and ${other} have the same directory.id, ${found.directoryId}; ` +
          "leave the copy out",
      );
    }
    pathOf.set(found.directoryId, path);
  }
}

/** Beside a node's data, an empty folder is not where its metadata was. */
function requireMetadata(folders: readonly Folder[], metadataDir: string): void {
  const metadata = folders.find(({ path }) => path === metadataDir)!;
  const other = folders.find(({ found }) => found !== null);
  if (metadata.found !== null || other === undefined) return;
  throw new DirectoryUnusableError(
    `metadata.log.dir: ${metadataDir} has no meta.properties, but ${other.path} belongs to node ` +
      `${other.found!.nodeId}, whose metadata log is missing; restore the folder`,
  );
}

/** Formatting a folder that somebody's partitions lie in would take them over unasked. */
function requireEmpty(files: FileSystem, path: string): void {
  const [partition] = partitionFolders(files, path);
  if (partition === undefined) return;
  throw new DirectoryUnusableError(
    `log.dirs: ${path} holds ${partition} but no meta.properties that says whose it is; ` +
      "restore that file, or name an empty folder",
  );
}

/** What the first controller writes; the file is made along with a new cluster. */
function readBootstrap(
  { files, nowMs, initialRecords }: OpenOptions,
  directory: string,
): MetadataRecord[] {
  const path = joinPath(directory, BOOTSTRAP_FILE);
  if (files.exists(path)) return readSnapshot(files, path).values.map(decodeMetadataRecord);
  const isNew = !files.exists(joinPath(directory, METADATA_LOG));
  const records = [...bootstrapRecords(), ...isNew ? initialRecords?.() ?? [] : []];
  if (isNew) {
    files.writeFileAtomic(path, snapshotBytes(records.map(encodeMetadataRecord), nowMs), true);
  }
  return records;
}
