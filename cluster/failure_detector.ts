/**
 * Notices that a node hangs or is cut off, well before its session ends. Nodes that work together hear each other
 * several times a second, since fetches wait for half a second at most. Who falls silent is asked something; who
 * does not answer either counts as lost.
 *
 * On a busy machine everybody is slow. So it counts how long a node is silent as a rule, as TCP does for its
 * time-outs (RFC 6298), and time in which this node itself was held up counts for nobody.
 */
import { type Clock, every, type Timer } from "../lib/async/clock.ts";

/** How long a silence has to be at least, as a part of a session (`broker.session.timeout.ms`): 1.5 of 9 seconds. */
const SESSION_SHARE = 1 / 6;

/** Idle nodes hear each other every half second, and the word before the last counts: less says nothing. */
const SILENCE_MS_MIN = 1_500;

/** How often it is looked, and how long an answer may take at least, as parts of the least silence. */
const CHECK_SHARE = 1 / 8;
const ANSWER_SHARE = 1 / 10;

/**
 * However slow a node is as a rule, it gets no more than so many least silences: whoever writes has to wait for
 * it. Links that flap would make everybody seem slow.
 */
const PATIENCE_MAX = 1.5;

/** How much the last silence counts for what is usual. */
const NEWS_SHARE = 1 / 8;

/** For how long a node may be silent, in milliseconds, if it is not slow as a rule. */
export const silenceMsMax = (sessionMs: number) =>
  Math.max(sessionMs * SESSION_SHARE, SILENCE_MS_MIN);

class Peer {
  /** The longest silence since the last look back. */
  private longestMs = 0;
  /** How long it is silent as a rule, and by how much that changes. */
  private usualMs = 0;
  private spreadMs = 0;
  /** When it was last heard without being asked. */
  heardMs: number;
  /** Since when a question is open; null where there is none. */
  askedMs: number | null = null;
  isBeingAsked = false;
  isLost = false;

  /** @param signMs When it was last heard, or answered, on the monotonic clock. */
  constructor(public signMs: number) {
    this.heardMs = signMs;
  }

  noteSign(nowMs: number): void {
    this.longestMs = Math.max(this.longestMs, nowMs - this.signMs);
    this.signMs = nowMs;
    this.askedMs = null;
    this.isLost = false;
  }

  /** One that hung is not slow: its silence counts for no more than `msMax`. */
  lookBack(msMax: number): void {
    const longestMs = Math.min(this.longestMs, msMax);
    this.spreadMs += (Math.abs(longestMs - this.usualMs) - this.spreadMs) * NEWS_SHARE;
    this.usualMs += (longestMs - this.usualMs) * NEWS_SHARE;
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
  /** Asks a node whatever it can answer at once. */
  readonly ask: (id: number) => Promise<unknown>;
  /** Told of a node that has fallen silent: again and again until it is heard, or this returns true. */
  readonly onSilent: (id: number) => boolean;
}

export class Silence {
  private readonly peers = new Map<number, Peer>();
  private timer: Timer | null = null;
  private checkedMs = 0;
  private lookedBackMs = 0;

  constructor(private readonly options: SilenceOptions) {}

  /** A node has said something: now or, if it is not watched yet, at `sinceMs`. */
  heard(id: number, sinceMs = this.options.clock.monotonic()): void {
    const peer = this.peers.get(id);
    if (peer === undefined) {
      const begun = new Peer(sinceMs);
      this.peers.set(id, begun);
      this.begin();
      if (this.isDoubtful(begun)) void this.ask(id, begun);
    } else {
      peer.noteSign(sinceMs);
      peer.heardMs = sinceMs;
    }
  }

  /** Nothing is expected of a node any more. */
  forget(id: number): void {
    this.peers.delete(id);
  }

  private begin(): void {
    if (this.timer !== null) return;
    const { clock, sessionMs } = this.options;
    const periodMs = silenceMsMax(sessionMs()) * CHECK_SHARE;
    this.checkedMs = this.lookedBackMs = clock.monotonic();
    this.timer = every(clock, periodMs, () => this.check(periodMs));
  }

  private check(periodMs: number): void {
    const { clock, sessionMs } = this.options;
    const nowMs = clock.monotonic();
    // What was sent meanwhile has yet to be read.
    const heldUpMs = Math.max(0, nowMs - this.checkedMs - periodMs);
    this.checkedMs = nowMs;
    const leastMs = silenceMsMax(sessionMs());
    const isLookingBack = nowMs - this.lookedBackMs >= leastMs;
    if (isLookingBack) this.lookedBackMs = nowMs;
    for (const [id, peer] of this.peers) {
      peer.signMs += heldUpMs;
      if (peer.askedMs !== null) peer.askedMs += heldUpMs;
      if (isLookingBack) peer.lookBack(leastMs);
      // Long gone, or with nothing to say.
      if (nowMs - peer.heardMs > sessionMs()) this.forget(id);
      else if (!peer.isLost) this.follow(id, peer, nowMs, leastMs);
    }
    if (this.peers.size === 0) this.stop();
  }

  private follow(id: number, peer: Peer, nowMs: number, leastMs: number): void {
    const silentMs = nowMs - peer.signMs;
    const isUnanswered = peer.askedMs !== null && nowMs - peer.askedMs >= leastMs * ANSWER_SHARE;
    const patienceMs = Math.min(Math.max(leastMs, peer.patienceMs), leastMs * PATIENCE_MAX);
    if (isUnanswered && silentMs >= patienceMs) {
      peer.isLost = this.options.onSilent(id);
    } else if (this.isDoubtful(peer)) void this.ask(id, peer);
  }

  private isDoubtful({ signMs }: Peer): boolean {
    const { clock, sessionMs } = this.options;
    return clock.monotonic() - signMs >= silenceMsMax(sessionMs()) / 2;
  }

  private async ask(id: number, peer: Peer): Promise<void> {
    const { clock, ask } = this.options;
    peer.askedMs ??= clock.monotonic();
    if (peer.isBeingAsked) return;
    peer.isBeingAsked = true;
    try {
      await ask(id);
      peer.noteSign(clock.monotonic());
    } catch {
      // Only an answer counts: it is asked again.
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
