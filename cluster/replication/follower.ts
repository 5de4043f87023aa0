/** The leader's view of one follower (`ReplicaState` in Kafka). */
import { UNASSIGNED_DIRECTORY } from "../directory_ids.ts";

/** The follower has not fetched yet. */
const UNKNOWN_OFFSET = -1;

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
  /** When the leader last wrote records while the follower had all earlier ones. */
  fellBehindMs = -Infinity;
  private lastFetchMs = -Infinity;
  /**
   * Time of the second-to-last fetch. The follower was alive after it, because it fetches again
   * only after receiving a response.
   */
  private previousFetchMs = -Infinity;
  /** The leader's log end offset at the time of the last fetch. */
  private leaderEndOffset = UNKNOWN_OFFSET;
  /** The last time at which the follower had all of the leader's records. */
  private lastCaughtUpMs = -Infinity;
  /** Set while the follower is caught up and its fetch session skips the partition as idle. */
  private session: FetchTimes | null = null;

  constructor(readonly id: number) {}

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
    this.fellBehindMs = nowMs;
    const sinceMs = isInSync ? nowMs : -Infinity;
    this.lastCaughtUpMs = sinceMs;
    this.lastFetchMs = sinceMs;
    this.previousFetchMs = sinceMs;
    this.leaderEndOffset = this.endOffset === UNKNOWN_OFFSET ? UNKNOWN_OFFSET : epochStartOffset;
  }

  /**
   * Records a fetch. A follower that has reached the leader's end offset as of its previous fetch
   * was caught up at that time. Without this rule it would never be caught up under load.
   */
  onFetch(fetch: FollowerFetch, leaderEndOffset: number, nowMs: number): void {
    this.detachSession();
    if (fetch.offset >= leaderEndOffset) this.lastCaughtUpMs = nowMs;
    else if (fetch.offset >= this.leaderEndOffset) {
      this.lastCaughtUpMs = Math.max(this.lastCaughtUpMs, this.lastFetchMs);
    }
    if (fetch.offset !== this.endOffset) this.lastProgressMs = nowMs;
    this.endOffset = fetch.offset;
    this.logStartOffset = fetch.logStartOffset;
    this.brokerEpoch = fetch.brokerEpoch;
    this.leaderEndOffset = Math.max(this.leaderEndOffset, leaderEndOffset);
    this.previousFetchMs = this.lastFetchMs;
    this.lastFetchMs = nowMs;
  }

  /** Orders followers for follower fetching: by log end offset, then by last caught-up time. */
  isAheadOf(other: Follower): boolean {
    this.catchUpWithSession();
    other.catchUpWithSession();
    return this.endOffset > other.endOffset ||
      (this.endOffset === other.endOffset && this.lastCaughtUpMs > other.lastCaughtUpMs);
  }

  /**
   * Handles removal from the ISR by the controller, for example after a disk failure. The high
   * watermark does not wait for the follower until it has caught up again (KAFKA-15021).
   */
  onRemovedFromIsr(): void {
    this.detachSession();
    this.lastCaughtUpMs = -Infinity;
    this.lastFetchMs = -Infinity;
  }

  /**
   * Resets the state of a follower whose process has died, so that it no longer counts as caught
   * up.
   */
  markDead(): void {
    this.detachSession();
    this.endOffset = UNKNOWN_OFFSET;
    this.lastCaughtUpMs = -Infinity;
    this.lastFetchMs = -Infinity;
    this.previousFetchMs = -Infinity;
  }

  /** For an ISR member, whether it was marked as dead and has not fetched since. */
  get isDead(): boolean {
    return this.lastFetchMs === -Infinity;
  }

  isCaughtUp(leaderEndOffset: number, nowMs: number, lagMsMax: number): boolean {
    this.catchUpWithSession();
    return this.endOffset === leaderEndOffset || nowMs - this.lastCaughtUpMs <= lagMsMax;
  }

  /** For a follower that lacks records, returns how long ago it had all of them. */
  delayMs(nowMs: number): number {
    this.catchUpWithSession();
    return nowMs - Math.max(this.lastCaughtUpMs, this.fellBehindMs);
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
