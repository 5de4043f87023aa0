/** A running node: a broker, a controller, or both. `launch_broker.ts` creates it. */
import { markRecovered } from "../cluster/controller/partitions.ts";
import { requireSupportedLevels } from "../cluster/features.ts";
import { isActive, type MetadataImage } from "../cluster/image/metadata_image.ts";
import { ReplicaManager } from "../cluster/replicas/replica_manager.ts";
import { ClockMonitor } from "../cluster/time/clock_monitor.ts";
import { CorroboratedClock } from "../cluster/time/corroborated_clock.ts";
import { BrokerConfig } from "../config/broker_config.ts";
import type { ReadOnlyTiering } from "../cluster/read_only/read_only_tiering.ts";
import type { Tiering } from "../cluster/tiering/tiering.ts";
import { remoteStoreOf } from "../config/remote_store.ts";
import type { StoreLocation } from "../lib/object_store/object_store.ts";
import { GROUP_METADATA_TOPIC } from "../config/internal_topics.ts";
import { membershipOf } from "../config/membership.ts";
import { inNextIteration } from "../lib/async/clock.ts";
import { descriptorLimit } from "../lib/os/descriptor_limit.ts";
import { onLoadFailure } from "../lib/os/lazy_module.ts";
import { hostPort } from "../lib/net/ip_address.ts";
import { type Scheduler, schedulerOf } from "../lib/async/scheduler.ts";
import { Timeouts } from "../lib/async/timeouts.ts";
import { KafkaError } from "../protocol/errors.ts";
import { BrokerHeartbeat } from "../protocol/messages/63_broker_heartbeat.ts";
import { AlterPartition } from "../protocol/messages/56_alter_partition.ts";
import type { LogManager } from "../storage/manager/log_manager.ts";
import { handleLocalRequest } from "../broker/dispatch/local_request.ts";
import { advertisedAddress, type BrokerListener } from "../broker/network/advertised_address.ts";
import { catchUp, retryRegistration, retryTimeouts, type Startup } from "./catch_up.ts";
import { MemoryBudget } from "./child_process/memory_budget.ts";
import { NodeConnect } from "./connect/node_connect.ts";
import { divideDescriptors } from "./descriptor_budget.ts";
import { groupHandlers } from "../broker/dispatch/api_table.ts";
import { createProcessor } from "../broker/dispatch/dispatcher.ts";
import { withHandlerLoading } from "../broker/dispatch/handler_loading.ts";
import { WaitingFetches } from "../broker/fetch/waiting_fetch.ts";
import { createRequestRejecter } from "../broker/authentication/reject_request.ts";
import { TLS_QUERY } from "../broker/authentication/tls_announcement.ts";
import { listenWhenFree } from "../broker/network/bind_retry.ts";
import type { RequestProcessor } from "../broker/network/connection.ts";
import {
  interBrokerListener,
  type ListenerSpec,
  localClientListener,
} from "../broker/network/listeners.ts";
import { type BoundListener, Server } from "../broker/network/server.ts";
import { type OpenDirectories } from "./open_directories.ts";
import { checkReadOnlyMode } from "./read_only_checks.ts";
import { requireStoredSecurity } from "./startup/stored_security.ts";
import { checkTiering } from "./tiering_checks.ts";
import { requireNoReplacedDirectory } from "./missing_directories.ts";
import { MirrorHost } from "./mirror_host.ts";
import { NodeCoordinators } from "./node_coordinators.ts";
import {
  failureReportTimeoutError,
  fatalDirectoryError,
  installationError,
  metadataDirectoryError,
} from "./node_failure.ts";
import { NodeControl } from "./node_control.ts";
import { NodeDisks } from "./node_disks.ts";
import type { Disks } from "../storage/space/disks.ts";
import { NodeEncryption } from "./node_encryption.ts";
import { NodeMetadata } from "./node_metadata.ts";
import { NodePeers } from "./node_peers.ts";
import type { NodeSecurity } from "./node_security.ts";
import { createLogManager } from "./node_storage.ts";
import { type MonitoredComponents, Monitoring } from "./monitoring/monitoring.ts";
import { NodeQuotas } from "../broker/quotas/node_quotas.ts";
import { syncRecoveredTails } from "../cluster/replicas/recovered_tails.ts";
import { type NodeServices, nodeServices } from "./node_services.ts";
import { ServiceRunner } from "./service_process/service_runner.ts";
import { NodeServiceHost } from "./service_host.ts";
import {
  affectsNode,
  applyClusterSize,
  applyStoredConfigs,
  warnIfMinIsrOverridden,
} from "./dynamic_configs.ts";
import type { Environment } from "./environment.ts";

