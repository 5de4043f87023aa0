/** Assembles the `Services` that request handlers use. */
import type { DiskPressure } from "../cluster/disk_pressure/disk_pressure.ts";
import { BUILD_REPORT } from "./monitoring/build_report.ts";
import type { Monitoring } from "./monitoring/monitoring.ts";
import { peersReport } from "./monitoring/peer_problems.ts";
import { scrapesModule } from "./monitoring/routes.ts";
import { storageReport } from "./monitoring/storage_report.ts";
import type { ReplicaManager } from "../cluster/replicas/replica_manager.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import type { Scheduler } from "../lib/async/scheduler.ts";
import type { Timeouts } from "../lib/async/timeouts.ts";
import type { QuotaManagers } from "../quota/quota_managers.ts";
import type { LogManager } from "../storage/manager/log_manager.ts";
import { advertisedApis } from "../broker/dispatch/api_table.ts";
import { AutoTopicCreator } from "../broker/handlers/shared/auto_topic_creation.ts";
import { fetchRemoteOffsets } from "../broker/fetch/remote_offsets.ts";
import { nonblockingSearch } from "../broker/handlers/shared/batch_search.ts";
import { deadLettersModule, LazyShareLeader } from "../broker/share/leader/lazy_share_leader.ts";
import { FetchSessions } from "../broker/fetch/fetch_sessions.ts";
import { FencedBrokers } from "../broker/lifecycle/fenced_brokers.ts";
import type { WaitingFetches } from "../broker/fetch/waiting_fetch.ts";
import type { NodeConnect } from "./connect/node_connect.ts";
import type { MirrorHost } from "./mirror_host.ts";
import type { NodeControl } from "./node_control.ts";
import type { NodeCoordinators } from "./node_coordinators.ts";
import type { NodeMetadata } from "./node_metadata.ts";
import type { NodeSecurity } from "./node_security.ts";
import { systemFiles } from "../lib/fs/files.ts";
import type { BatchCipher } from "../storage/encryption/batch_cipher.ts";
import { keyFingerprint } from "../storage/encryption/encryption_keys.ts";
import { BatchPool } from "../broker/produce/pool/batch_pool.ts";
import { InProcessExecutor } from "../broker/produce/pool/in_process_executor.ts";
import { ThreadExecutor } from "../broker/produce/pool/thread_executor.ts";
import { threadCpuMs } from "../lib/os/process_usage.ts";
import { ValidatedTopics } from "../broker/produce/validated_topics.ts";
import type { Services } from "../broker/dispatch/services.ts";
import type { NodeServiceHost } from "./service_host.ts";
import type { ServiceRunner } from "./service_process/service_runner.ts";
import { ClientTelemetry } from "../broker/telemetry/client_telemetry.ts";
import type { PeerConnections } from "../peers/peer_connections.ts";
import type { DeadLetterWriter } from "../broker/share/dead_letters/dead_letter_writer.ts";
import { deadLetterProducer } from "./dead_letter_producer.ts";
import type { Environment } from "./environment.ts";
import { LazyModule } from "../lib/os/lazy_module.ts";

export const shareAdminModule = new LazyModule(() => import("../client/admin/share_groups.ts"));

export interface NodeServices extends Services {
  readonly lazyShareLeader: LazyShareLeader;
  readonly lazyDeadLetters: () => DeadLetterWriter;
}

export interface NodeComponents {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly config: BrokerConfig;
  readonly environment: Environment;
  readonly scheduler: Scheduler;
  readonly logs: LogManager;
  readonly cipher: BatchCipher;
  readonly replicas: ReplicaManager;
  readonly diskPressure: DiskPressure;
  readonly metadata: NodeMetadata;
  readonly control: NodeControl;
  readonly controllerVersions: () => ReadonlyMap<number, number> | null;
  readonly brokers: Pick<PeerConnections, "request">;
  readonly lastResponseMs: (brokerId: number) => number;
  readonly peerProblems: Services["peerProblems"];
  readonly monitoring: Pick<Monitoring, "counts" | "problems">;
  readonly coordinators: NodeCoordinators;
  readonly waitingFetches: WaitingFetches;
  readonly timeouts: Timeouts;
  readonly quotas: QuotaManagers;
  readonly authorization: NodeSecurity["authorization"];
  /** Available once the node serves clients. */
  readonly serviceHost: () => NodeServiceHost;
  readonly serviceRunner: () => ServiceRunner;
  readonly connect: () => NodeConnect;
  readonly mirror: () => MirrorHost;
}

function createValidatedTopics(parts: NodeComponents, batchPool: BatchPool): ValidatedTopics {
  const { config, scheduler, environment: { clock, openSchemaValidator } } = parts;
  const open = () => openSchemaValidator?.(parts.serviceRunner()) ?? null;
  const validatedTopics = new ValidatedTopics({ config, clock, scheduler, batchPool, open });
  parts.metadata.loader.onImage((image, changes) => validatedTopics.onImage(image, changes));
  return validatedTopics;
}

function createFencedBrokers(parts: NodeComponents): FencedBrokers {
  const { config, lastResponseMs, environment: { clock } } = parts;
  const sessionMs = () => config.number("broker.session.timeout.ms");
  const fencedBrokers = new FencedBrokers({ clock, sessionMs, lastResponseMs });
  parts.metadata.loader.onImage((image, changes, before) => {
    if (changes.brokers) fencedBrokers.onImage(image, before);
  });
  return fencedBrokers;
}

