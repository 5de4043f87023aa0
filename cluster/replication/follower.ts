/** The leader's view of one follower (`ReplicaState` in Kafka). */
import { UNASSIGNED_DIRECTORY } from "../directory_ids.ts";
import { TICK_MS, WaitTimer } from "../slow_broker/wait_timer.ts";

/** The follower has not fetched yet. */
const UNKNOWN_OFFSET = -1;

/**
 * Producers with acks=1 do not wait for replication, so at full load a follower lags without limit. It
 * then counts as waited for only if it makes no progress at all, and only after this time.
 */
const STALL_GRACE_MS = 2_000;

/** The state that a follower reports in a fetch request. */
export interface FollowerFetch {
  /** The fetch offset. The follower has flushed all earlier records. */
  readonly offset: number;
  readonly logStartOffset: number;
  /** The follower's broker epoch, or -1 if the request has none. */
  readonly brokerEpoch: number;
}

/** When the last two requests of a fetch session arrived, on the monotonic clock. */
export class FetchTimes {
  lastMs = -Infinity;
  previousMs = -Infinity;

  record(nowMs: number): void {
    this.previousMs = this.lastMs;
    this.lastMs = nowMs;
  }
}

export class Follower {
  /** The follower's log end offset. */
  endOffset = UNKNOWN_OFFSET;
  logStartOffset = UNKNOWN_OFFSET;
  /** The broker epoch in the last fetch, or null before the first fetch. */
  brokerEpoch: number | null = null;
  /** The log directory of the follower's replica, according to the metadata. */
  directoryId: string = UNASSIGNED_DIRECTORY;
  /** The fetch offset for which it was last sent records. */
  sentOffset = UNKNOWN_OFFSET;
  /** When its log end offset last changed. */
  lastProgressMs = -Infinity;
  private readonly awaited = new WaitTimer();
  /** For how long it has lacked records without acknowledging any, counted in ticks. */
  stallMs = 0;
  /** Whether it would be in the ISR if it were not slow. */
  isKeptOut = false;
  private lastFetchMs = -Infinity;
  /**
   * Time of the second-to-last fetch. The follower was alive after it, because it fetches again
   * only after receiving a response.
   */
  private previousFetchMs = -Infinity;
  /**
   * The leader's log end offset at `sampleMs`. A follower that reaches it was caught up as of that time.
   * Kafka replaces it at every fetch, so a follower that needs several fetches for it is never caught up.
   */
  private sampleOffset = UNKNOWN_OFFSET;
  private sampleMs = -Infinity;
  /** The last time at which the follower had all of the leader's records. */
  private lastCaughtUpMs = -Infinity;
  /** Set while the follower is caught up and its fetch session skips the partition as idle. */
  private session: FetchTimes | null = null;

  constructor(readonly id: number) {}

  /** Whether it has fetched the partition from this leader. */
  get hasFetched(): boolean {
    return this.endOffset !== UNKNOWN_OFFSET;
  }

  get hasSession(): boolean {
    return this.session !== null;
  }

  /** From now on, every request of the session counts as a fetch at the log end offset. */
  attachSession(session: FetchTimes): void {
    this.catchUpWithSession();
    this.session = session;
  }

  /** Later requests of the session no longer count. Has no effect if another session has replaced it. */
  detachSession(session: FetchTimes | null = this.session): void {
    if (session !== this.session) return;
    this.catchUpWithSession();
    this.session = null;
  }

  /** The timestamps are updated lazily, so that a fetch does no work for idle partitions. */
  private catchUpWithSession(): void {
    const { session } = this;
    if (session === null) return;
    this.lastCaughtUpMs = Math.max(this.lastCaughtUpMs, session.lastMs);
    this.lastFetchMs = Math.max(this.lastFetchMs, session.lastMs);
    this.previousFetchMs = Math.max(this.previousFetchMs, session.previousMs);
  }

  /**
   * Resets the state for a new leader epoch that starts at `epochStartOffset`. ISR members count as
   * caught up; other followers must first prove it by fetching.
   */
  resetForEpoch(isInSync: boolean, epochStartOffset: number, nowMs: number): void {
    this.detachSession();
    const sinceMs = isInSync ? nowMs : -Infinity;
    this.lastCaughtUpMs = sinceMs;
    this.lastFetchMs = sinceMs;
    this.previousFetchMs = sinceMs;
    this.sampleOffset = this.hasFetched ? epochStartOffset : UNKNOWN_OFFSET;
    this.sampleMs = sinceMs;
    this.resetWait();
  }

  onFetch(fetch: FollowerFetch, leaderEndOffset: number, nowMs: number): void {
    this.detachSession();
    if (fetch.offset !== this.endOffset) {
      this.lastProgressMs = nowMs;
      this.stallMs = 0;
    }
    this.endOffset = fetch.offset;
    this.logStartOffset = fetch.logStartOffset;
    this.brokerEpoch = fetch.brokerEpoch;
    if (fetch.offset >= leaderEndOffset) this.lastCaughtUpMs = nowMs;
    // Without this rule, a follower would never be caught up under load.
    if (fetch.offset >= this.sampleOffset) {
      this.lastCaughtUpMs = Math.max(this.lastCaughtUpMs, this.sampleMs);
      this.sampleOffset = leaderEndOffset;
      this.sampleMs = nowMs;
    }
    this.previousFetchMs = this.lastFetchMs;
    this.lastFetchMs = nowMs;
  }

  /** How long it has delayed writes (ADR 69). */
  get waitMs(): number {
    return Math.max(this.awaited.waitMs, this.stallMs - STALL_GRACE_MS);
  }

  /** Counts a tick in which it lacks records. Those from `reachedOffset` to `awaitedOffset` delay a response. */
  tickWait(reachedOffset: number, awaitedOffset: number): void {
    this.stallMs += TICK_MS;
    this.awaited.tick(reachedOffset, awaitedOffset);
  }

  resetWait(): void {
    this.stallMs = 0;
    this.awaited.reset();
  }

  /** Orders followers for follower fetching: by log end offset, then by last caught-up time. */
  isAheadOf(other: Follower): boolean {
    this.catchUpWithSession();
    other.catchUpWithSession();
    return this.endOffset > other.endOffset ||
      (this.endOffset === other.endOffset && this.lastCaughtUpMs > other.lastCaughtUpMs);
  }

  /** A new ISR member gets a full lag period to reach the log end, because joining required only the high watermark. */
  onAddedToIsr(nowMs: number): void {
    this.lastCaughtUpMs = nowMs;
    this.isKeptOut = false;
  }

  /**
   * Handles removal from the ISR by the controller, for example after a disk failure. The high
   * watermark does not wait for the follower until it has caught up again (KAFKA-15021).
   */
  onRemovedFromIsr(): void {
    this.detachSession();
    this.lastCaughtUpMs = -Infinity;
    this.sampleMs = -Infinity;
    this.lastFetchMs = -Infinity;
  }

  isCaughtUp(leaderEndOffset: number, nowMs: number, lagMsMax: number): boolean {
    this.catchUpWithSession();
    return this.endOffset === leaderEndOffset || nowMs - this.lastCaughtUpMs <= lagMsMax;
  }

  /**
   * Whether the follower was certainly alive within the last `ms`. The latest fetch is no proof,
   * because it may have been sent long before it was read.
   */
  wasAliveWithin(ms: number, nowMs: number): boolean {
    this.catchUpWithSession();
    return nowMs - this.previousFetchMs <= ms;
  }
}