export type { BrokerListener };

const RECENT_TXN_COMMIT_MS = 60_000;

/** During an ordinary start, a broker has caught up by then, and connections wait for it instead of being closed. */
const TLS_ANNOUNCEMENT_DELAY_MS = 3_000;

export class Broker {
  /** Makes long tasks yield to the event loop, so that clients are still served. */
  private readonly scheduler: Scheduler;
  /** The clock of the logs and the coordinators, which delete data by age. */
  private readonly dataClock: CorroboratedClock;
  private clockMonitor: ClockMonitor | null = null;
  private readonly logs: LogManager;
  private readonly encryption: NodeEncryption;
  private readonly peers: NodePeers;
  private readonly metadata: NodeMetadata;
  private readonly control: NodeControl;
  private readonly nodeDisks: NodeDisks;
  private readonly replicas: ReplicaManager;
  private readonly coordinators: NodeCoordinators;
  private readonly waitingFetches: WaitingFetches;
  private readonly timeouts: Timeouts;
  private readonly quotas: NodeQuotas;
  private readonly monitoring: Monitoring;
  private readonly monitored: MonitoredComponents;
  private readonly services: NodeServices;
  private readonly server: Server;
  /** The interface through which HTTP services use this node. */
  readonly serviceHost: NodeServiceHost;
  private readonly serviceRunner: ServiceRunner;
  private readonly connect: NodeConnect;
  private readonly mirror: MirrorHost;
  /** Null unless the broker has an object store. */
  private tiering: Tiering | ReadOnlyTiering | null = null;
  private bound: readonly BoundListener[] = [];
  private closing: Promise<void> | null = null;
  private stopWatchingLoads: (() => void) | null = null;
  private readonly failed = Promise.withResolvers<Error>();
  /** The fatal error that stopped the node, or null. */
  failure: Error | null = null;

  /** Use `startBroker`. */
  constructor(
    private readonly config: BrokerConfig,
    private readonly specs: readonly ListenerSpec[],
    private readonly directories: OpenDirectories,
    private readonly environment: Environment,
    private readonly security: NodeSecurity,
    private readonly disks: Disks,
  ) {
    const { clock, areas } = environment;
    const descriptors = divideDescriptors(descriptorLimit());
    this.scheduler = schedulerOf(clock);
    // The scheduler outlives an embedded broker, and an earlier test's fake timers may have discarded its timer.
    this.scheduler.renewTimer();
    this.dataClock = new CorroboratedClock(clock);
    this.monitoring = new Monitoring(config, environment);
    this.encryption = new NodeEncryption(config, environment, security.reloadFailures);
    // Each part may use the parts above it immediately, and the parts below it only in callbacks.
    this.logs = this.createLogManager(descriptors.segmentFiles);
    this.logs.onDirectoryOffline(() => this.handleOfflineDirectory());
    this.peers = this.createPeers();
    this.metadata = this.createMetadata();
    this.control = this.createControl();
    this.nodeDisks = this.createNodeDisks();
    this.replicas = this.createReplicaManager();
    this.coordinators = this.createCoordinators();
    this.timeouts = new Timeouts(clock);
    this.waitingFetches = new WaitingFetches(clock, this.replicas);
    this.quotas = new NodeQuotas({ config, specs, clock, logger: areas.of("quota") });
    security.follow(this.metadata.loader);
    const services = this.services = this.createServices();
    security.reject = createRequestRejecter(services);
    const process = withHandlerLoading(createProcessor(services));
    const listener = localClientListener(config, specs);
    const peers = this.peers;
    const connect = () => this.connect;
    const host = this.serviceHost = new NodeServiceHost({
      services,
      process,
      peers,
      listener,
      connect,
    });
    const memoryBudget = new MemoryBudget(environment);
    const serviceRunner = this.serviceRunner = this.createServiceRunner(memoryBudget);
    this.connect = this.createConnect(memoryBudget);
    this.mirror = new MirrorHost({ services, environment, serviceHost: host });
    this.server = this.createServer(process, descriptors.connections);
    this.monitored = {
      services,
      mirror: () => this.mirror.current?.monitor ?? null,
      brokers: this.peers.brokers,
      server: this.server,
      security,
      internalTopics: this.control.internalTopics,
      tiering: () => this.tiering,
      loader: this.metadata.loader,
      serviceHost: this.serviceHost,
      serviceRunner,
      memoryBudget,
      connect: this.connect,
      httpConnections: descriptors.httpConnections,
      advertisedNames: () => this.listeners.map(({ host }) => host),
    };
  }

