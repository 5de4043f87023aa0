/** Writes the metadata log of a restored node, as that node would leave it after a clean shutdown. */
import { BrokerConfig } from "../../config/broker_config.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { DEFAULT_METADATA_LOG_CONFIG } from "../../raft/log/metadata_log_config.ts";
import { ReplicaCheckpoint } from "../../raft/log/replica_checkpoint.ts";
import { StoppedMember } from "../../raft/membership/stopped_member.ts";
import { writeElectionState } from "../../raft/quorum_state.ts";
import { RaftNode } from "../../raft/raft_node.ts";
import { epochOfRestore } from "../../raft/transport/restore_check.ts";
import {
  createStandaloneLogEnvironment,
  type StandaloneLogOptions,
} from "../../storage/log/standalone_log.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { Controller } from "../controller/controller.ts";
import { SUPPORTED_FEATURES } from "../features.ts";
import { recordFeature } from "../image/image_records.ts";
import { isLogRestoreTime, logRestoreTimeRecord } from "../image/log_restore_time.ts";
import { identityFeatures } from "../mixed/migration.ts";
import type { MetadataImage } from "../image/metadata_image.ts";

/** Maximum number of metadata records per batch. */
const RECORDS_PER_BATCH_MAX = 1000;

export interface MetadataLogOptions extends StandaloneLogOptions {
  /** The parent directory of the metadata log, and its ID. */
  readonly dataDirectory: string;
  readonly directoryId: string;
  readonly logDirectoryIds: readonly string[];
  readonly nodeId: number;
  readonly clusterId: string;
  /** The dedicated controller that owns the metadata log (default: the broker, `nodeId`). */
  readonly controllerId?: number;
  /** The feature levels. */
  readonly bootstrap: readonly MetadataRecord[];
  /** Whether the log names the node as the only voter (KIP-853), so that other controllers can join. */
  readonly recordsVoter: boolean;
  /** Returns the records that follow the node's registration. */
  readonly records: (image: MetadataImage, brokerEpoch: number) => readonly MetadataRecord[];
}

function logDirectoryOf({ dataDirectory }: Pick<MetadataLogOptions, "dataDirectory">): string {
  return joinPath(dataDirectory, `${CLUSTER_METADATA_TOPIC}-0`);
}

function voterIdOf({ controllerId, nodeId }: MetadataLogOptions): number {
  return controllerId ?? nodeId;
}

function openRaft(options: MetadataLogOptions, failures: unknown[]): RaftNode {
  const { files, clock, directoryId } = options;
  return new RaftNode({
    nodeId: voterIdOf(options),
    directoryId,
    directory: logDirectoryOf(options),
    isRestore: true,
    files,
    clock,
    logEnvironment: createStandaloneLogEnvironment(options, failures),
    config: DEFAULT_METADATA_LOG_CONFIG,
    logger: silentLog,
  });
}

/** The first election then starts the log in the next epoch. */
async function recordEpoch(options: MetadataLogOptions, leaderEpoch: number): Promise<void> {
  const directory = logDirectoryOf(options);
  options.files.createDirectory(directory);
  await writeElectionState(options.files, directory, {
    leaderId: -1,
    leaderEpoch,
    votedId: -1,
    dataVersion: 0,
    voterIds: [voterIdOf(options)],
  });
}

/** The voter precedes all metadata, so a node that has copied a part of the log cannot be elected. */
async function recordVoter(options: MetadataLogOptions, failures: unknown[]): Promise<void> {
  const raft = openRaft(options, failures);
  await raft.start();
  await raft.close();
  const member = new StoppedMember({ ...options, directory: logDirectoryOf(options) });
  try {
    await member.recordAsOnlyVoter({ id: voterIdOf(options), directoryId: options.directoryId });
  } finally {
    await member.close();
  }
}

/** Without this, a broker that has partitions but no metadata log would report that log as lost. */
export function recordEmptyMetadataLog(
  options: Pick<MetadataLogOptions, "files" | "clock" | "dataDirectory" | "directoryId">,
): void {
  const { directoryId } = options;
  const checkpoint = new ReplicaCheckpoint(
    { ...options, directory: logDirectoryOf(options), logger: silentLog },
    { directoryId, end: { epoch: 0, endOffset: 0 }, election: null, isOnlyVoter: false },
  );
  try {
    checkpoint.updateNow({});
  } finally {
    checkpoint.close();
  }
}

/** Returns the node's broker epoch. */
export async function writeMetadataLog(options: MetadataLogOptions): Promise<number> {
  const { clock, random, nodeId, clusterId, bootstrap } = options;
  const failures: unknown[] = [];
  const restoreTimeMs = Math.trunc(clock.now());
  await recordEpoch(options, epochOfRestore(restoreTimeMs));
  if (options.recordsVoter) await recordVoter(options, failures);
  const raft = openRaft(options, failures);
  const controller = new Controller({
    raft,
    config: new BrokerConfig(new Map()),
    nodeId: voterIdOf(options),
    clusterId,
    random,
    logger: silentLog,
    bootstrap: [...bootstrap, logRestoreTimeRecord(restoreTimeMs)],
  });
  raft.addListener(controller);
  await raft.start();
  // Without a previous registration, the first start would be treated as an unclean shutdown.
  const { brokerEpoch } = await controller.registerBroker({
    brokerId: nodeId,
    clusterId,
    incarnationId: randomUuid(random),
    listeners: [],
    features: [...SUPPORTED_FEATURES, ...identityFeatures("none")].map(recordFeature),
    rack: null,
    isMigratingZkBroker: false,
    logDirs: [...options.logDirectoryIds],
    previousBrokerEpoch: -1,
  }, false);
  // The source's metadata has the time of its own restore, if there was one.
  const records = controller.inspect(({ image }) => options.records(image, brokerEpoch))
    .filter((record) => !isLogRestoreTime(record));
  for (let at = 0; at < records.length; at += RECORDS_PER_BATCH_MAX) {
    const batch = records.slice(at, at + RECORDS_PER_BATCH_MAX);
    await controller.submit(() => ({ records: batch, response: undefined }));
  }
  await raft.close();
  if (failures.length > 0) throw failures[0];
  return brokerEpoch;
}
