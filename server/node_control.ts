/** A node's components for communicating with the active controller, which may be this node. */
import { BrokerHeartbeatManager } from "../cluster/controller/broker_heartbeat_manager.ts";
import { PeriodicWork } from "../cluster/controller/periodic_work.ts";
import { SlowBrokerManager } from "../cluster/controller/demotion/slow_broker_manager.ts";
import { isActive } from "../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import { ApiVersions } from "../protocol/messages/18_api_versions.ts";
import { ControllerChannel, type LocalHandler } from "../broker/dispatch/controller_channel.ts";
import { InternalTopicMonitor } from "./internal_topic_monitor.ts";
import { BrokerLifecycle } from "../broker/lifecycle/lifecycle.ts";
import { newIncarnationId } from "../cluster/image/machines.ts";
import type { NodeMetadata } from "./node_metadata.ts";
import type { NodePeers } from "./node_peers.ts";
import type { OpenDirectories } from "./open_directories.ts";
import { ProducerIds } from "../broker/handlers/shared/producer_ids.ts";
import type { Environment } from "./environment.ts";
import { isCordoningSupported } from "../cluster/features.ts";
import { hasKafkaSnapshot } from "../cluster/mixed/kafka_snapshot.ts";
import { migrationOf } from "../cluster/mixed/migration.ts";
import { kafkaBlockers, settingsKafkaCannotHonor } from "../cluster/mixed/rules.ts";
import type { Migration } from "../protocol/node_report.ts";

export interface NodeControlOptions {
  readonly config: BrokerConfig;
  readonly directories: OpenDirectories;
  readonly environment: Environment;
  readonly metadata: NodeMetadata;
  readonly peers: NodePeers;
  readonly handleLocally: LocalHandler;
  readonly logStartOffset: (topic: string) => number | undefined;
  /** Called if a log directory failure could not be reported to the controller in time. */
  readonly onUnreported: (timeoutMs: number) => void;
  /** Called if the broker has lost its registration. */
  readonly onFatal: (error: Error) => void;
}

/** A cluster of one node is never mixed, so replacing that node opens no migration. */
function migrationState(options: NodeControlOptions): Migration["state"] {
  const { config, directories, environment, metadata: { raft, loader: { image } } } = options;
  const hasProof = hasKafkaSnapshot(environment.files, directories, image);
  const { state } = migrationOf(image, raft.voters, { id: directories.nodeId, hasProof });
  // If Kafka has joined a cluster that already needs Takhin, its nodes must still be able to restart.
  const isProtected = state === "open" && kafkaBlockers(image).length === 0;
  const [problem] = isProtected ? settingsKafkaCannotHonor(config) : [];
  if (problem !== undefined) throw problem;
  return state;
}

/** Whether most voters may be running. */
function hasQuorum(nodeId: number, { raft, loader: { image } }: NodeMetadata): boolean {
  const liveVoters = raft.voters.filter(({ id }) =>
    id === nodeId || !image.brokers.has(id) || isActive(image, id)
  );
  return liveVoters.length > raft.voters.length / 2;
}

/** Creates the components with which the active controller detects failed and slow brokers. */
function createBrokerWatchers(
  { config, directories: { nodeId }, environment, metadata, peers }: NodeControlOptions,
): Pick<NodeControl, "slowBrokers" | "heartbeatManager"> {
  const { clock, areas } = environment;
  const logger = areas.of("controller");
  const { raft, controller } = metadata;
  const slowBrokers: SlowBrokerManager = new SlowBrokerManager({
    nodeId,
    controller,
    config,
    clock,
    logger,
    unresponsiveBrokers: () => heartbeatManager.unresponsiveBrokers(),
  });
  const heartbeatManager = new BrokerHeartbeatManager({
    nodeId,
    controller,
    clock,
    logger,
    sessionMs: () => config.number("broker.session.timeout.ms"),
    isConnectionRefused: (id) => peers.isConnectionRefused(id),
    probeBroker: (id) => peers.brokers.request(id, ApiVersions, {}),
    lastLeader: () => raft.lastLeaderContact,
    onUnresponsive: () => slowBrokers.act(),
    onFenced: (id) => slowBrokers.onFenced(id),
  });
  return { slowBrokers, heartbeatManager };
}

export class NodeControl {
  readonly channel: ControllerChannel;
  readonly lifecycle: BrokerLifecycle;
  readonly producerIds: ProducerIds;
  /** Tracks broker liveness while this node is the active controller. */
  readonly heartbeatManager: BrokerHeartbeatManager;
  readonly slowBrokers: SlowBrokerManager;
  readonly internalTopics: InternalTopicMonitor;

  private readonly periodicWork: PeriodicWork;

  constructor(options: NodeControlOptions) {
    const { config, directories, environment, metadata, peers, handleLocally } = options;
    const { nodeId, clusterId, logDirectories } = directories;
    const { clock, random, areas } = environment;
    const logger = areas.of("controller");
    const { raft, controller } = metadata;
    this.channel = new ControllerChannel({
      nodeId,
      leader: () => raft.leaderAndEpoch,
      controllers: peers.activeController,
      handleLocally,
      clock,
      requestTimeoutMs: config.number("request.timeout.ms"),
    });
    this.lifecycle = new BrokerLifecycle({
      config,
      nodeId,
      clusterId,
      clock,
      logger,
      onUnreported: options.onUnreported,
      onFatal: options.onFatal,
      controller: this.channel,
      activeController: () => raft.leaderAndEpoch.leaderId,
      hasQuorum: () => hasQuorum(nodeId, metadata),
      incarnationId: newIncarnationId(random, environment.bootId),
      directories: logDirectories,
      isCordoningSupported: () => isCordoningSupported(metadata.loader.image),
      migrationState: () => migrationState(options),
      metadataEnd: () => raft.highWatermark,
      caughtUpMs: () => raft.caughtUpMs,
      usualFetchMs: () => raft.usualFetchMs,
    });
    this.producerIds = new ProducerIds(
      this.channel,
      nodeId,
      () => this.lifecycle.brokerEpoch,
      () => metadata.loader.image,
      clock,
    );
    const { slowBrokers, heartbeatManager } = createBrokerWatchers(options);
    this.slowBrokers = slowBrokers;
    this.heartbeatManager = heartbeatManager;
    this.internalTopics = new InternalTopicMonitor({
      config,
      clock,
      logger,
      controller: this.channel,
      image: () => metadata.loader.image,
      logStartOffset: options.logStartOffset,
    });
    const allowsReturn = (id: number) => slowBrokers.allowsReturn(id);
    this.periodicWork = new PeriodicWork({ controller, allowsReturn, config, clock, logger });
    const { channel, lifecycle, periodicWork } = this;
    for (const each of [channel, lifecycle, slowBrokers, heartbeatManager, periodicWork]) {
      raft.addListener(each);
    }
  }

  stop(): void {
    this.lifecycle.stop();
    this.internalTopics.stop();
    this.channel.close();
    this.heartbeatManager.stop();
    this.slowBrokers.stop();
    this.periodicWork.stop();
  }
}