  private createLogManager(openFilesMax: number): LogManager {
    return createLogManager({
      nodeId: this.nodeId,
      config: this.config,
      directories: this.directories.logDirectories,
      disks: this.disks,
      environment: { ...this.environment, clock: this.dataClock },
      state: this.monitoring.state,
      cipher: this.encryption.cipher,
      openFilesMax,
    });
  }

  private createPeers(): NodePeers {
    return new NodePeers({
      nodeId: this.nodeId,
      config: this.config,
      environment: this.environment,
      security: this.security,
      image: () => this.metadata.loader.image,
      scheduler: this.scheduler,
      raft: () => this.metadata.raft,
      slowBroker: () => this.replicas.slowBroker,
      isBypassed: (id) => this.replicas.isBypassed(id),
    });
  }

  private createMetadata(): NodeMetadata {
    return new NodeMetadata({
      config: this.config,
      directories: this.directories,
      environment: { ...this.environment, files: this.disks.files },
      scheduler: this.scheduler,
      logs: this.logs,
      controllers: this.peers.controllers,
      onLost: (error) => this.fail(metadataDirectoryError(this.directories, error)),
      onFatal: (error) => this.fail(error),
    });
  }

  private createControl(): NodeControl {
    return new NodeControl({
      config: this.config,
      directories: this.directories,
      environment: this.environment,
      metadata: this.metadata,
      peers: this.peers,
      handleLocally: (api, body) => handleLocalRequest(api, body, this.services),
      logStartOffset: (topic) => this.replicas.find(topic, 0)?.log.logStartOffset,
      onUnreported: (timeoutMs) => this.fail(failureReportTimeoutError(timeoutMs)),
      onFatal: (error) => this.fail(error),
    });
  }

  private createNodeDisks(): NodeDisks {
    return new NodeDisks({
      disks: this.disks,
      directories: this.directories,
      environment: this.environment,
      scheduler: this.scheduler,
      logs: this.logs,
      metadata: this.metadata,
      control: this.control,
      peers: this.peers,
      replicas: () => this.replicas,
      coordinators: () => this.coordinators,
    });
  }

  private createReplicaManager(): ReplicaManager {
    const { clock, areas } = this.environment;
    const { channel, lifecycle } = this.control;
    return new ReplicaManager({
      nodeId: this.nodeId,
      config: this.config,
      logs: this.logs,
      clock,
      logger: areas.of("storage"),
      scheduler: this.scheduler,
      assign: (assignments) => lifecycle.assign(assignments),
      brokerEpoch: () => lifecycle.brokerEpoch,
      isInSession: () => lifecycle.isInSession,
      brokers: this.peers.brokers,
      links: this.peers,
      // Their backlog could take long to arrive, and they learn of the new leaders only from a response.
      onLostLeadership: () =>
        this.server.closeSendingProducers("this broker is slow, and has lost its leaderships"),
      onBypassed: (id) => this.peers.onBypassed(id),
      alterPartition: (request, timeoutMs) => channel.request(AlterPartition, request, timeoutMs),
      followerDisks: this.nodeDisks.pressure,
      traffic: this.monitoring.counts.topics,
    });
  }

  private createCoordinators(): NodeCoordinators {
    return new NodeCoordinators({
      nodeId: this.nodeId,
      config: this.config,
      environment: { ...this.environment, clock: this.dataClock },
      scheduler: this.scheduler,
      logs: this.logs,
      replicas: this.replicas,
      image: () => this.metadata.loader.image,
      producerIds: this.control.producerIds,
      createTopic: (name) => this.services.autoTopics.create([name]),
      peers: this.peers,
    });
  }

