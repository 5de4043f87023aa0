/**
 * Detects hung or isolated nodes well before their session times out. Connected nodes exchange
 * messages several times per second, because a fetch waits at most 500 ms. A node that goes quiet
 * is probed, and is reported as failed if it does not respond.
 *
 * On a busy machine every node is slow, so the timeout adapts to each node's usual gap between
 * messages, like TCP's retransmission timeout (RFC 6298). Time during which this process was paused
 * is excluded. The fault may still be on this side, so the result needs a second witness (ADR 69).
 */
import { type Clock, every, type Timer } from "../lib/async/clock.ts";

/** The base timeout as a fraction of `broker.session.timeout.ms`: 1.5 s of the default 9 s. */
const SESSION_FRACTION = 1 / 6;

/**
 * Idle nodes fetch every 500 ms, and a fetch only confirms the previous response, so a shorter gap
 * proves nothing.
 */
const TIMEOUT_MS_MIN = 1_500;

/** A node's last message may precede its failure by this long, because a fetch waits. */
const IDLE_GAP_MS = 500;

/** The check interval and the minimum probe timeout, as fractions of the base timeout. */
const CHECK_FRACTION = 1 / 8;
const PROBE_TIMEOUT_FRACTION = 1 / 10;

/**
 * Caps the adaptive timeout at this multiple of the base timeout, because producers block until a
 * failed node is detected. Flapping links would otherwise inflate every timeout.
 */
const TIMEOUT_FACTOR_MAX = 1.5;

/** Weight of the latest sample in the moving averages. */
const SMOOTHING_FACTOR = 1 / 8;

/** A false alarm is forgotten once the node has not refused a connection for this long. */
const FALSE_ALARM_MEMORY_MS = 300_000;

/** Returns the timeout for a node that is not usually slow. */
export const baseFailureTimeoutMs = (sessionMs: number) =>
  Math.max(sessionMs * SESSION_FRACTION, TIMEOUT_MS_MIN);

/** Returns the age at which metadata is stale. On a healthy node, it gets as old as two fetches take. */
export const staleMetadataAgeMs = (sessionMs: number, usualFetchMs: number) =>
  Math.max(baseFailureTimeoutMs(sessionMs), Math.min(3 * usualFetchMs, sessionMs));

/** The refused connections of one process. */
interface Refusals {
  readonly epoch: number | undefined;
  readonly lastMs: number;
  /** Whether the process has sent a message within a session timeout of a refusal. */
  hasSurvived: boolean;
}

class Peer {
  /** The longest gap between messages in the current sampling period. */
  private longestGapMs = 0;
  /** Moving averages of the longest gap and of its deviation. */
  private meanGapMs = 0;
  private deviationMs = 0;
  /** Time of the last message other than a probe response. */
  lastMessageMs: number;
  /** Time of the first unacknowledged probe, or null. */
  probeStartMs: number | null = null;
  isProbeInFlight = false;
  hasFailed = false;

  /** @param lastContactMs Monotonic time of the last message or probe response. */
  constructor(public lastContactMs: number) {
    this.lastMessageMs = lastContactMs;
  }

  recordMessage(nowMs: number): void {
    this.lastMessageMs = nowMs;
    this.recordContact(nowMs);
  }

  recordContact(nowMs: number): void {
    this.longestGapMs = Math.max(this.longestGapMs, nowMs - this.lastContactMs);
    this.lastContactMs = nowMs;
    this.probeStartMs = null;
    this.hasFailed = false;
  }

  /**
   * Ends a sampling period. The sample is capped at `msMax` so that a hang does not make the node
   * look slow.
   */
  updateAverages(msMax: number): void {
    const longestGapMs = Math.min(this.longestGapMs, msMax);
    this.deviationMs += (Math.abs(longestGapMs - this.meanGapMs) - this.deviationMs) *
      SMOOTHING_FACTOR;
    this.meanGapMs += (longestGapMs - this.meanGapMs) * SMOOTHING_FACTOR;
    this.longestGapMs = 0;
  }

  timeoutMs(baseTimeoutMs: number): number {
    const adaptiveMs = 2 * this.meanGapMs + 4 * this.deviationMs;
    return Math.min(
      Math.max(baseTimeoutMs + IDLE_GAP_MS, adaptiveMs),
      baseTimeoutMs * TIMEOUT_FACTOR_MAX,
    );
  }
}

export interface FailureDetectorOptions {
  /** `broker.session.timeout.ms` */
  readonly sessionMs: () => number;
  readonly clock: Clock;
  /** Returns the broker epoch. A restarted node has no false alarms. */
  readonly epochOf: (id: number) => number | undefined;
  /** Sends a request to which a healthy node responds immediately. */
  readonly probe: (id: number) => Promise<unknown>;
  /** Called when a node is added to `unresponsiveIds`. */
  readonly onUnresponsive: (id: number) => void;
}

