/**
 * The life of this broker as the controller sees it: registered, let in, heard by its heartbeats, and handed
 * over before it stops (`BrokerLifecycleManager`). The heartbeats also tell of directories that failed.
 */
import { SUPPORTED_FEATURES } from "../../cluster/features.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import { silenceMsMax } from "../../cluster/failure_detector.ts";
import type { DirectoryAssignment } from "../../cluster/log_dirs/directory_reports.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { type Clock, every, pause, type Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { ErrorCode, errorName, KafkaError } from "../../protocol/errors.ts";
import { BrokerRegistration } from "../../protocol/messages/62_broker_registration.ts";
import {
  BrokerHeartbeat,
  BrokerHeartbeatResponse,
} from "../../protocol/messages/63_broker_heartbeat.ts";
import { ControllerRegistration } from "../../protocol/messages/70_controller_registration.ts";
import { AssignReplicasToDirs } from "../../protocol/messages/73_assign_replicas_to_dirs.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import type { LeaderAndEpoch, RaftListener } from "../../raft/raft_listener.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import type { ControllerChannel } from "../dispatch/controller_channel.ts";

/** The pause after a heartbeat whose answer is not the one that is waited for, in milliseconds. */
const AGAIN_MS = 10;

/** A broker that stops waits no longer for the controller to let it go, in milliseconds. */
const FAREWELL_MS_MAX = 20_000;
/**
 * The timeout of one shutdown heartbeat, in milliseconds. It is retried only while the metadata quorum
 * responds, because otherwise the whole cluster may be stopping.
 */
const SILENCE_MS_MAX = 2_000;

const FEATURES = SUPPORTED_FEATURES.map(({ name, min, max }) => ({
  name,
  minSupportedVersion: min,
  maxSupportedVersion: max,
}));

function registrationLost(nodeId: number): Error {
  return new Error(
    `this broker was unregistered, or another process has registered with node.id=${nodeId}; ` +
      "stop any duplicate, then restart this node",
  );
}

export interface LifecycleOptions {
  readonly config: BrokerConfig;
  readonly controller: Pick<ControllerChannel, "ask">;
  /** The id of the active controller, or -1 where none is known. */
  readonly activeController: () => number;
  /** Whether there are enough controllers for a decision, as far as is known. */
  readonly hasQuorum: () => boolean;
  readonly nodeId: number;
  readonly clusterId: string;
  /** New with every start. */
  readonly incarnationId: string;
  readonly directories: readonly LogDirectory[];
  /** Up to where the metadata log is known here. */
  readonly metadataEnd: () => number;
  /** Up to when this node certainly knew all that was decided, on the monotonic clock. */
  readonly informedMs: () => number;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** Called where the controller has not heard in time of directories that failed. */
  readonly onUnreported: (timeoutMs: number) => void;
  /** Called if the controller no longer knows this incarnation, which then can never serve again. */
  readonly onFatal: (error: Error) => void;
}

export interface RegisteredEndpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly securityProtocol: number;
}

type HeartbeatAnswer = Decoded<typeof BrokerHeartbeatResponse>;

interface HeartbeatWishes {
  readonly wantFence?: boolean;
  readonly wantShutDown?: boolean;
  readonly timeoutMs?: number;
}

export class BrokerLifecycle implements RaftListener {
  private epoch = -1;
  /** Let in by the controller, and not on the way out. */
  private isRunning = false;
  /** What regular heartbeats ask for until the broker is ready to serve. */
  private wantsFence = true;
  /** The endpoints of this incarnation's registration. */
  private listeners: RegisteredEndpoint[] = [];
  private heartbeats: Timer | null = null;
  private isBeating = false;
  /** Whether another heartbeat is to follow the one that is under way. */
  private beatsAgain = false;
  /** Whether the last regular heartbeat failed: that is told once. */
  private isUnheard = false;
  /** The offline directories that the controller was last told of. */
  private toldOffline: readonly string[] = [];
  /** The cordoned directories that the controller was last told of. */
  private toldCordoned: readonly string[] = [];

  constructor(private readonly options: LifecycleOptions) {}

  /** The epoch that the registration gave, or -1. */
  get brokerEpoch(): number {
    return this.epoch;
  }

  /**
   * Whether the controller must still take this broker for alive. If not, it may have given its partitions
   * to others, and this node does not know yet. Only the metadata log tells it: a controller may well answer
   * a broker that it has fenced.
   */
  get isInSession(): boolean {
    const { clock, config, informedMs } = this.options;
    const sessionMs = config.number("broker.session.timeout.ms");
    return clock.monotonic() - informedMs() < silenceMsMax(sessionMs);
  }

  async registerController(listeners: RegisteredEndpoint[]): Promise<void> {
    const { controller, nodeId: controllerId, incarnationId } = this.options;
    requireNone(
      await controller.ask(ControllerRegistration, {
        controllerId,
        incarnationId,
        zkMigrationReady: false,
        listeners,
        features: FEATURES,
      }),
    );
  }