  private createServices(): NodeServices {
    return nodeServices({
      nodeId: this.nodeId,
      clusterId: this.clusterId,
      config: this.config,
      environment: this.environment,
      scheduler: this.scheduler,
      logs: this.logs,
      cipher: this.encryption.cipher,
      replicas: this.replicas,
      diskPressure: this.nodeDisks.pressure,
      control: this.control,
      brokers: this.peers.brokers,
      controllerVersions: () =>
        this.peers.activeController.versionsOf(
          this.metadata.raft.leaderAndEpoch.leaderId,
          BrokerHeartbeat,
        ),
      lastResponseMs: (id) => this.peers.lastResponseMs(id),
      peerProblems: () => this.peers.problems(),
      coordinators: this.coordinators,
      monitoring: this.monitoring,
      metadata: this.metadata,
      waitingFetches: this.waitingFetches,
      timeouts: this.timeouts,
      quotas: this.quotas.managers,
      authorization: this.security.authorization,
      serviceHost: () => this.serviceHost,
      serviceRunner: () => this.serviceRunner,
      connect: () => this.connect,
      mirror: () => this.mirror,
    });
  }

  private createServiceRunner(memoryBudget: MemoryBudget): ServiceRunner {
    const { services, serviceHost: host, metadata: { loader } } = this;
    const { mounts = [], launchers } = this.environment;
    return new ServiceRunner({ services, host, loader, mounts, launchers, memoryBudget });
  }

  private createConnect(memoryBudget: MemoryBudget): NodeConnect {
    return new NodeConnect({
      services: this.services,
      host: this.serviceHost,
      serviceRunner: this.serviceRunner,
      memoryBudget,
      logger: this.environment.logger,
      users: this.security.httpCredentials,
      storeDivergence: () => this.tiering?.context.claim.divergence ?? null,
    });
  }

  private createServer(process: RequestProcessor, descriptors: number): Server {
    const { clock, areas, listen } = this.environment;
    return new Server({
      config: this.config,
      clock,
      logger: areas.of("network"),
      rates: this.quotas.connections,
      mayPipeline: ({ sensors }) => !this.quotas.managers.areEnabled || sensors?.request === null,
      unacknowledged: () => this.monitoring.counts.unacknowledged,
      noResponseTimes: this.monitoring.counts.requests.produce,
      descriptors,
      process: this.nodeDisks.withStalenessCheck(process),
      security: this.security,
      listen,
    });
  }

  /**
   * Binds the listeners, recovers the logs, registers, and starts serving. Called once, by
   * `startBroker`.
   */
  async start(signal?: AbortSignal): Promise<void> {
    const { clock, areas, connect } = this.environment;
    const loadFailure = Promise.withResolvers<unknown>();
    this.stopWatchingLoads = onLoadFailure(loadFailure.resolve);
    const waiting = { clock, logger: areas.of("network"), connect, signal };
    this.bound = await listenWhenFree(() => this.server.bind(this.specs), waiting);
    this.monitoring.open(this.monitored);
    const { loader, raft } = this.metadata;
    this.logs.reportOffline();
    await raft.start(this.endpoints("controller"));
    this.security.start(this.metadata.controller);
    this.server.start("controller");
    const startup = this.createStartup(signal);
    if (raft.leaderAndEpoch.leaderId !== this.nodeId) await this.catchUp(startup);
    requireSupportedLevels(loader.image);
    requireNoReplacedDirectory(loader.image, this.nodeId, this.logs.directories);
    requireStoredSecurity(loader.image, this.config);
    applyClusterSize(this.config, loader.image);
    this.applyConfigs(loader.image);
    this.security.tls?.startVerifying();
    warnIfMinIsrOverridden(this.config, this.environment.logger);
    checkReadOnlyMode(loader.image, this.config);
    checkTiering(loader.image, this.config, this.environment.logger);
    this.quotas.applyImage(loader.image);
    const { isBroker, isController } = membershipOf(this.config, this.nodeId);
    loader.onImage((image, changes) => {
      this.quotas.applyImage(image);
      applyClusterSize(this.config, image);
      if (affectsNode(changes.configs, this.nodeId)) this.applyConfigs(image);
      this.control.internalTopics.check();
      if (changes.brokers) this.peers.onImage(image);
    });
    this.control.internalTopics.check();
    if (isController) await this.registerController(startup);
    if (isBroker) await this.serveClients(startup);
    this.mirror.start(loader);
    this.security.auditTopic?.start(this.serviceHost.internalClient("audit"));
    this.monitoring.state.transitionTo("running");
    void loadFailure.promise.then((cause) => this.failGracefully(installationError(cause)));
  }

