/**
 * Builds a data directory for the first node of a new cluster from a snapshot: the partition logs,
 * and a metadata log that contains their topics. The directory looks as it would after a clean
 * shutdown, and Apache Kafka can start from it too.
 */
import { BrokerConfig } from "../../config/broker_config.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { encodeMetadataRecord, type MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { BOOTSTRAP_FILE, snapshotBytes } from "../../raft/log/snapshot.ts";
import { writeCleanShutdown } from "../../storage/text_formats.ts";
import type { BatchCipher } from "../../storage/encryption/batch_cipher.ts";
import { logConfigOf } from "../../storage/log/log_config.ts";
import { writeMetaProperties } from "../../storage/manager/meta_properties.ts";
import { SnapshotError } from "../../storage/backup/create.ts";
import type { SnapshotGroup, SnapshotTopic } from "../../storage/backup/manifest.ts";
import { type RestoredLogs, restoreLogs } from "../../storage/backup/restore_logs.ts";
import { fillDirectory, isNodeFile } from "../../storage/backup/target_directory.ts";
import { withoutTiering } from "../../storage/backup/tiered_topics.ts";
import { bootstrapRecords } from "../controller/bootstrap.ts";
import type { OffsetReset } from "./groups/commits.ts";
import { reconcileGroups } from "./groups/reconcile_groups.ts";
import { recordEmptyMetadataLog, writeMetadataLog } from "./metadata_log.ts";
import { restoredRecords } from "./restored_records.ts";
import { isUnpromoted } from "./snapshot_mirror.ts";

export interface RestoreOptions {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  /** Needed only to roll back a streams application that has encrypted topics. */
  readonly cipher?: BatchCipher;
  readonly snapshotDirectory: string;
  /** Whether a file of the snapshot may be hard-linked instead of copied (default: true). */
  readonly isLinkable?: (path: string) => boolean;
  /** The topics to restore. The snapshot must have been verified. */
  readonly topics: readonly SnapshotTopic[];
  /** The group configs to restore. */
  readonly groups: readonly SnapshotGroup[];
  /** ACLs, quotas, credentials and broker configs. */
  readonly settings: readonly MetadataRecord[];
  /** Unless set, a transaction that the restore aborts may have committed in the source. */
  readonly hasTransactionOutcomes?: boolean;
  /** A producer ID greater than every ID in these topics. */
  readonly nextProducerId: number;
  /** The target directory, which must be empty or not exist. */
  readonly dataDirectory: string;
  readonly nodeId: number;
  readonly clusterId: string;
  /** Whether other nodes will join with empty disks. */
  readonly isMultiNode?: boolean;
  /** The dedicated controller that gets the metadata log, in a directory that is empty or new. */
  readonly controller?: { readonly id: number; readonly directory: string };
  /** The Kafka release whose feature levels the new cluster gets (default: the latest). */
  readonly release?: string;
  /** Called with a description of each step before it starts. */
  readonly onStep: (step: string) => void;
  /** Called with the bytes processed so far, starting with 0. */
  readonly onBytes?: (bytes: number, totalBytes: number) => void;
}

export interface RestoredSnapshot extends RestoredLogs {
  readonly offsetResets: readonly OffsetReset[];
  readonly warnings: readonly string[];
}

/**
 * Restores topics into a new data directory. Throws `SnapshotError` if the directory is not empty.
 * If the restore fails, removes everything it wrote and rethrows the error.
 */
export async function restoreSnapshot(options: RestoreOptions): Promise<RestoredSnapshot> {
  const { dataDirectory, controller } = options;
  const topics = options.topics.map(withoutTiering);
  const logs = new Set(
    topics.flatMap(({ name, partitions }) => partitions.map((_, i) => `${name}-${i}`)),
  );
  const fill = (
    directory: string,
    populate: () => Promise<RestoredSnapshot>,
  ): Promise<RestoredSnapshot> =>
    fillDirectory({
      ...options,
      directory,
      isOwn: (name) => logs.has(name) || isNodeFile(name),
      notEmptyError: () =>
        new SnapshotError(
          `${directory} is not empty; restore the snapshot to a new or empty directory`,
        ),
    }, populate);
  const restore = (): Promise<RestoredSnapshot> =>
    fill(dataDirectory, () => populateDirectory({ ...options, topics }));
  return await (controller === undefined ? restore() : fill(controller.directory, restore));
}

async function populateDirectory(options: RestoreOptions): Promise<RestoredSnapshot> {
  const { files, clock, random, dataDirectory, nodeId, clusterId, controller } = options;
  const directoryId = randomUuid(random);
  const defaults = new BrokerConfig(new Map());
  const configOf = ({ configs }: SnapshotTopic) =>
    logConfigOf(new TopicConfig(new Map(Object.entries(configs)), defaults), defaults);
  const mirrorTopics = new Set(options.topics.filter(isUnpromoted).map(({ name }) => name));
  const restored = await restoreLogs({ ...options, configOf, mirrorTopics });
  const cut = options.hasTransactionOutcomes
    ? []
    : restored.abortedTransactions.toSorted((a, b) => a.firstOffset - b.firstOffset);
  const topics = restored.topics.map((topic) => ({
    ...topic,
    config: configOf(topic),
    partitions: topic.partitions.map((partition, i) => ({
      ...partition,
      abortedFrom: cut.find((each) => each.topic === topic.name && each.partition === i)
        ?.firstOffset,
    })),
  }));
  // A group may have consumed records of an open transaction, which the snapshot omits.
  const { offsetResets, warnings } = await reconcileGroups(options, dataDirectory, topics);
  options.onStep("writing the metadata log");
  const metadataDirectory = controller?.directory ?? dataDirectory;
  const metadataDirectoryId = controller === undefined ? directoryId : randomUuid(random);
  const brokerEpoch = await writeMetadataLog({
    ...options,
    controllerId: controller?.id,
    dataDirectory: metadataDirectory,
    directoryId: metadataDirectoryId,
    logDirectoryIds: [directoryId],
    bootstrap: bootstrapRecords(options.release),
    recordsVoter: options.isMultiNode ?? false,
    records: (image, brokerEpoch) => [
      ...restoredRecords({ ...options, directoryId, brokerEpoch, image, nowMs: clock.now() }),
      ...options.settings,
    ],
  });
  const bootstrap = snapshotBytes(
    bootstrapRecords(options.release).map(encodeMetadataRecord),
    clock.now(),
  );
  files.writeFileAtomic(joinPath(metadataDirectory, BOOTSTRAP_FILE), bootstrap, true);
  if (controller !== undefined) recordEmptyMetadataLog({ ...options, directoryId });
  writeCleanShutdown(files, dataDirectory, brokerEpoch);
  // Written last, because a node does not start from a directory that has logs but no
  // meta.properties.
  writeMetaProperties(files, dataDirectory, { nodeId, clusterId, directoryId }, clock.now());
  if (controller !== undefined) {
    const owner = { nodeId: controller.id, clusterId, directoryId: metadataDirectoryId };
    writeMetaProperties(files, controller.directory, owner, clock.now());
  }
  return { ...restored, offsetResets, warnings };
}
