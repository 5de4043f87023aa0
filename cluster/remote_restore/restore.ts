/**
 * Builds the data directories of one node from an object store (`takhin remote restore`). The node
 * is the only voter and has every partition, so the other nodes can join it with empty disks.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { encodeMetadataRecord, type MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { BOOTSTRAP_FILE, snapshotBytes } from "../../raft/log/snapshot.ts";
import { writeMetaProperties } from "../../storage/manager/meta_properties.ts";
import type { RemoteIo } from "../../storage/remote/remote_io.ts";
import { writeCleanShutdown } from "../../storage/text_formats.ts";
import { writeMetadataLog } from "../backup/metadata_log.ts";
import type { OffsetReset } from "../backup/share_groups.ts";
import { imageRecords } from "../image/image_records.ts";
import { EMPTY_IMAGE } from "../image/metadata_image.ts";
import { fenceStore } from "./fence.ts";
import { type PlanOptions, planRestore, RestoreError, type RestorePlan } from "./plan.ts";
import { LogsRestoration, type RestoreLogsOptions } from "./restore_logs.ts";
import { firstSchemaId, restoredMetadata } from "./restore_metadata.ts";

/** Exists while a restore is writing to the directory, so that the next one may empty it. */
const INCOMPLETE_MARKER = "restore.incomplete";

/** These do not make a directory nonempty. */
const IGNORED_NAMES: readonly string[] = [".lock", "lost+found"];

export interface RestoreOptions extends PlanOptions, RestoreLogsOptions {
  readonly io: RemoteIo;
  readonly nodeId: number;
  readonly clusterId: string;
  /** All partitions are restored to the first. The caller must hold the locks of all directories. */
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  readonly isMultiNode: boolean;
  readonly initialUsers: readonly MetadataRecord[];
}

export interface RestoreResult {
  /** The old cluster may have written a newer checkpoint than the one in an earlier plan. */
  readonly plan: RestorePlan;
  readonly offsetResets: readonly OffsetReset[];
  readonly firstSchemaId: number | null;
}

function contentsOf(files: FileSystem, directory: string): string[] {
  const entries = files.exists(directory) ? files.list(directory) : [];
  return entries.map(({ name }) => name).filter((name) => !IGNORED_NAMES.includes(name));
}

/** Throws `RestoreError` unless each directory is empty or holds an interrupted restore. */
export function requireRestorable(files: FileSystem, directories: readonly string[]): void {
  for (const directory of directories) {
    const names = contentsOf(files, directory);
    // A node may have used any directory that has meta.properties.
    const isInterrupted = names.includes(INCOMPLETE_MARKER) && !names.includes("meta.properties");
    if (names.length === 0 || isInterrupted) continue;
    throw new RestoreError(`${directory} is not empty; restore to a new or empty directory`);
  }
}

/** After a failure or a crash, it can be run again. Throws `RestoreError` or `StoreError`. */
export async function restoreFromStore(options: RestoreOptions): Promise<RestoreResult> {
  const { io, files, clock, random, nodeId, clusterId, logDirs, metadataLogDir } = options;
  const directories = [...new Set([...logDirs, metadataLogDir])];
  requireRestorable(files, directories);
  for (const directory of directories) prepare(files, directory);
  await io.probe();
  const incarnation = await fenceStore(io, clusterId);
  const plan = await planRestore(options);
  const restored = new LogsRestoration(options, logDirs[0]);
  await restored.run(plan.topics, incarnation.generation);
  options.onStep("writing the metadata log");
  const ids = new Map(directories.map((directory) => [directory, randomUuid(random)]));
  const directoryId = ids.get(logDirs[0])!;
  const bootstrap = [...imageRecords({ ...EMPTY_IMAGE, features: plan.image.features })];
  const brokerEpoch = await writeMetadataLog({
    ...options,
    dataDirectory: metadataLogDir,
    directoryId: ids.get(metadataLogDir)!,
    logDirectoryIds: logDirs.map((directory) => ids.get(directory)!),
    bootstrap,
    recordsVoter: options.isMultiNode,
    records: () => restoredMetadata({ ...options, plan, restored, incarnation, directoryId }),
  });
  const bootstrapBytes = snapshotBytes(bootstrap.map(encodeMetadataRecord), clock.now());
  files.writeFileAtomic(joinPath(metadataLogDir, BOOTSTRAP_FILE), bootstrapBytes, true);
  for (const directory of logDirs) writeCleanShutdown(files, directory, brokerEpoch);
  for (const [directory, directoryId] of ids) {
    writeMetaProperties(files, directory, { nodeId, clusterId, directoryId }, clock.now());
  }
  for (const directory of directories) {
    files.remove(joinPath(directory, INCOMPLETE_MARKER));
    await files.syncDirectoryInBackground(directory);
  }
  const { offsetResets } = restored;
  return { plan, offsetResets, firstSchemaId: firstSchemaId(plan, restored) };
}

function prepare(files: FileSystem, directory: string): void {
  files.createDirectory(directory);
  files.writeFileAtomic(joinPath(directory, INCOMPLETE_MARKER), new Uint8Array(0), true);
  for (const name of contentsOf(files, directory)) {
    if (name !== INCOMPLETE_MARKER) files.remove(joinPath(directory, name));
  }
}