  /** If a broker has restarted with a new CA, the controllers adopt that CA only after it has announced its files. */
  private async catchUp(startup: Startup): Promise<void> {
    const { config, security, server, environment: { clock } } = this;
    const announce = () => server.startRestricted(interBrokerListener(config), TLS_QUERY);
    const isNeeded = security.tls !== null && !membershipOf(config, this.nodeId).isController;
    const timer = isNeeded ? clock.schedule(TLS_ANNOUNCEMENT_DELAY_MS, announce) : null;
    await catchUp(startup).finally(() => timer?.cancel());
  }

  /** As in Kafka, a running controller registers again if it is unregistered. */
  private registerController(startup: Startup): Promise<void> {
    const register = () => this.control.lifecycle.registerController(this.endpoints("controller"));
    this.metadata.loader.onImage((image, _changes, before) => {
      if (image.controllers.has(this.nodeId) || !before.controllers.has(this.nodeId)) return;
      register().catch((error) =>
        this.environment.logger.warn("failed to register the controller again", {
          error: String(error),
          remedy: "restart the node",
        })
      );
    });
    return retryRegistration(startup, register);
  }

  private async serveClients(startup: Startup): Promise<void> {
    const { loader, controller, raft } = this.metadata;
    const { lifecycle } = this.control;
    requireSupportedLevels(loader.image);
    await this.nodeDisks.discardDeletedTopics();
    await retryRegistration(startup, () => lifecycle.registerBroker(this.endpoints("broker")));
    // Once the local metadata includes the registration, it also includes this broker's replica
    // assignments.
    await raft.waitForOffset(lifecycle.brokerEpoch + 1);
    // A new node may have had no metadata at the first check.
    requireStoredSecurity(loader.image, this.config);
    checkReadOnlyMode(loader.image, this.config);
    this.startClockMonitor();
    this.monitoring.state.transitionTo("recovering");
    const location = remoteStoreOf(this.config);
    if (location !== null) await this.openTiering(location);
    // Groups fail over to this broker as soon as it is unfenced.
    const hasGroups = loader.image.topicsByName.has(GROUP_METADATA_TOPIC);
    if (hasGroups && !groupHandlers.isLoaded) await groupHandlers.load();
    await this.recover(startup.signal);
    if (this.replicas.hasLostRecords) {
      await retryTimeouts(startup, () => lifecycle.withdrawCleanShutdown());
    }
    lifecycle.requireRegistered(loader.image);
    this.replicas.start(loader.image);
    loader.onImage((image, changes) => {
      // An exception in an image listener makes the node exit.
      lifecycle.requireRegistered(image);
      this.replicas.applyImage(image, changes);
      this.coordinators.onImage(image, changes);
      this.tiering?.onImage(changes);
      if (changes.brokers && image.brokers.get(this.nodeId)?.fenced) lifecycle.heartbeatNow();
    });
    await this.logs.start();
    await syncRecoveredTails(this.replicas.openPartitions, this.logs, this.environment.clock);
    this.encryption.start(() => loader.image, this.peers.brokers);
    await this.replicas.directoriesReported();
    if (this.tiering !== null && "checkStore" in this.tiering) await this.tiering.checkStore();
    await retryTimeouts(startup, () => lifecycle.unfence());
    if (controller.isActive) {
      // After a controller failover, the next ISR update of each partition reports the recovery.
      await controller.submit((context) => markRecovered(this.nodeId, context)).catch((error) => {
        if (!(error instanceof KafkaError && error.errorName === "NOT_CONTROLLER")) throw error;
      });
    }
    this.nodeDisks.start();
    this.coordinators.start();
    this.tiering?.start();
    this.server.start("broker");
    this.connect.start(loader);
  }

  private startClockMonitor(): void {
    this.clockMonitor = new ClockMonitor({
      nodeId: this.nodeId,
      clock: this.dataClock,
      logger: this.environment.areas.of("storage"),
      brokers: this.peers.brokers,
      image: () => this.metadata.loader.image,
    });
    this.clockMonitor.start();
  }

  private async openTiering(location: StoreLocation): Promise<void> {
    const { nodeId, clusterId, config, environment, scheduler, logs } = this;
    const { createTiering } = await import("./node_tiering.ts");
    this.replicas.tiering = this.tiering = createTiering({
      nodeId,
      clusterId,
      config,
      environment,
      scheduler,
      logs,
      location,
      brokers: this.peers.brokers,
      wasCleanShutdown: logs.directories.every(({ state }) => state.clean),
      controller: this.metadata.controller,
      image: () => this.metadata.loader.image,
      onHoldChanged: () => this.coordinators.onLeadershipChanged(),
    });
    if ("checkpoints" in this.tiering) {
      this.metadata.loader.onImage(this.tiering.checkpoints.onImage);
    }
  }