export function nodeServices(parts: NodeComponents): NodeServices {
  const { nodeId, clusterId, config, scheduler, logs, replicas, timeouts, quotas } = parts;
  const { channel: controllerChannel, heartbeatManager, slowBrokers, producerIds } = parts.control;
  const { loader, controller, raft } = parts.metadata;
  const { groups, transactions, writeMarker, txnPartitions } = parts.coordinators;
  const { clock, random, areas } = parts.environment;
  const logger = areas.of("request");
  const batchPool = createBatchPool(parts);
  const validatedTopics = createValidatedTopics(parts, batchPool);
  const services: NodeServices = {
    reports: nodeReports(parts, () => services),
    peerProblems: parts.peerProblems,
    nodeId,
    clusterId,
    config,
    clock,
    scheduler,
    logger,
    logAreas: areas,
    get image() {
      return loader.image;
    },
    fencedBrokers: createFencedBrokers(parts),
    replicas,
    diskPressure: parts.diskPressure,
    logs,
    controller,
    controllerChannel,
    heartbeatManager,
    slowBrokers,
    raft,
    groups,
    transactions,
    ...createShareServices(parts, batchPool, () => services),
    get deadLetters() {
      return this.lazyDeadLetters();
    },
    get shareLeader() {
      return this.lazyShareLeader.get();
    },
    writeMarker,
    txnPartitions,
    leftovers: parts.coordinators.leftovers,
    transactionMonitor: parts.coordinators.transactionMonitor,
    fetchSessions: new FetchSessions({
      clock,
      random,
      sessionsMax: () => config.number("max.incremental.fetch.session.cache.slots"),
    }),
    waitingFetches: parts.waitingFetches,
    timeouts,
    remoteOffsets: (partitions, position) =>
      fetchRemoteOffsets(partitions, position, services, parts.brokers),
    producerIds,
    autoTopics: new AutoTopicCreator({ controllerChannel, config, clock, logger }),
    validatedTopics,
    batchPool,
    quotas,
    ...parts.authorization,
    counts: parts.monitoring.counts,
    telemetry: new ClientTelemetry({
      image: () => loader.image,
      clock,
      random,
      bytesMax: () => config.number("telemetry.max.bytes"),
    }),
    advertisedApis: (role) => advertisedApis(role, parts.controllerVersions()),
  };
  return services;
}

function nodeReports(
  { brokers, cipher, connect, mirror, monitoring, serviceHost }: NodeComponents,
  services: () => Services,
): Services["reports"] {
  return {
    // A node runs tasks and stores data even if it has no HTTP listener.
    localReport: async (kind) =>
      kind === "connect"
        ? connect().localTasks()
        : kind === "owners"
        ? await connect().connectorOwners()
        : kind === "mirror"
        ? mirror().report()
        : kind === "storage"
        ? storageReport(services(), await monitoring.problems() ?? [])
        : kind === "problems"
        ? await monitoring.problems()
        : kind === "peers"
        ? peersReport(services())
        : kind === "build"
        ? BUILD_REPORT
        : kind === "stalls"
        ? (await scrapesModule.load()).stalledGroups({ services: services(), brokers })
        : kind === "keys"
        ? Array.from(cipher.keysInUse.byId, keyFingerprint)
        : await serviceHost().reportCollector?.localReport(kind) ?? null,
    stalls: async (groupIds) =>
      (await scrapesModule.load()).stallReport({ services: services(), brokers }, groupIds),
  };
}

function createShareServices(
  parts: NodeComponents,
  batchPool: BatchPool,
  services: () => Services,
): Pick<
  NodeServices,
  "shareCoordinator" | "sharePersister" | "lazyShareLeader" | "lazyDeadLetters"
> {
  const {
    config,
    scheduler,
    replicas,
    cipher,
    metadata: { loader },
    environment: { clock, areas },
  } = parts;
  const { shareCoordinator, sharePersister } = parts.coordinators;
  const logger = areas.of("group");
  const produce = deadLetterProducer(parts.serviceHost);
  const groupTopics = async (groupId: string) => {
    const { shareGroupTopics } = await shareAdminModule.load();
    using client = parts.serviceHost().internalClient("share-dead-letters");
    return await shareGroupTopics(client, groupId);
  };
  let writer: DeadLetterWriter | undefined;
  const lazyDeadLetters = () =>
    writer ??= new (deadLettersModule.get().DeadLetterWriter)({
      clock,
      logger,
      services,
      produce,
      groupTopics,
    });
  const lazyShareLeader = new LazyShareLeader(() => ({
    config,
    clock,
    scheduler,
    logger,
    image: () => loader.image,
    replicas,
    cipher,
    persister: sharePersister,
    deadLetters: lazyDeadLetters(),
    newSearch: () => nonblockingSearch({ batchPool, scheduler }),
  }));
  loader.onImage((image, changes) => lazyShareLeader.onImage(image, changes));
  return { shareCoordinator, sharePersister, lazyShareLeader, lazyDeadLetters };
}

/** A node on a test file system uses no threads, so that it stays deterministic. */
function createBatchPool({ config, environment, cipher }: NodeComponents): BatchPool {
  const { files, clock, areas, batchExecutor } = environment;
  // One core is left for the event loop. The count reflects the CPU affinity and the cgroup's limit.
  const spareCores = () => Math.max(1, navigator.hardwareConcurrency - 1);
  const threadsMax = () => Math.min(config.number("num.io.threads"), spareCores());
  const createDefault = () =>
    files === systemFiles
      ? new ThreadExecutor({
        clock,
        logger: areas.of("request"),
        threadsMax,
        loopCpuMs: threadCpuMs,
      })
      : new InProcessExecutor();
  return new BatchPool((batchExecutor ?? createDefault)(), cipher, clock);
}
