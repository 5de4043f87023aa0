/**
 * Making a data folder of a snapshot, on which a node of a cluster of its own starts: the logs, and a
 * metadata log that knows their topics. The folder is as a node leaves it that was stopped in order;
 * Apache Kafka starts on it as well.
 */
import { BrokerConfig } from "../../config/broker_config.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import type { Random } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { encodeMetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { DEFAULT_METADATA_LOG_CONFIG } from "../../raft/log/metadata_log_config.ts";
import { RaftNode } from "../../raft/raft_node.ts";
import { BOOTSTRAP_FILE, snapshotBytes } from "../../raft/log/snapshot.ts";
import { writeCleanShutdown } from "../../storage/text_formats.ts";
import { logConfigOf } from "../../storage/log/log_config.ts";
import { writeMetaProperties } from "../../storage/manager/meta_properties.ts";
import { environmentOfOneLog } from "../../storage/log/standalone_log.ts";
import { SnapshotError } from "../../storage/backup/create.ts";
import type { SnapshotTopic } from "../../storage/backup/manifest.ts";
import { type RestoredBytes, restoreLogs } from "../../storage/backup/restore_logs.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { bootstrapRecords } from "../controller/bootstrap.ts";
import { Controller } from "../controller/controller.ts";
import { SUPPORTED_FEATURES } from "../features.ts";
import { restoredRecords } from "./restored_records.ts";

/** How many records of topics are written to the metadata log in one batch. */
const RECORDS_PER_BATCH_MAX = 1000;

export interface RestoreOptions {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly snapshotFolder: string;
  /** Those that are restored, of a snapshot that was verified. */
  readonly topics: readonly SnapshotTopic[];
  /** A producer id that is larger than all in these topics. */
  readonly nextProducerId: number;
  /** The new folder: empty, or not there yet. */
  readonly dataFolder: string;
  readonly nodeId: number;
  readonly clusterId: string;
  /** Told what is done next, in words. */
  readonly onStep: (step: string) => void;
}

/**
 * Restores topics into a new data folder. Throws `SnapshotError` where that is not empty, and the
 * errors of the file system; what was made of the folder until then is removed.
 */
export async function restoreSnapshot(options: RestoreOptions): Promise<RestoredBytes> {
  const { files, dataFolder } = options;
  if (files.exists(dataFolder) && files.list(dataFolder).length > 0) {
    throw new SnapshotError(`${dataFolder} is not empty; a snapshot is restored to a new folder`);
  }
  files.makeDirectory(dataFolder);
  try {
    return await fillFolder(options);
  } catch (error) {
    for (const { name } of files.list(dataFolder)) files.remove(joinPath(dataFolder, name));
    throw error;
  }
}

async function fillFolder(options: RestoreOptions): Promise<RestoredBytes> {
  const { files, clock, random, dataFolder, nodeId, clusterId } = options;
  const directoryId = randomUuid(random);
  const defaults = new BrokerConfig(new Map());
  const restored = await restoreLogs({
    ...options,
    configOf: ({ configs }) =>
      logConfigOf(new TopicConfig(new Map(Object.entries(configs)), defaults), defaults),
  });
  options.onStep("writing the metadata log");
  const brokerEpoch = await writeMetadata(options, defaults, directoryId);
  const bootstrap = snapshotBytes(bootstrapRecords().map(encodeMetadataRecord), clock.now());
  files.writeFileAtomic(joinPath(dataFolder, BOOTSTRAP_FILE), bootstrap, true);
  writeCleanShutdown(files, dataFolder, brokerEpoch);
  // The last one: no node takes a folder for its own that has logs, but not this file.
  writeMetaProperties(files, dataFolder, { nodeId, clusterId, directoryId }, clock.now());
  return restored;
}

/** Writes the metadata log. Returns the epoch under which the node is registered in it. */
async function writeMetadata(
  options: RestoreOptions,
  config: BrokerConfig,
  directoryId: string,
): Promise<number> {
  const { files, clock, random, dataFolder, nodeId, clusterId } = options;
  const failures: unknown[] = [];
  const raft = new RaftNode({
    nodeId,
    directoryId,
    directory: joinPath(dataFolder, `${CLUSTER_METADATA_TOPIC}-0`),
    files,
    clock,
    logEnvironment: environmentOfOneLog(options, failures),
    config: DEFAULT_METADATA_LOG_CONFIG,
    logger: silentLog,
  });
  const controller = new Controller({
    raft,
    config,
    nodeId,
    clusterId,
    random,
    logger: silentLog,
    bootstrap: bootstrapRecords(),
  });
  raft.addListener(controller);
  await raft.start();
  // A node that was never registered would be taken for one that has crashed.
  const { brokerEpoch } = await controller.registerBroker({
    brokerId: nodeId,
    clusterId,
    incarnationId: randomUuid(random),
    listeners: [],
    features: SUPPORTED_FEATURES.map(({ name, min, max }) => ({
      name,
      minSupportedVersion: min,
      maxSupportedVersion: max,
    })),
    rack: null,
    isMigratingZkBroker: false,
    logDirs: [directoryId],
    previousBrokerEpoch: -1,
  }, false);
  const records = controller.ask(({ image }) =>
    restoredRecords({ ...options, directoryId, brokerEpoch, image })
  );
  for (let at = 0; at < records.length; at += RECORDS_PER_BATCH_MAX) {
    const batch = records.slice(at, at + RECORDS_PER_BATCH_MAX);
    await controller.decide(() => ({ records: batch, response: undefined }));
  }
  await raft.close();
  if (failures.length > 0) throw failures[0];
  return brokerEpoch;
}