  private createStartup(signal?: AbortSignal): Startup {
    const { config, control, metadata: { raft }, environment: { areas, clock } } = this;
    const logger = areas.of("controller");
    const tlsFailure = () => this.security.peers.controllerTlsFailure;
    return { config, controller: control.channel, raft, tlsFailure, clock, logger, signal };
  }

  /** Recovers the logs. Throws `JobAbortedError` if the signal is aborted. */
  private async recover(signal?: AbortSignal): Promise<void> {
    const stop = () => this.logs.stopRecovery();
    signal?.addEventListener("abort", stop);
    if (signal?.aborted) stop();
    await this.replicas.recover(this.metadata.loader.image);
    signal?.removeEventListener("abort", stop);
  }

  private endpoints(role: ListenerSpec["role"]) {
    return this.bound.filter(({ spec }) => spec.role === role).map((listener) => ({
      ...advertisedAddress(listener),
      securityProtocol: listener.spec.securityProtocol,
    }));
  }

  private applyConfigs(image: MetadataImage): void {
    applyStoredConfigs(this.config, image, this.nodeId);
    this.logs.reconfigureCleaner();
    this.cordonDirectories();
  }

  private cordonDirectories(): void {
    const cordoned = this.config.list("cordoned.log.dirs");
    for (const directory of this.directories.logDirectories) {
      directory.isCordoned = cordoned.includes("*") || cordoned.includes(directory.path);
    }
    this.control.lifecycle.reportCordoned();
  }

  /** Reports a log directory failure to the controller, or exits if the failure is fatal. */
  private handleOfflineDirectory(): void {
    const fatalError = fatalDirectoryError(this.directories);
    if (fatalError !== null) this.fail(fatalError);
    else this.control.lifecycle.reportOffline();
  }

  /**
   * Handles a fatal error by stopping immediately, like a crash. Kafka halts in the same
   * situations.
   */
  private fail(error: Error): void {
    if (this.failure !== null) return;
    this.failure = error;
    if (this.closing !== null) return;
    this.environment.logger.error("shutting down after a fatal error", { error: error.message });
    // Defer the shutdown so that the caller can finish its current operation.
    inNextIteration(() => {
      this.abandon();
      this.failed.resolve(error);
    });
  }

  /** Handles a fatal error that leaves the logs and the metadata usable. */
  private async failGracefully(error: Error): Promise<void> {
    if (this.closing !== null || this.failure !== null) return;
    const { logger } = this.environment;
    logger.error("shutting down after a fatal error", { error: error.message });
    await this.close().catch((cause) => {
      logger.error("failed to shut down gracefully", { error: String(cause) });
    });
    this.failed.resolve(this.failure ??= error);
  }

  /** Resolves with the cause if the node stops because of a fatal error. */
  get ended(): Promise<Error> {
    return this.failed.promise;
  }

  get nodeId(): number {
    return this.directories.nodeId;
  }

  get clusterId(): string {
    return this.directories.clusterId;
  }

  /** The advertised client listeners. Controller listeners are excluded. */
  get listeners(): BrokerListener[] {
    return this.bound.filter(({ spec }) => spec.role === "broker").map(advertisedAddress);
  }

  /** The listeners in the format of `bootstrap.servers`, such as `127.0.0.1:9092`. */
  get bootstrapServers(): string {
    return this.listeners.map(({ host, port }) => hostPort(host, port)).join(",");
  }

  /**
   * The base URL for metrics and health checks, such as `http://127.0.0.1:8080`, or null if HTTP is
   * disabled.
   */
  get httpUrl(): string | null {
    return this.monitoring.url;
  }

  /** @deprecated Use `serviceHost`. */
  get surface(): NodeServiceHost {
    return this.serviceHost;
  }

  /** Reloads keys, certificates and credentials from their files. */
  renewKeys(): void {
    const { logger } = this.environment;
    void this.security.reconfigure().then(() => logger.info("finished reloading credentials"));
    this.encryption.reload();
  }

