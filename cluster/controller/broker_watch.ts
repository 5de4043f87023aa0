/**
 * Which brokers live, as the active controller sees it (`BrokerHeartbeatManager` in Kafka). Who sends no
 * heartbeat for the time of a session is fenced. Few need that time: where the connection of the heartbeats
 * breaks and nobody listens at the broker's address any more, its process is gone, and it is fenced at once. One
 * that sends nothing at all and answers nothing hangs or is cut off, and is fenced soon.
 */
import { type Clock, every, pause, type Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { HeardLeader, LeaderAndEpoch, RaftListener } from "../../raft/raft_listener.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { Silence, silenceMsMax } from "../failure_detector.ts";
import { fenceBroker } from "./brokers.ts";
import type { Controller } from "./controller.ts";

/**
 * When a broker whose connection broke is looked for, in milliseconds after the last time. A process that is
 * being killed may close its listeners last.
 */
const LOOK_DELAYS_MS = [0, 20, 50, 100, 200, 500];

/** How often sessions are looked after, in milliseconds. */
const CHECK_MS = 500;

/** When fencing is tried again that has failed, in milliseconds. */
const RETRY_MS = 1_000;

interface Session {
  readonly epoch: number;
  /** When the broker was last heard, on the monotonic clock. */
  heardMs: number;
  /** Whether the connection on which it sends heartbeats to this controller is open. */
  isConnected: boolean;
  /** Whether this controller has ever had a heartbeat of it. */
  isKnown: boolean;
  /** Whether it fetches the metadata log here. */
  isFollowing: boolean;
}

export interface BrokerWatchOptions {
  readonly nodeId: number;
  readonly controller: Pick<Controller, "ask" | "decide" | "isActive">;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** `broker.session.timeout.ms`. */
  readonly sessionMs: () => number;
  /** Whether the machine of a broker says that nobody listens at its address. */
  readonly isRefused: (brokerId: number) => Promise<boolean>;
  /** Asks a broker whatever it can answer at once. */
  readonly askBroker: (brokerId: number) => Promise<unknown>;
  /** The other node that led the metadata log last, and when this one heard it last; null for none. */
  readonly lastLeader: () => HeardLeader | null;
}

export class BrokerWatch implements RaftListener {
  private readonly sessions = new Map<number, Session>();
  private timer: Timer | null = null;
  /** When the sessions were last looked after. */
  private checkedMs = 0;
  private readonly silence: Silence;

  constructor(private readonly options: BrokerWatchOptions) {
    const { sessionMs, clock, askBroker: ask } = options;
    const onSilent = (id: number) => this.fenceSilent(id);
    this.silence = new Silence({ sessionMs, clock, ask, onSilent });
  }

  private get nowMs(): number {
    return this.options.clock.monotonic();
  }

  private get image(): MetadataImage {
    return this.options.controller.ask(({ image }) => image);
  }

  /** Called after the controller was told. A new active one gives all brokers a fresh session. */
  handleLeaderChange(_leader: LeaderAndEpoch): void {
    this.stop();
    if (!this.options.controller.isActive) return;
    // A leader that hangs has lost the lead by that.
    const last = this.options.lastLeader();
    for (const { id, epoch, fenced } of this.image.brokers.values()) {
      if (fenced || id === this.options.nodeId) continue;
      this.begin(id, epoch, false);
      this.silence.heard(id, id === last?.leaderId ? last.heardMs : undefined);
      void this.lookFor(id);
    }
  }

  /**
   * A broker has sent a heartbeat. Its own node's needs no session: the process that would end it is the one
   * that hears it.
   */
  heard(id: number, epoch: number): void {
    const { nodeId, controller } = this.options;
    if (!controller.isActive || id === nodeId || this.image.brokers.get(id)?.epoch !== epoch) {
      return;
    }
    const session = this.sessions.get(id);
    // One that hears nothing still sends its next heartbeat. A fetch follows an answer, and so says more.
    if (session?.epoch !== epoch || !session.isFollowing) this.silence.heard(id);
    if (session?.epoch === epoch) {
      session.heardMs = this.nowMs;
      session.isConnected = true;
      session.isKnown = true;
      return;
    }
    this.begin(id, epoch, true);
  }

  /** A broker follows the metadata log: it lives, but that alone does not keep its session. */
  fetched(id: number): void {
    const session = this.sessions.get(id);
    if (session === undefined) return;
    session.isFollowing = true;
    this.silence.heard(id);
  }

  /** The connection on which the broker sent its heartbeats has ended. */
  connectionLost(id: number, epoch: number): void {
    const session = this.sessions.get(id);
    if (session?.epoch !== epoch) return;
    session.isConnected = false;
    void this.lookFor(id);
  }

  /**
   * Whether the broker's present incarnation lives, so that no other may take its place. One that was
   * restarted need not wait for the session of the one before. A process with other `logDirs` may be a duplicate
   * instead, so the registered broker first gets time to reconnect, for example after a controller failover.
   */
  isAlive(id: number, logDirs: readonly string[] = []): boolean {
    const session = this.sessions.get(id);
    if (session === undefined) return false;
    const sessionMs = this.options.sessionMs();
    if (session.isConnected) return this.nowMs < session.heardMs + sessionMs;
    const registered = this.image.brokers.get(id)?.directories ?? [];
    const hasOtherDisks = logDirs.length > 0 && registered.length > 0 &&
      !logDirs.some((directory) => registered.includes(directory));
    return hasOtherDisks && this.nowMs < session.heardMs + silenceMsMax(sessionMs);
  }

  /**
   * Fences a broker that hangs or is cut off. A new controller first hears all others: some may have lost what the
   * silent one has, and not have said so yet.
   */
  private fenceSilent(id: number): boolean {
    const session = this.sessions.get(id);
    if (session === undefined) return true;
    const areOthersKnown = this.sessions.values().every((each) => each === session || each.isKnown);
    if (areOthersKnown) void this.fence(id, session, "it is silent and does not answer");
    return areOthersKnown;
  }

  /** Looks several times whether a broker is gone that has no connection, until it is heard again. */
  private async lookFor(id: number): Promise<void> {
    const session = this.sessions.get(id);
    const isMissed = () =>
      session !== undefined && this.sessions.get(id) === session &&
      !session.isConnected;
    for (const delayMs of LOOK_DELAYS_MS) {
      if (delayMs > 0) await pause(this.options.clock, delayMs);
      if (!isMissed()) return;
      const isGone = await this.options.isRefused(id);
      if (!isMissed()) return;
      if (isGone) return await this.fence(id, session!, "its process is gone");
    }
  }

  /** Looks after the sessions, as long as there are any. */
  private check(): void {
    const { sessions, nowMs } = this;
    // Time in which this node itself was paused counts for nobody: what was sent then has yet to be read.
    const pausedMs = nowMs - this.checkedMs - CHECK_MS;
    if (pausedMs > CHECK_MS) {
      for (const session of sessions.values()) session.heardMs += pausedMs;
    }
    this.checkedMs = nowMs;
    const endMs = nowMs - this.options.sessionMs();
    for (const [id, session] of sessions) {
      if (session.heardMs > endMs) continue;
      void this.fence(id, session, "it has sent no heartbeat for the time of a session");
    }
    if (sessions.size === 0) this.stop();
  }

  private begin(id: number, epoch: number, isConnected: boolean): void {
    const heardMs = this.nowMs;
    this.sessions.set(id, {
      epoch,
      heardMs,
      isConnected,
      isKnown: isConnected,
      isFollowing: false,
    });
    if (this.timer !== null) return;
    this.checkedMs = this.nowMs;
    this.timer = every(this.options.clock, CHECK_MS, () => this.check());
  }

  private async fence(id: number, session: Session, why: string): Promise<void> {
    const { controller, clock, logger } = this.options;
    const { epoch } = session;
    this.sessions.delete(id);
    this.silence.forget(id);
    try {
      const isNews = await controller.decide((context) => fenceBroker(id, epoch, context));
      if (isNews) logger.warn("a broker is fenced", { broker: id, epoch, why });
    } catch (error) {
      // The next controller has sessions of its own.
      if (error instanceof KafkaError && error.code === ErrorCode.NOT_CONTROLLER) return;
      logger.error("a broker cannot be fenced", { broker: id, epoch, error: String(error) });
      clock.schedule(RETRY_MS, () => {
        if (controller.isActive && !this.sessions.has(id)) void this.fence(id, session, why);
      });
    }
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
    this.sessions.clear();
    this.silence.stop();
  }
}
