/** Connects the state of a node's disks to its replicas, its Raft member and its heartbeats. */
import { CloseConnectionError, type RequestProcessor } from "../broker/network/connection.ts";
import { DeletedTopics } from "../cluster/disk_pressure/deleted_topics.ts";
import { DiskPressure } from "../cluster/disk_pressure/disk_pressure.ts";
import { PeerSpace } from "../cluster/disk_pressure/peer_space.ts";
import { PostponedReplicas } from "../cluster/disk_pressure/postponed_replicas.ts";
import { compareImages } from "../cluster/image/compare.ts";
import { PromptRetention } from "../cluster/disk_pressure/prompt_retention.ts";
import { IsrRemoval } from "../cluster/isr_removal.ts";
import type { Partition } from "../cluster/replicas/partition.ts";
import type { ReplicaManager } from "../cluster/replicas/replica_manager.ts";
import { IsrRemovals } from "../cluster/replication/isr_removals.ts";
import type { Scheduler } from "../lib/async/scheduler.ts";
import { Metadata } from "../protocol/messages/03_metadata.ts";
import { FindCoordinator } from "../protocol/messages/10_find_coordinator.ts";
import { AlterPartition } from "../protocol/messages/56_alter_partition.ts";
import type { LogManager } from "../storage/manager/log_manager.ts";
import { CHECK_INTERVAL_MS, type Disks } from "../storage/space/disks.ts";
import type { Environment } from "./environment.ts";
import type { NodeControl } from "./node_control.ts";
import type { NodeCoordinators } from "./node_coordinators.ts";
import type { NodeMetadata } from "./node_metadata.ts";
import type { NodePeers } from "./node_peers.ts";
import type { OpenDirectories } from "./open_directories.ts";

/**
 * An active controller with a stuck disk first commits its ISR removals through the other voters. Once
 * it has resigned, it cannot store the new leader's epoch, and so cannot reach that leader.
 */
const RESIGN_DELAY_MS = 1500;

/** How long a graceful shutdown waits for disk space. */
const SHUTDOWN_WAIT_MS_MAX = 5000;

export interface NodeDisksOptions {
  readonly disks: Disks;
  readonly directories: OpenDirectories;
  readonly environment: Environment;
  readonly scheduler: Scheduler;
  readonly logs: LogManager;
  readonly metadata: NodeMetadata;
  readonly control: NodeControl;
  readonly peers: NodePeers;
  readonly replicas: () => ReplicaManager;
  readonly coordinators: () => NodeCoordinators;
}

export class NodeDisks {
  readonly pressure: DiskPressure;
  private readonly retention: PromptRetention;
  private readonly deletedTopics: DeletedTopics;
  private readonly postponed: PostponedReplicas;
  private readonly removals: IsrRemovals;
  private isServing = false;
  private metadataStuckMs = 0;
  /** Whether an ISR removal has revealed an election since the metadata log got stuck. */
  private hasStaleLeaderEpoch = false;
  private isMetadataStale = false;
  /** Set only if fencing this broker leaves no partition without a leader. */
  private wantsFence = false;

  constructor(private readonly options: NodeDisksOptions) {
    const { disks, scheduler, logs, control, environment: { clock, areas } } = options;
    const { nodeId } = options.directories;
    const logger = areas.of("storage");
    const partitions = (): Iterable<Partition> => options.replicas().openPartitions;
    const shared = { nodeId, clock, logger, scheduler, disks, partitions };
    this.removals = new IsrRemovals({
      ...shared,
      brokerEpoch: () => control.lifecycle.brokerEpoch,
      alterPartition: (request) => control.channel.request(AlterPartition, request),
      onStaleLeaderEpoch: () => this.hasStaleLeaderEpoch = true,
    });
    this.pressure = new DiskPressure({
      ...shared,
      peers: new PeerSpace({
        ...shared,
        brokers: options.peers.brokers,
        reserveBytesOf: (totalBytes) => disks.reserveBytesOf(totalBytes),
      }),
      cannotStoreMetadata: () => this.metadataStuckMs > 0,
      leaveIsr: (partition) => this.removals.request(partition, IsrRemoval.UNWRITABLE),
    });
    const { loader } = options.metadata;
    this.postponed = new PostponedReplicas({
      ...shared,
      spaces: () =>
        logs.directories.flatMap(({ path, isOffline }) =>
          isOffline ? [] : disks.at(path)?.space ?? []
        ),
      replicas: options.replicas,
      image: () => loader.image,
      leaveIsr: (replica) => this.removals.request(replica, IsrRemoval.UNWRITABLE),
      onCreated: () =>
        options.coordinators().onImage(loader.image, compareImages(loader.image, loader.image)),
    });
    this.retention = new PromptRetention({ ...shared, dataClock: logs.logEnvironment.clock });
    this.deletedTopics = new DeletedTopics(logs.partitionDirectories, logger);
    loader.onImage((image, changes, before) => {
      this.deletedTopics.onImage(image, changes, before);
      if (this.isServing) this.retention.onImage(image, changes, before);
    });
    disks.checked.add(() => this.check());
  }