  /** The bound addresses, for display to operators. */
  get boundAddresses(): string[] {
    return this.bound.map(({ spec, port }) => `${spec.name}://${spec.host || "*"}:${port}`);
  }

  /**
   * Shuts down gracefully: completes in-flight requests, transfers leadership, and closes the logs.
   * Rejects if an error occurs during shutdown, after it has released everything.
   */
  close(): Promise<void> {
    return this.closing ??= Promise.race([this.closeOrAbandon(), this.abandonIfExhausted()]);
  }

  private async closeOrAbandon(): Promise<void> {
    try {
      await this.closeGracefully();
    } catch (error) {
      this.abandon();
      throw error;
    }
    if (this.failure !== null) throw this.failure;
  }

  private async abandonIfExhausted(): Promise<void> {
    await this.nodeDisks.whenExhausted();
    this.environment.logger.warn(
      "no disk space is left to close the logs; the next startup recovers them",
    );
    this.abandon();
  }

  /** Whether the metadata lists any other active broker. */
  private get hasOtherBrokers(): boolean {
    const { image } = this.metadata.loader;
    return image.brokers.keys().some((id) => id !== this.nodeId && isActive(image, id));
  }

  /** Redirecting is pointless if the whole cluster is stopping, so most of it must stay active. */
  private handOver(): Promise<void> {
    const { lastTransactionalCommitMs: lastMs } = this.coordinators.groups;
    const isRecent = this.environment.clock.monotonic() - lastMs < RECENT_TXN_COMMIT_MS;
    return this.control.lifecycle.shutDown(false, () => {
      const { image } = this.metadata.loader;
      const others = [...image.brokers.keys()].filter((id) => id !== this.nodeId);
      return isRecent && others.filter((id) => isActive(image, id)).length > others.length / 2;
    });
  }

  private async closeGracefully(): Promise<void> {
    this.monitoring.state.transitionTo("stopping");
    this.mirror.stop();
    // Tasks commit their work before their partitions move.
    await this.connect.close();
    // Transfer leadership while still serving. The last broker has no successor, so it serves
    // clients first and is fenced afterward.
    const isAlone = !this.hasOtherBrokers;
    if (!isAlone) await this.handOver();
    await this.monitoring.closeHttpServices();
    this.serviceRunner.closeShared();
    this.serviceHost.close();
    await this.security.auditTopic?.finish();
    this.server.stopListening("broker");
    this.security.stop();
    this.quotas.close();
    this.nodeDisks.stop();
    await this.coordinators.close();
    // Fetches no longer wait after this, so consumers would spin if the drain did not start immediately.
    this.waitingFetches.stop();
    this.timeouts.stop();
    this.services.lazyShareLeader.stop();
    await this.server.drain("broker");
    this.tiering?.stop();
    this.replicas.close();
    this.services.batchPool.close();
    if (isAlone) await this.control.lifecycle.shutDown(true);
    this.control.stop();
    this.encryption.stop();
    await this.logs.close(this.control.lifecycle.brokerEpoch);
    await this.metadata.snapshots.close();
    // Keep the controller listener open until this node has resigned from quorum leadership.
    await this.metadata.raft.close();
    this.server.stopListening();
    this.server.closeAll();
    this.peers.close();
    await this.serviceRunner.stopWith(this.monitoring.close());
    this.release();
  }

  /** Supports `await using broker = await startBroker()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private release(): void {
    this.disks.stop();
    this.clockMonitor?.stop();
    this.stopWatchingLoads?.();
    this.directories.release();
    this.environment.onReleased?.();
  }

  /** Releases all resources immediately, like a crash. Used by tests and after a failed start. */
  abandon(): void {
    this.closing ??= Promise.resolve();
    this.mirror.stop();
    this.connect.abandon();
    void this.serviceRunner.stop();
    this.serviceHost.close();
    this.server.stopListening();
    this.security.stop();
    this.server.closeAll();
    this.quotas.close();
    this.waitingFetches.stop();
    this.timeouts.stop();
    this.services.lazyShareLeader.stop();
    this.coordinators.abandon();
    this.control.stop();
    this.tiering?.stop();
    this.nodeDisks.stop();
    this.replicas.stop();
    this.services.batchPool.close();
    this.encryption.stop();
    this.logs.abandon();
    void this.metadata.snapshots.close();
    this.metadata.raft.abandon();
    this.peers.close();
    this.monitoring.abandon();
    this.release();
  }
}
