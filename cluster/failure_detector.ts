/**
 * Detects hung or isolated nodes well before their session times out. Connected nodes exchange
 * messages several times per second, because a fetch waits at most 500 ms. A node that goes quiet
 * is probed, and is reported as failed if it does not respond.
 *
 * On a busy machine every node is slow, so the timeout adapts to each node's usual gap between
 * messages, like TCP's retransmission timeout (RFC 6298). Time during which this process was paused
 * is excluded.
 */
import { type Clock, every, type Timer } from "../lib/async/clock.ts";

/** The base timeout as a fraction of `broker.session.timeout.ms`: 1.5 s of the default 9 s. */
const SESSION_FRACTION = 1 / 6;

/**
 * Idle nodes fetch every 500 ms, and a fetch only confirms the previous response, so a shorter gap
 * proves nothing.
 */
const TIMEOUT_MS_MIN = 1_500;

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

/** Returns the timeout for a node that is not usually slow. */
export const silenceMsMax = (sessionMs: number) =>
  Math.max(sessionMs * SESSION_FRACTION, TIMEOUT_MS_MIN);

class Peer {
  /** The longest gap between messages in the current sampling period. */
  private longestMs = 0;
  /** Moving averages of the longest gap and of its deviation. */
  private usualMs = 0;
  private spreadMs = 0;
  /** Time of the last message other than a probe response. */
  heardMs: number;
  /** Time of the first unacknowledged probe, or null. */
  askedMs: number | null = null;
  isBeingAsked = false;
  isLost = false;

  /** @param lastContactMs Monotonic time of the last message or probe response. */
  constructor(public signMs: number) {
    this.heardMs = signMs;
  }

  noteSign(nowMs: number): void {
    this.longestMs = Math.max(this.longestMs, nowMs - this.signMs);
    this.signMs = nowMs;
    this.askedMs = null;
    this.isLost = false;
  }

  /**
   * Ends a sampling period. The sample is capped at `msMax` so that a hang does not make the node
   * look slow.
   */
  lookBack(msMax: number): void {
    const longestGapMs = Math.min(this.longestMs, msMax);
    this.spreadMs += (Math.abs(longestGapMs - this.usualMs) - this.spreadMs) * SMOOTHING_FACTOR;
    this.usualMs += (longestGapMs - this.usualMs) * SMOOTHING_FACTOR;
    this.longestMs = 0;
  }

  get patienceMs(): number {
    return 2 * this.usualMs + 4 * this.spreadMs;
  }
}

export interface SilenceOptions {
  /** `broker.session.timeout.ms` */
  readonly sessionMs: () => number;
  readonly clock: Clock;
  /** Sends a request to which a healthy node responds immediately. */
  readonly ask: (id: number) => Promise<unknown>;
  /**
   * Called for an unresponsive node on every check, until the node responds or this returns true.
   */
  readonly onSilent: (id: number) => boolean;
}

export class Silence {
  private readonly peers = new Map<number, Peer>();
  private timer: Timer | null = null;
  private checkedMs = 0;
  private lookedBackMs = 0;

  constructor(private readonly options: SilenceOptions) {}

  /**
   * Records a message from a node. `sinceMs` backdates the first contact with a node that is not
   * tracked yet.
   */
  heard(id: number, sinceMs = this.options.clock.monotonic()): void {
    const peer = this.peers.get(id);
    if (peer === undefined) {
      const added = new Peer(sinceMs);
      this.peers.set(id, added);
      this.begin();
      if (this.isDoubtful(added)) void this.ask(id, added);
    } else {
      peer.noteSign(sinceMs);
      peer.heardMs = sinceMs;
    }
  }

  /** Stops tracking a node. */
  forget(id: number): void {
    this.peers.delete(id);
  }

  private begin(): void {
    if (this.timer !== null) return;
    const { clock, sessionMs } = this.options;
    const periodMs = silenceMsMax(sessionMs()) * CHECK_FRACTION;
    this.checkedMs = this.lookedBackMs = clock.monotonic();
    this.timer = every(clock, periodMs, () => this.check(periodMs));
  }

  private check(periodMs: number): void {
    const { clock, sessionMs } = this.options;
    const nowMs = clock.monotonic();
    // If this process was paused, messages sent in that time have not been read yet.
    const pausedMs = Math.max(0, nowMs - this.checkedMs - periodMs);
    this.checkedMs = nowMs;
    const baseTimeoutMs = silenceMsMax(sessionMs());
    const isSampleDue = nowMs - this.lookedBackMs >= baseTimeoutMs;
    if (isSampleDue) this.lookedBackMs = nowMs;
    for (const [id, peer] of this.peers) {
      peer.signMs += pausedMs;
      if (peer.askedMs !== null) peer.askedMs += pausedMs;
      if (isSampleDue) peer.lookBack(baseTimeoutMs);
      // The node is long dead or no longer sends anything here.
      if (nowMs - peer.heardMs > sessionMs()) this.forget(id);
      else if (!peer.isLost) this.follow(id, peer, nowMs, baseTimeoutMs);
    }
    if (this.peers.size === 0) this.stop();
  }

  private follow(id: number, peer: Peer, nowMs: number, baseTimeoutMs: number): void {
    const gapMs = nowMs - peer.signMs;
    const hasProbeTimedOut = peer.askedMs !== null &&
      nowMs - peer.askedMs >= baseTimeoutMs * PROBE_TIMEOUT_FRACTION;
    const timeoutMs = Math.min(
      Math.max(baseTimeoutMs, peer.patienceMs),
      baseTimeoutMs * TIMEOUT_FACTOR_MAX,
    );
    if (hasProbeTimedOut && gapMs >= timeoutMs) {
      peer.isLost = this.options.onSilent(id);
    } else if (this.isDoubtful(peer)) void this.ask(id, peer);
  }

  private isDoubtful({ signMs: lastContactMs }: Peer): boolean {
    const { clock, sessionMs } = this.options;
    return clock.monotonic() - lastContactMs >= silenceMsMax(sessionMs()) / 2;
  }

  private async ask(id: number, peer: Peer): Promise<void> {
    const { clock, ask: probe } = this.options;
    peer.askedMs ??= clock.monotonic();
    if (peer.isBeingAsked) return;
    peer.isBeingAsked = true;
    try {
      await probe(id);
      peer.noteSign(clock.monotonic());
    } catch {
      // Only a response counts as contact. The next check probes again.
    } finally {
      peer.isBeingAsked = false;
    }
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
    this.peers.clear();
  }
}