  /**
   * While an earlier incarnation counts as alive, it waits, for the time of
   * `initial.broker.registration.timeout.ms`.
   */
  async registerBroker(listeners: RegisteredEndpoint[]): Promise<void> {
    const { config, controller, nodeId } = this.options;
    this.listeners = listeners;
    this.epoch = await this.until(this.registrationMs, async () => {
      const answer = await controller.ask(BrokerRegistration, {
        ...this.description,
        listeners,
        features: FEATURES,
      });
      if (answer.errorCode === ErrorCode.DUPLICATE_BROKER_REGISTRATION) return null;
      requireNone(answer);
      return answer.brokerEpoch;
    }, `another broker with node.id=${nodeId} is running`);
    const intervalMs = config.number("broker.heartbeat.interval.ms");
    this.heartbeats = every(this.options.clock, intervalMs, () => void this.beat(intervalMs));
  }

  /**
   * Registers again, as after an unclean shutdown. A broker that has lost records must do so before it
   * is unfenced, or it could be elected as an eligible leader replica (KIP-966). A crash before this
   * call is safe: the clean-shutdown marker names an older epoch than the first registration's.
   */
  async withdrawCleanShutdown(): Promise<void> {
    const { description, listeners, options: { controller } } = this;
    if (description.previousBrokerEpoch < 0) return;
    const request = { ...description, listeners, features: FEATURES, previousBrokerEpoch: -1 };
    requireNone(await controller.ask(BrokerRegistration, request, this.registrationMs));
  }

  /** What a registration says besides addresses and features. */
  private get description() {
    const { config, nodeId, clusterId, incarnationId, directories } = this.options;
    const clean = directories.every(({ state }) => state.clean);
    const previousEpochs = directories.map(({ state }) => state.brokerEpoch);
    return {
      brokerId: nodeId,
      clusterId,
      incarnationId,
      rack: config.text("broker.rack"),
      logDirs: directories.filter(({ isOffline }) => !isOffline).map(({ id }) => id),
      previousBrokerEpoch: clean ? Math.min(...previousEpochs) : -1,
    };
  }

  private get registrationMs(): number {
    return this.options.config.number("initial.broker.registration.timeout.ms");
  }

  /** Asks until there is an answer that is not null. Throws `problem` where there is none in time. */
  private async until<T>(msMax: number, ask: () => Promise<T | null>, problem: string): Promise<T> {
    const { clock } = this.options;
    const endMs = clock.monotonic() + msMax;
    // The second answer is often the right one: there is no pause before it.
    const first = await ask() ?? await ask();
    if (first !== null) return first;
    while (clock.monotonic() < endMs) {
      await pause(clock, AGAIN_MS);
      const answer = await ask();
      if (answer !== null) return answer;
    }
    throw new Error(problem);
  }

  private async heartbeat(
    { wantFence = false, wantShutDown = false, timeoutMs }: HeartbeatWishes = {},
  ): Promise<HeartbeatAnswer> {
    const { offline, cordoned, options: { controller, nodeId, metadataEnd } } = this;
    const answer = await controller.ask(BrokerHeartbeat, {
      brokerId: nodeId,
      brokerEpoch: this.epoch,
      currentMetadataOffset: metadataEnd() - 1,
      wantFence,
      wantShutDown,
      offlineLogDirs: offline,
      cordonedLogDirs: cordoned,
    }, timeoutMs);
    requireNone(answer);
    this.toldOffline = offline;
    this.toldCordoned = cordoned;
    return answer;
  }

  /** Throws if `image` has a later registration: the leaderships in it are another process's. */
  requireRegistered({ brokers }: MetadataImage): void {
    const { nodeId } = this.options;
    if ((brokers.get(nodeId)?.epoch ?? -1) > this.epoch) throw registrationLost(nodeId);
  }

  handleLeaderChange({ leaderId }: LeaderAndEpoch): void {
    if (leaderId >= 0) this.beatNow();
  }

  /** Something has changed about which the controller and this broker are to agree soon. */
  beatNow(): void {
    if (this.heartbeats === null || !this.isRunning) return;
    this.beatsAgain = this.isBeating;
    void this.beat(this.options.config.number("broker.heartbeat.interval.ms"));
  }

  /** One of the regular heartbeats. Who was fenced by mistake is let in again by it. */
  private async beat(timeoutMs: number): Promise<void> {
    if (this.isBeating) return;
    this.isBeating = true;
    const { logger, clock } = this.options;
    try {
      const { isFenced } = await this.heartbeat({ wantFence: this.wantsFence, timeoutMs });
      if (isFenced && this.isRunning) clock.schedule(AGAIN_MS, () => this.beatNow());
      if (this.isUnheard) logger.info("the controller hears this broker again");
      this.isUnheard = false;
    } catch (error) {
      if (hasCode(error, ErrorCode.STALE_BROKER_EPOCH) && this.heartbeats !== null) {
        return this.options.onFatal(registrationLost(this.options.nodeId));
      }
      if (!this.isUnheard && this.heartbeats !== null) {
        logger.warn("the controller does not hear this broker", { error: String(error) });
      }
      this.isUnheard = true;
    } finally {
      this.isBeating = false;
    }
    if (this.beatsAgain) this.beatNow();
  }

