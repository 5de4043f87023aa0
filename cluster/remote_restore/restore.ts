/**
 * Builds the data directories of one node from an object store (`takhin remote restore`). The node
 * is the only voter and has every partition, so the other nodes can join it with empty disks.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { encodeMetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { BOOTSTRAP_FILE, snapshotBytes } from "../../raft/log/snapshot.ts";
import { contentsOf, isNodeFile } from "../../storage/backup/target_directory.ts";
import { parsePartitionDirectoryName } from "../../storage/topic_partition.ts";
import { writeMetaProperties } from "../../storage/manager/meta_properties.ts";
import { MANIFEST_NAME } from "../../storage/remote/layout.ts";
import type { MetadataStore, RemoteIo } from "../../storage/remote/remote_io.ts";
import { writeCleanShutdown } from "../../storage/text_formats.ts";
import { writeMetadataLog } from "../backup/metadata_log.ts";
import type { OffsetReset } from "../backup/groups/commits.ts";
import { imageRecords } from "../image/image_records.ts";
import { EMPTY_IMAGE } from "../image/metadata_image.ts";
import { type Clock, sleepKeepingAlive } from "../../lib/async/clock.ts";
import { isOwnerRunning } from "../../storage/remote/heartbeats.ts";
import { mapConcurrently } from "./concurrently.ts";
import { fencePartition, fenceStore } from "./fence.ts";
import { type Decisions, obstaclesOf } from "./obstacles.ts";
import { CheckedObjects } from "./partition/recovery.ts";
import { type PlanOptions, planRestore, type RestorePlan } from "./plan.ts";
import { RestoreError } from "./restore_error.ts";
import { LogsRestoration, type RestoreLogsOptions } from "./restore_logs.ts";
import { restoredMetadata } from "./restore_metadata.ts";
import { generationOfCheckpoint, listCheckpoints, storeIdOf } from "./checkpoint.ts";

/** How long a store without a heartbeat is watched for writes. */
const WATCH_MS = 1000;

interface LivenessOptions {
  readonly io: MetadataStore;
  readonly clock: Clock;
  /** Whether an address accepts connections. Without it, only the store is watched. */
  readonly isListening?: (host: string, port: number) => Promise<boolean>;
}

/** Lists the topics while a restore is writing to the directory, so that the next one may remove them. */
const INCOMPLETE_MARKER = "restore.incomplete";

export interface RestoreOptions
  extends PlanOptions, RestoreLogsOptions, Decisions, LivenessOptions {
  readonly io: RemoteIo;
  readonly nodeId: number;
  readonly clusterId: string;
  /** All partitions are restored to the first. The caller must hold the locks of all directories. */
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  readonly isMultiNode: boolean;
  /** Whether to skip the check that the old cluster has stopped. */
  readonly mayFenceRunning?: boolean;
}