export class FailureDetector {
  private readonly peers = new Map<number, Peer>();
  /** At most one per broker ID. Unlike an entry of `peers`, it is retained after the node has failed. */
  private readonly refusals = new Map<number, Refusals>();
  private timer: Timer | null = null;
  private lastCheckMs = 0;
  private lastSampleMs = 0;

  constructor(private readonly options: FailureDetectorOptions) {}

  get unresponsiveIds(): number[] {
    return [...this.peers].filter(([, peer]) => peer.hasFailed).map(([id]) => id);
  }

  /**
   * Records a message from a node. `sinceMs` backdates the first contact with a node that is not
   * tracked yet.
   */
  onMessage(id: number, sinceMs = this.options.clock.monotonic()): void {
    const refusals = this.refusals.get(id);
    if (refusals !== undefined && sinceMs - refusals.lastMs < this.options.sessionMs()) {
      refusals.hasSurvived = true;
    }
    const peer = this.peers.get(id);
    if (peer === undefined) {
      const added = new Peer(sinceMs);
      this.peers.set(id, added);
      this.start();
      if (this.isSuspect(added)) void this.probe(id, added);
    } else peer.recordMessage(sinceMs);
  }

  /**
   * Records a failed connection to a node that has disconnected. Returns whether to consider the
   * process dead. That is false if the process has survived a refused connection before, which
   * happens if a firewall rejects connections.
   */
  onRefused(id: number): boolean {
    const nowMs = this.options.clock.monotonic();
    const epoch = this.options.epochOf(id);
    const earlier = this.refusals.get(id);
    const hasSurvived = earlier !== undefined && earlier.hasSurvived && earlier.epoch === epoch &&
      nowMs - earlier.lastMs <= FALSE_ALARM_MEMORY_MS;
    this.refusals.set(id, { epoch, lastMs: nowMs, hasSurvived });
    return !hasSurvived;
  }

  /** Stops tracking a node. */
  remove(id: number): void {
    this.peers.delete(id);
  }

  private start(): void {
    if (this.timer !== null) return;
    const { clock, sessionMs } = this.options;
    const periodMs = baseFailureTimeoutMs(sessionMs()) * CHECK_FRACTION;
    this.lastCheckMs = clock.monotonic();
    this.lastSampleMs = this.lastCheckMs;
    this.timer = every(clock, periodMs, () => this.check(periodMs));
  }

  private check(periodMs: number): void {
    const { clock, sessionMs } = this.options;
    const nowMs = clock.monotonic();
    // If this process was paused, messages sent in that time have not been read yet.
    const pausedMs = Math.max(0, nowMs - this.lastCheckMs - periodMs);
    this.lastCheckMs = nowMs;
    const baseTimeoutMs = baseFailureTimeoutMs(sessionMs());
    const isSampleDue = nowMs - this.lastSampleMs >= baseTimeoutMs;
    if (isSampleDue) this.lastSampleMs = nowMs;
    for (const [id, peer] of this.peers) {
      peer.lastContactMs += pausedMs;
      if (peer.probeStartMs !== null) peer.probeStartMs += pausedMs;
      if (isSampleDue) peer.updateAverages(baseTimeoutMs);
      // The node is long dead or no longer sends anything here.
      if (nowMs - peer.lastMessageMs > sessionMs()) this.remove(id);
    }
    for (const [id, peer] of this.peers) this.checkPeer(id, peer, nowMs, baseTimeoutMs);
    if (this.peers.size === 0) this.stop();
  }

  private checkPeer(id: number, peer: Peer, nowMs: number, baseTimeoutMs: number): void {
    const hasProbeTimedOut = peer.probeStartMs !== null &&
      nowMs - peer.probeStartMs >= baseTimeoutMs * PROBE_TIMEOUT_FRACTION;
    const isOverdue = nowMs - peer.lastContactMs >= peer.timeoutMs(baseTimeoutMs);
    if (hasProbeTimedOut && isOverdue && !peer.hasFailed) {
      peer.hasFailed = true;
      this.options.onUnresponsive(id);
    }
    if (this.isSuspect(peer)) void this.probe(id, peer);
  }

  private isSuspect({ lastContactMs }: Peer): boolean {
    const { clock, sessionMs } = this.options;
    return clock.monotonic() - lastContactMs >= baseFailureTimeoutMs(sessionMs()) / 2;
  }

  private async probe(id: number, peer: Peer): Promise<void> {
    const { clock, probe } = this.options;
    peer.probeStartMs ??= clock.monotonic();
    if (peer.isProbeInFlight) return;
    peer.isProbeInFlight = true;
    try {
      await probe(id);
      peer.recordContact(clock.monotonic());
    } catch {
      // Only a response counts as contact. The next check probes again.
    } finally {
      peer.isProbeInFlight = false;
    }
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
    this.peers.clear();
  }
}