  /** The ids of directories whose disks have failed, as far as they are known. */
  private get offline(): string[] {
    return this.options.directories
      .filter(({ isOffline, id }) => isOffline && id !== "")
      .map(({ id }) => id);
  }

  private get isOfflineTold(): boolean {
    return this.offline.every((id) => this.toldOffline.includes(id));
  }

  /** Tells the controller which directories are offline, where that has changed (KIP-858). */
  reportOffline(): void {
    const { config, clock, logger, onUnreported } = this.options;
    // Before it runs, the heartbeats tell it that ask for being let in.
    if (!this.isRunning || this.isOfflineTold) return;
    const timeoutMs = config.number("log.dir.failure.timeout.ms");
    // If this heartbeat fails, a regular one may get through.
    clock.schedule(timeoutMs, () => {
      if (this.isRunning && !this.isOfflineTold) onUnreported(timeoutMs);
    });
    this.heartbeat({ timeoutMs }).catch((error) => {
      logger.error("the controller cannot be told of a failed log directory", {
        error: String(error),
      });
    });
  }

  /** The ids of directories that get no new replicas. */
  private get cordoned(): string[] {
    return this.options.directories
      .filter(({ isCordoned, id }) => isCordoned && id !== "")
      .map(({ id }) => id);
  }

  /** Tells the controller which directories are cordoned, where that has changed (KIP-1066). */
  reportCordoned(): void {
    if (!this.isRunning || this.cordoned.join() === this.toldCordoned.join()) return;
    this.heartbeat().catch((error) => {
      this.options.logger.error("the controller cannot be told of cordoned log directories", {
        error: String(error),
      });
    });
  }

  /** Asks to be let in until the controller does: once this node knows of its registration. */
  async unfence(): Promise<void> {
    // What failed meanwhile must not be led when the broker is let in.
    if (this.offline.length > 0) await this.heartbeat({ wantFence: true });
    // A regular heartbeat beside the one that lets it in would have it fenced again.
    this.wantsFence = false;
    await this.until(
      this.registrationMs,
      async () => (await this.heartbeat()).isFenced ? null : true,
      "the controller does not let this broker in",
    ).catch((error) => {
      const isStale = hasCode(error, ErrorCode.STALE_BROKER_EPOCH);
      throw isStale ? registrationLost(this.options.nodeId) : error;
    });
    this.isRunning = true;
    this.reportOffline();
    this.reportCordoned();
  }

  /**
   * Hands leaderships over; with nobody to take them, partitions are left without a leader. The last broker of
   * a cluster does not wait for controllers that have stopped before it.
   */
  async shutDown(isLast = false): Promise<void> {
    this.isRunning = false;
    this.stop();
    const { config, activeController, hasQuorum } = this.options;
    if (this.epoch < 0 || !config.boolean("controlled.shutdown.enable")) return;
    if (isLast && (activeController() < 0 || !hasQuorum())) return;
    try {
      await this.until(
        FAREWELL_MS_MAX,
        () => this.requestShutdown(),
        `it still leads partitions after ${FAREWELL_MS_MAX} ms`,
      );
    } catch (error) {
      this.options.logger.warn("the controller does not let this broker go; it stops without", {
        error: String(error),
      });
    }
  }

  /** Resolves to true once the controller allows the shutdown, or to null if it is still working on it. */
  private async requestShutdown(): Promise<true | null> {
    try {
      const wishes = { wantShutDown: true, timeoutMs: SILENCE_MS_MAX };
      return (await this.heartbeat(wishes)).shouldShutDown || null;
    } catch (error) {
      // Moving thousands of leaderships can take a healthy controller longer than one timeout.
      const isTimeout = hasCode(error, ErrorCode.REQUEST_TIMED_OUT);
      if (isTimeout && this.isInSession && this.options.hasQuorum()) return null;
      throw error;
    }
  }

  /** Sends no more regular heartbeats. */
  stop(): void {
    this.heartbeats?.cancel();
    this.heartbeats = null;
  }

  /** Tells the controller in which directories replicas lie. */
  async assign(assignments: readonly DirectoryAssignment[]): Promise<void> {
    const directories = [...Map.groupBy(assignments, ({ directoryId }) => directoryId)];
    const request = {
      brokerId: this.options.nodeId,
      brokerEpoch: this.epoch,
      directories: directories.map(([id, replicas]) => ({
        id,
        topics: [...Map.groupBy(replicas, ({ topicId }) => topicId)].map(([topicId, of]) => ({
          topicId,
          partitions: of.map(({ partition }) => ({ partitionIndex: partition })),
        })),
      })),
    };
    requireNone(await this.options.controller.ask(AssignReplicasToDirs, request));
  }
}

function hasCode(error: unknown, code: number): boolean {
  return error instanceof KafkaError && error.code === code;
}

/** Throws what the controller has answered, where it is an error. */
function requireNone({ errorCode }: { readonly errorCode: number }): void {
  if (errorCode !== ErrorCode.NONE) throw new KafkaError(errorName(errorCode));
}