export interface RestoreResult {
  /** The old cluster may have written a newer checkpoint than the one in an earlier plan. */
  readonly plan: RestorePlan;
  readonly offsetResets: readonly OffsetReset[];
  readonly groupWarnings: readonly string[];
  readonly firstSchemaId: number | null;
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

async function planWithoutObstacles(options: RestoreOptions): Promise<RestorePlan> {
  options.onStep("checking the objects");
  const plan = await planRestore(options);
  const obstacles = obstaclesOf(plan, options);
  if (obstacles.length > 0) throw new RestoreError(obstacles.join(". Also, "));
  return plan;
}

async function requireStopped(options: RestoreOptions, plan: RestorePlan): Promise<void> {
  options.onStep("checking that the old cluster has stopped");
  const evidence = await findRunningOwner(options, plan);
  if (evidence === null) return;
  throw new RestoreError(
    `cluster ${plan.owner.clusterId} appears to be still running, because ${evidence}; stop it, ` +
      "or take the object store over anyway with --force",
  );
}

/** A partition without an intact manifest is fenced later, when its manifest is written. */
async function fencePartitions(
  { random, onStep }: RestoreOptions,
  { topics }: RestorePlan,
  generation: number,
): Promise<void> {
  await mapConcurrently(
    topics.flatMap(({ partitions }) => partitions),
    async ({ objects, recovery }) => {
      if (!recovery?.tag || recovery.rebuilt.includes(MANIFEST_NAME)) return;
      onStep(`fencing ${objects.prefix}`);
      await fencePartition(objects, generation, random);
    },
  );
}

/** After a failure or a crash, it can be run again. Throws `RestoreError` or `StoreError`. */
export async function restoreFromStore(given: RestoreOptions): Promise<RestoreResult> {
  const options = { checked: new CheckedObjects(), ...given };
  const { io, files, clock, random, nodeId, clusterId, logDirs, metadataLogDir } = options;
  const directories = [...new Set([...logDirs, metadataLogDir])];
  requireRestorable(files, directories);
  const preview = await planWithoutObstacles(options);
  if (!options.mayFenceRunning) await requireStopped(options, preview);
  for (const directory of directories) prepare(files, directory, preview);
  await io.probe();
  const incarnation = await fenceStore(io, clusterId, preview);
  await fencePartitions(options, preview, incarnation.generation);
  // The old cluster may have written until it was fenced.
  const plan = { ...await planWithoutObstacles(options), isOwnerLost: preview.isOwnerLost };
  for (const directory of directories) prepare(files, directory, plan);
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
  const { offsetResets, groupWarnings } = restored;
  return { plan, offsetResets, groupWarnings, firstSchemaId: plan.firstSchemaId };
}

/** Removes the files of an interrupted restore. Any others were put there by the operator. */
function prepare(files: FileSystem, directory: string, { topics }: RestorePlan): void {
  const marker = joinPath(directory, INCOMPLETE_MARKER);
  files.createDirectory(directory);
  const written = new Set(
    files.exists(marker) ? new TextDecoder().decode(files.readFile(marker)).split("\n") : [],
  );
  const names = new Set(topics.map(({ name }) => name));
  for (const name of contentsOf(files, directory)) {
    const topic = parsePartitionDirectoryName(name)?.topic;
    const isLog = topic !== undefined && (written.has(topic) || names.has(topic));
    if (isLog || isNodeFile(name)) files.remove(joinPath(directory, name));
  }
  files.writeFileAtomic(marker, new TextEncoder().encode([...names].join("\n")), true);
}

/** Returns the evidence that the store's owner is running, or null if there is none. Throws `StoreError`. */
async function findRunningOwner(
  options: LivenessOptions,
  plan: RestorePlan,
): Promise<string | null> {
  const { io, clock, isListening } = options;
  const { owner, newest, topics, checkpointKeys } = plan;
  if (owner.heartbeat !== undefined && await isOwnerRunning(io, clock)) {
    return "it is writing heartbeats to the store";
  }
  // The brokers in the checkpoint of a copied store use the original one.
  const storeId = newest.origin?.storeId;
  if (storeId !== undefined && storeId !== storeIdOf(plan.config)) return null;
  // An earlier restore has fenced the checkpoint's cluster, and its node has not been started.
  if (owner.generation > generationOfCheckpoint(checkpointKeys.at(-1)!)) return null;
  // A cluster has no heartbeat just after a crash, without a quorum, or with an earlier version.
  const endpoints = [...newest.image.brokers.values()].flatMap(({ endpoints }) => endpoints);
  const listening = await mapConcurrently(
    endpoints,
    async ({ host, port }) =>
      await isListening?.(host, port)
        ? [`its broker address ${host}:${port} accepts connections`]
        : [],
  );
  const [evidence] = listening.flat();
  if (evidence !== undefined) return evidence;
  await sleepKeepingAlive(clock, WATCH_MS);
  if ((await listCheckpoints(io)).at(-1) !== checkpointKeys.at(-1)) {
    return "it has just written a checkpoint";
  }
  const partitions = topics.flatMap((topic) => topic.partitions);
  const changes = await mapConcurrently(
    partitions,
    async ({ objects, recovery }) =>
      recovery !== null &&
      ((await io.get(objects.prefix + MANIFEST_NAME))?.version ?? null) !== recovery.tag,
  );
  return changes.includes(true) ? "it has just written a manifest" : null;
}