  /** Call it once the metadata is current, and before any log is opened. */
  discardDeletedTopics(): void | Promise<void> {
    const { scheduler, metadata: { loader } } = this.options;
    return scheduler.run(this.deletedTopics.discard(loader.image, ["partition", "stray"]));
  }

  /** Call it once the replicas have started. */
  start(): void {
    this.isServing = true;
  }

  private check(): void {
    const { disks, directories, metadata, scheduler } = this.options;
    const disk = disks.at(directories.metadataLog);
    const isMetadataStuck = disk !== undefined &&
      (disk.watchdog.isTimedOut || disk.space.isMetadataBlocked);
    // After a stall of all disks, the first new leader must not resign again.
    const isStillStuck = isMetadataStuck &&
      (disk.watchdog.isStalled || disk.space.isMetadataBlocked);
    this.metadataStuckMs = isStillStuck ? this.metadataStuckMs + CHECK_INTERVAL_MS : 0;
    if (this.metadataStuckMs > RESIGN_DELAY_MS) metadata.raft.resignIfLeader();
    if (!this.isServing) return;
    this.pressure.check();
    this.retention.check();
    this.updateStaleness(isMetadataStuck);
    this.postponed.check();
    if (!this.deletedTopics.isEmpty) {
      void scheduler.run(this.deletedTopics.discard(metadata.loader.image, ["stray"]));
    }
  }

  /**
   * A suspended replica or a stale leader epoch proves that the controller has committed a change that
   * this node cannot store, and so that the other nodes' disks are working.
   */
  private updateStaleness(isMetadataStuck: boolean): void {
    const { replicas, control } = this.options;
    const partitions = isMetadataStuck ? [...replicas().openPartitions] : [];
    this.hasStaleLeaderEpoch &&= this.metadataStuckMs > 0;
    this.isMetadataStale = this.hasStaleLeaderEpoch ||
      partitions.some((each) => this.pressure.isSuspended(each));
    this.wantsFence = this.isMetadataStale &&
      !partitions.some(({ isLeader, isrSize }) => isLeader && isrSize === 1);
    control.lifecycle.setStalled(this.wantsFence);
  }

  private hasStaleMetadata(): boolean {
    return this.isMetadataStale || this.options.replicas().hasMissedElection;
  }

  /** Disconnects clients that would get stale metadata, because librdkafka keeps querying one broker. */
  withStalenessCheck(process: RequestProcessor): RequestProcessor {
    return (frame, start, end, client) => {
      if (client.role === "broker" && this.hasStaleMetadata()) {
        const apiKey = (frame[start] << 8) | frame[start + 1];
        if (this.wantsFence || apiKey === Metadata.key || apiKey === FindCoordinator.key) {
          throw new CloseConnectionError("this broker has not stored the latest metadata");
        }
      }
      return process(frame, start, end, client);
    };
  }

  /** Resolves if writes keep failing for lack of space, so that a graceful shutdown cannot finish. */
  whenExhausted(): Promise<void> {
    const { disks } = this.options;
    let waitedMs = 0;
    return new Promise((resolve) =>
      disks.checked.add(() => {
        waitedMs = disks.all.some(({ space }) => space.isExhausted)
          ? waitedMs + CHECK_INTERVAL_MS
          : 0;
        if (waitedMs >= SHUTDOWN_WAIT_MS_MAX) resolve();
      })
    );
  }

  stop(): void {
    this.isServing = false;
    this.pressure.stop();
    this.retention.stop();
    this.postponed.stop();
    this.removals.stop();
  }
}
