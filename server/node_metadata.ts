/**
 * A node's metadata components: the Raft log, the controller that writes to it, and the loader that
 * builds images from it.
 */
import { ignoresCase } from "../lib/fs/letter_case.ts";
import { heapLimitBytes } from "../lib/os/heap_limit.ts";
import { Controller } from "../cluster/controller/controller.ts";
import { findLogRestoreTime } from "../cluster/image/log_restore_time.ts";
import { MetadataLoader } from "../cluster/metadata/metadata_loader.ts";
import { partitionMemoryMax } from "../cluster/metadata/metadata_limits.ts";
import { spansRecovery } from "../cluster/metadata/recovery_gaps.ts";
import { SnapshotGenerator } from "../cluster/metadata/snapshot_generator.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import { membershipOf } from "../config/membership.ts";
import { bootstrapServers, quorumVoters } from "../config/quorum_voters.ts";
import type { Scheduler } from "../lib/async/scheduler.ts";
import { metadataLogConfigOf } from "../raft/log/metadata_log_config.ts";
import type { PeerTransport, QuorumPeers } from "../raft/transport/peers.ts";
import { RaftNode } from "../raft/raft_node.ts";
import { LOCK_FILE } from "../storage/manager/log_directory.ts";
import type { LogManager } from "../storage/manager/log_manager.ts";
import { metadataRepairSource } from "../cluster/metadata/repair_source.ts";
import { metadataFailure, restartAfterRecovery } from "./node_failure.ts";
import type { OpenDirectories } from "./open_directories.ts";
import type { Environment } from "./environment.ts";

export interface NodeMetadataOptions {
  readonly config: BrokerConfig;
  readonly directories: OpenDirectories;
  readonly environment: Environment;
  readonly scheduler: Scheduler;
  readonly logs: LogManager;
  /** Connections to the controller listeners of the voters. */
  readonly controllers: PeerTransport;
  /** Called when the disk of the metadata log fails. */
  readonly onLost: (error: unknown) => void;
  /** Called if a metadata component cannot continue. The node exits with this error. */
  readonly onFatal: (error: Error) => void;
}

/**
 * Returns the settings for communicating with the quorum, or undefined for a standalone node
 * without a controller listener.
 */
function quorumPeers(
  config: BrokerConfig,
  { nodeId, clusterId }: OpenDirectories,
  transport: PeerTransport,
): QuorumPeers | undefined {
  const { isController, isMultiNode, hasOtherControllers } = membershipOf(config, nodeId);
  const [listenerName] = config.list("controller.listener.names");
  if (!isMultiNode && listenerName === undefined) return undefined;
  const staticVoters = quorumVoters(config);
  // A node that is configured with no other controllers bootstraps a new quorum.
  const isFirst = staticVoters.length === 0 && !hasOtherControllers;
  return {
    voters: isFirst ? [{ id: nodeId, host: "", port: 0 }] : staticVoters,
    bootstrapServers: bootstrapServers(config),
    listenerName: listenerName.toUpperCase(),
    clusterId,
    transport,
    canVote: isController,
    autoJoin: config.boolean("controller.quorum.auto.join.enable"),
    requestTimeoutMs: config.number("controller.quorum.request.timeout.ms"),
    electionTimeoutMs: config.number("controller.quorum.election.timeout.ms"),
    fetchTimeoutMs: config.number("controller.quorum.fetch.timeout.ms"),
    fetchBytesMax: config.number("controller.quorum.fetch.max.bytes"),
    snapshotBytesMax: config.number("controller.quorum.fetch.snapshot.max.bytes"),
  };
}

export class NodeMetadata {
  readonly loader: MetadataLoader;
  readonly raft: RaftNode;
  readonly controller: Controller;
  readonly snapshots: SnapshotGenerator;
  /** Whether this process has applied records that a leader committed, which a recovery may have discarded. */
  private hasFollowedLog = false;

  constructor(options: NodeMetadataOptions) {
    const { config, directories, environment, scheduler, logs, controllers, onLost } = options;
    const { files, clock, random, areas } = environment;
    const logger = areas.of("controller");
    const { nodeId, clusterId, metadataDirectoryId, metadataLog, bootstrap } = directories;
    const { logEnvironment } = logs;
    const onFatal = (error: unknown) => options.onFatal(metadataFailure(directories, error));
    this.loader = new MetadataLoader(scheduler);
    this.raft = new RaftNode({
      nodeId,
      directoryId: metadataDirectoryId,
      directory: metadataLog,
      files,
      clock,
      logEnvironment: {
        ...logEnvironment,
        onFailure: (log, error) => {
          logEnvironment.onFailure(log, error);
          onLost(error);
        },
      },
      config: metadataLogConfigOf(config),
      logger,
      peers: quorumPeers(config, directories, controllers),
      hasOtherControllers: membershipOf(config, nodeId).hasOtherControllers,
      repairSource: metadataRepairSource(this.loader, directories, files, scheduler),
      findRestoreTime: findLogRestoreTime,
      onFatal,
    });
    const { raft } = this;
    this.controller = new Controller({
      raft,
      config,
      nodeId,
      clusterId,
      random,
      logger,
      scheduler,
      bootstrap,
      partitionBytesMax: () => partitionMemoryMax(config, heapLimitBytes),
      ignoresCase: ignoresCase(files, directories.metadataDirectory, LOCK_FILE),
      onFatal,
    });
    raft.addListener(this.controller);
    raft.addListener(this.loader);
    this.snapshots = new SnapshotGenerator({
      raft,
      clock,
      logger,
      scheduler,
      bytesMax: config.number("metadata.log.max.record.bytes.between.snapshots"),
      intervalMs: config.number("metadata.log.max.snapshot.interval.ms"),
    });
    this.loader.onImage((image, _changes, before, origin) => {
      if (origin.kind === "log") this.hasFollowedLog = true;
      else if (this.hasFollowedLog && spansRecovery(before, image)) throw restartAfterRecovery();
      this.snapshots.handleImage(image, origin);
    });
  }
}
