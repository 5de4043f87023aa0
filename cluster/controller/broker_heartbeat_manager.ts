/**
 * Tracks broker liveness on the active controller (`BrokerHeartbeatManager` in Kafka). A broker is
 * fenced if it sends no heartbeat within the session timeout. Two common failures are detected
 * sooner (ADR 69):
 * - If the heartbeat connection closes and the broker's address refuses connections, the process is
 *   dead and is fenced immediately. That does not apply if most brokers refuse, because the fault is
 *   then probably this controller's.
 * - If a broker sends nothing and does not respond to probes, it is hung or isolated. It may return
 *   with records that it has acknowledged, so it is only reported as unresponsive.
 */
import { type Clock, every, sleep, type Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { LeaderAndEpoch, LeaderContact, RaftListener } from "../../raft/raft_listener.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { baseFailureTimeoutMs, FailureDetector } from "../failure_detector.ts";
import { fenceBroker } from "./brokers.ts";
import type { Controller } from "./controller.ts";
import { isNotController } from "./operation.ts";

/**
 * Delays between connection probes after a broker disconnects. One probe is not enough, because a
 * process that is being killed may close its listeners last.
 */
const PROBE_DELAYS_MS = [0, 20, 50, 100, 200, 500];

/** A running broker sends a heartbeat as soon as it learns of a new controller. */
const FIRST_HEARTBEAT_WAIT_MS = 1_000;

/** Interval between session expiration checks. */
const CHECK_INTERVAL_MS = 500;

/** Backoff after a failed attempt to fence a broker. */
const RETRY_BACKOFF_MS = 1_000;

interface Session {
  readonly epoch: number;
  /** Monotonic time of the last heartbeat. */
  lastHeartbeatMs: number;
  /** Whether the broker's heartbeat connection to this controller is open. */
  isConnected: boolean;
  /** Whether the broker fetches the metadata log from this node. */
  isFollowing: boolean;
}

export interface BrokerHeartbeatManagerOptions {
  readonly nodeId: number;
  readonly controller: Pick<Controller, "inspect" | "submit" | "isActive">;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** `broker.session.timeout.ms`. */
  readonly sessionMs: () => number;
  /** Resolves to true if the broker's address refuses connections. */
  readonly isConnectionRefused: (brokerId: number) => Promise<boolean>;
  /** Sends a request to which a healthy broker responds immediately. */
  readonly probeBroker: (brokerId: number) => Promise<unknown>;
  /**
   * Returns the previous metadata log leader and the time of its last contact, or null if there was
   * none.
   */
  readonly lastLeader: () => LeaderContact | null;
  readonly onUnresponsive: () => void;
  /** Called once a failed broker has lost its partitions. */
  readonly onFenced: (brokerId: number) => void;
}

export class BrokerHeartbeatManager implements RaftListener {
  private readonly sessions = new Map<number, Session>();
  private timer: Timer | null = null;
  /** Time of the last session check. */
  private lastCheckMs = 0;
  private readonly failureDetector: FailureDetector;

  constructor(private readonly options: BrokerHeartbeatManagerOptions) {
    const { sessionMs, clock, probeBroker: probe, onUnresponsive } = options;
    const epochOf = (id: number) => this.sessions.get(id)?.epoch;
    this.failureDetector = new FailureDetector({
      sessionMs,
      clock,
      epochOf,
      probe,
      onUnresponsive,
    });
  }

  unresponsiveBrokers(): number[] {
    return this.failureDetector.unresponsiveIds;
  }

  private get nowMs(): number {
    return this.options.clock.monotonic();
  }

  /** The number of brokers with a session, and the local one. */
  private get brokerCount(): number {
    return this.sessions.size + (this.image.brokers.has(this.options.nodeId) ? 1 : 0);
  }

  private get image(): MetadataImage {
    return this.options.controller.inspect(({ image }) => image);
  }

  /**
   * Must be called after the controller's own listener. A newly active controller starts a fresh
   * session for every broker.
   */
  handleLeaderChange(_leader: LeaderAndEpoch): void {
    this.stop();
    if (!this.options.controller.isActive) return;
    // The previous leader may have lost leadership because it hung, so count from its last contact.
    const last = this.options.lastLeader();
    for (const { id, epoch, fenced } of this.image.brokers.values()) {
      if (fenced || id === this.options.nodeId) continue;
      this.startSession(id, epoch, false);
      this.failureDetector.onMessage(id, id === last?.leaderId ? last.contactMs : undefined);
    }
    for (const id of this.sessions.keys()) {
      // After a restart of the whole cluster, a broker that stays down must not end up alone in the ELR.
      const isLikelyDead = last === null || id === last.leaderId;
      void (isLikelyDead ? this.probeDisconnected(id) : this.probeIfAbsent(id));
    }
  }

  /** A firewall may refuse this controller's connections, so a broker first gets time to contact it. */
  private async probeIfAbsent(id: number): Promise<void> {
    const session = this.sessions.get(id);
    await sleep(this.options.clock, FIRST_HEARTBEAT_WAIT_MS);
    if (this.sessions.get(id) === session) await this.probeDisconnected(id);
  }

  /**
   * Records a heartbeat. The local broker needs no session, because it runs in the controller's
   * process.
   */
  onHeartbeat(id: number, epoch: number): void {
    const { nodeId, controller } = this.options;
    if (!controller.isActive || id === nodeId || this.image.brokers.get(id)?.epoch !== epoch) {
      return;
    }
    const session = this.sessions.get(id);
    // A broker that can no longer receive still sends its next heartbeat. A fetch is stronger
    // evidence, because it follows a response.
    if (session?.epoch !== epoch || !session.isFollowing) this.failureDetector.onMessage(id);
    if (session?.epoch === epoch) {
      session.lastHeartbeatMs = this.nowMs;
      session.isConnected = true;
      return;
    }
    this.startSession(id, epoch, true);
  }

  /** Records a metadata fetch. It shows that the broker is alive but does not renew its session. */
  onFetch(id: number): void {
    const session = this.sessions.get(id);
    if (session === undefined) return;
    session.isFollowing = true;
    this.failureDetector.onMessage(id);
  }

  /** Handles the loss of a broker's heartbeat connection. */
  connectionLost(id: number, epoch: number): void {
    const session = this.sessions.get(id);
    if (session?.epoch !== epoch) return;
    session.isConnected = false;
    void this.probeDisconnected(id);
  }

  /**
   * Returns true if the registered incarnation is alive, in which case no other may register. A
   * restarted broker does not have to wait for its previous session to expire. A process with
   * different `logDirs` may be a duplicate, so the registered broker first gets time to reconnect,
   * for example after a controller failover.
   */
  isAlive(id: number, logDirs: readonly string[] = []): boolean {
    const session = this.sessions.get(id);
    if (session === undefined) return false;
    const sessionMs = this.options.sessionMs();
    if (session.isConnected) return this.nowMs < session.lastHeartbeatMs + sessionMs;
    const registered = this.image.brokers.get(id)?.directories ?? [];
    const hasOtherDisks = logDirs.length > 0 && registered.length > 0 &&
      !logDirs.some((directory) => registered.includes(directory));
    return hasOtherDisks && this.nowMs < session.lastHeartbeatMs + baseFailureTimeoutMs(sessionMs);
  }

  /** Probes a disconnected broker until it reconnects, is found dead, or the attempts run out. */
  private async probeDisconnected(id: number): Promise<void> {
    const session = this.sessions.get(id);
    const isStillDisconnected = () =>
      session !== undefined && this.sessions.get(id) === session &&
      !session.isConnected;
    for (const delayMs of PROBE_DELAYS_MS) {
      if (delayMs > 0) await sleep(this.options.clock, delayMs);
      if (!isStillDisconnected()) return;
      if (!await this.options.isConnectionRefused(id) || !isStillDisconnected()) continue;
      if (await this.doMostBrokersRefuse(id) || !isStillDisconnected()) return;
      if (this.failureDetector.onRefused(id)) {
        return await this.fence(id, session!, "broker process is dead (connection refused)");
      }
    }
  }

  /** Resolves as soon as the outcome is known, because the probe of a hung broker takes long. */
  private doMostBrokersRefuse(refusingId: number): Promise<boolean> {
    const { brokerCount } = this;
    const others = [...this.sessions.keys()].filter((id) => id !== refusingId);
    let refusals = 1;
    let pending = others.length;
    return new Promise((resolve, reject) => {
      const settle = () => {
        if (refusals > brokerCount / 2) resolve(true);
        else if (refusals + pending <= brokerCount / 2) resolve(false);
      };
      settle();
      for (const id of others) {
        this.options.isConnectionRefused(id).then((isRefused) => {
          pending--;
          if (isRefused) refusals++;
          settle();
        }, reject);
      }
    });
  }

  /** Fences brokers whose sessions have expired, and stops the timer if no sessions remain. */
  private check(): void {
    const { sessions, nowMs } = this;
    // Exclude time during which this process was paused: heartbeats sent in that time have not been
    // read yet.
    const pausedMs = nowMs - this.lastCheckMs - CHECK_INTERVAL_MS;
    if (pausedMs > CHECK_INTERVAL_MS) {
      for (const session of sessions.values()) session.lastHeartbeatMs += pausedMs;
    }
    this.lastCheckMs = nowMs;
    const endMs = nowMs - this.options.sessionMs();
    for (const [id, session] of sessions) {
      if (session.lastHeartbeatMs > endMs) continue;
      void this.fence(id, session, "broker session timed out");
    }
    if (sessions.size === 0) this.stop();
  }

  private startSession(id: number, epoch: number, isConnected: boolean): void {
    const lastHeartbeatMs = this.nowMs;
    this.sessions.set(id, { epoch, lastHeartbeatMs, isConnected, isFollowing: false });
    if (this.timer !== null) return;
    this.lastCheckMs = this.nowMs;
    this.timer = every(this.options.clock, CHECK_INTERVAL_MS, () => this.check());
  }

  private async fence(id: number, session: Session, reason: string): Promise<void> {
    const { controller, clock, logger } = this.options;
    const { epoch } = session;
    this.sessions.delete(id);
    this.failureDetector.remove(id);
    try {
      const wasFenced = await controller.submit((context) => fenceBroker(id, epoch, context));
      if (!wasFenced) return;
      logger.warn("fenced broker", { broker: id, epoch, why: reason });
      this.options.onFenced(id);
    } catch (error) {
      // The next controller starts new sessions.
      if (isNotController(error)) return;
      logger.error("failed to fence broker", { broker: id, epoch, error: String(error) });
      clock.schedule(RETRY_BACKOFF_MS, () => {
        if (controller.isActive && !this.sessions.has(id)) void this.fence(id, session, reason);
      });
    }
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
    this.sessions.clear();
    this.failureDetector.stop();
  }
}
