/**
 * Creates a node's group, transaction and share coordinators, and connects them to its other
 * components.
 */
import type { ImageChanges } from "../cluster/image/apply.ts";
import type { MetadataImage } from "../cluster/image/metadata_image.ts";
import type { ReplicaManager } from "../cluster/replicas/replica_manager.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import { GroupCoordinator } from "../coordinator/group/group_coordinator.ts";
import { ShareCoordinator } from "../coordinator/share/state/share_coordinator.ts";
import { TransactionCoordinator } from "../coordinator/transaction/transaction_coordinator.ts";
import type { WriteMarker } from "../coordinator/transaction/transaction_markers.ts";
import { inNextIteration } from "../lib/async/clock.ts";
import type { Scheduler } from "../lib/async/scheduler.ts";
import type { LogManager } from "../storage/manager/log_manager.ts";
import type { NodePeers } from "./node_peers.ts";
import type { ProducerIds } from "../broker/handlers/shared/producer_ids.ts";
import { RoutingPersister } from "../broker/share/routing_persister.ts";
import { AddPartitionsToTxnManager } from "../broker/transactions/add_partitions_to_txn_manager.ts";
import { MarkerChannel } from "../broker/transactions/marker_channel.ts";
import { markerWriter } from "../broker/transactions/write_markers.ts";
import { runsOnOneMachine } from "../cluster/image/machines.ts";
import type { Environment } from "./environment.ts";
import { coordinatorBytesMax } from "../coordinator/runtime/state_budget.ts";
import { heapLimitBytes } from "../lib/os/heap_limit.ts";
import { LeftoverTransactions } from "../broker/transactions/leftover_transactions.ts";
import { TransactionMonitor } from "../broker/transactions/transaction_monitor.ts";
import { findUnfinished } from "../broker/transactions/unfinished_transactions.ts";
import { lastShutdownOf } from "../storage/manager/last_shutdown.ts";

export interface NodeCoordinatorsOptions {
  readonly nodeId: number;
  readonly config: BrokerConfig;
  readonly environment: Environment;
  readonly scheduler: Scheduler;
  readonly logs: LogManager;
  readonly replicas: ReplicaManager;
  readonly image: () => MetadataImage;
  readonly producerIds: ProducerIds;
  readonly peers: NodePeers;
  /** Starts creating an internal topic in the background. */
  readonly createTopic: (name: string) => void;
}

export class NodeCoordinators {
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly shareCoordinator: ShareCoordinator;
  readonly sharePersister: RoutingPersister;
  /** Writes transaction markers to the partitions that this node leads. */
  readonly writeMarker: WriteMarker;
  /** Sends AddPartitionsToTxn requests to local or remote transaction coordinators. */
  readonly txnPartitions: AddPartitionsToTxnManager;
  readonly leftovers: LeftoverTransactions;
  readonly transactionMonitor: TransactionMonitor;
  private isStarted = false;

  constructor(options: NodeCoordinatorsOptions) {
    const { nodeId, config, environment, scheduler, logs, replicas, image, producerIds, peers } =
      options;
    const { clock, random, areas } = environment;
    const logger = areas.of("transaction");
    const common = {
      config,
      replicas,
      image,
      clock,
      random,
      logger,
      scheduler,
      defer: inNextIteration,
      stateBytesMax: () => coordinatorBytesMax(config, heapLimitBytes),
    };
    const forGroups = { ...common, logger: areas.of("group") };
    this.shareCoordinator = new ShareCoordinator(forGroups);
    this.sharePersister = new RoutingPersister({
      ...forGroups,
      nodeId,
      brokers: peers.brokers,
      local: this.shareCoordinator,
      createTopic: options.createTopic,
    });
    this.groups = new GroupCoordinator({ ...forGroups, sharePersister: this.sharePersister });
    this.writeMarker = markerWriter({
      replicas,
      groups: this.groups,
      logs,
      clock,
      scheduler,
      timeoutMs: () => config.number("request.timeout.ms"),
      onMarker: (partition, marker) => this.transactionMonitor.onMarker(partition, marker),
    });
    const { brokers } = peers;
    const { writeMarker: writeLocally } = this;
    const withPeers = { ...common, nodeId, brokers };
    const markers = new MarkerChannel({ ...withPeers, writeLocally });
    this.transactions = new TransactionCoordinator({
      ...common,
      newProducerId: () => producerIds.generate(),
      writeMarker: markers.write,
    });
    const { transactions } = this;
    this.txnPartitions = new AddPartitionsToTxnManager({ ...withPeers, transactions });
    this.transactionMonitor = new TransactionMonitor({
      ...common,
      settings: transactions.settings,
      lastShutdown: lastShutdownOf(logs.directories, environment.files, clock.system ?? clock),
      isOnOneMachine: () => runsOnOneMachine(image(), nodeId),
      findUnfinished: (producerIds) => findUnfinished({ ...withPeers, transactions }, producerIds),
    });
    const { txnPartitions, writeMarker, transactionMonitor: monitor } = this;
    this.leftovers = new LeftoverTransactions({ txnPartitions, writeMarker, monitor });
  }

  /** Applies a new metadata image. The replica manager must have applied it first. */
  onImage(image: MetadataImage, changes: ImageChanges): void {
    this.shareCoordinator.onImage(image, changes);
    this.groups.onImage(image, changes);
    this.transactions.onImage(image, changes);
  }

  /** Starts coordinating the groups and transactions of the partitions that this node leads. */
  start(): void {
    this.isStarted = true;
    this.shareCoordinator.start();
    this.groups.start();
    this.transactionMonitor.start();
    this.transactions.start();
  }

  /** Loads or unloads the groups of partitions that have started or stopped serving between two images. */
  onLeadershipChanged(): void {
    if (!this.isStarted) return;
    this.shareCoordinator.start();
    this.groups.start();
  }

  /** Shuts down gracefully, after completing in-flight writes. */
  async close(): Promise<void> {
    this.transactionMonitor.stop();
    await this.transactions.close();
    await this.groups.close();
    await this.shareCoordinator.close();
    this.sharePersister.close();
  }

  /** Stops immediately, like a crash. */
  abandon(): void {
    this.transactionMonitor.stop();
    this.transactions.abandon();
    this.groups.abandon();
    this.shareCoordinator.abandon();
    this.sharePersister.close();
  }
}
