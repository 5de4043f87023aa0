/** What the leader of a partition knows of one of its followers (`ReplicaState` in Kafka). */

/** The follower has said nothing yet. */
const UNKNOWN_OFFSET = -1;

/** What a follower says of itself when it fetches. */
export interface FollowerFetch {
  /** It has everything before it, on file. */
  readonly offset: number;
  readonly logStartOffset: number;
  /** The epoch of its registration; -1 where it does not say. */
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
  /** The follower has everything before it. */
  endOffset = UNKNOWN_OFFSET;
  logStartOffset = UNKNOWN_OFFSET;
  /** The epoch of the registration that fetches; null before its first fetch. */
  brokerEpoch: number | null = null;
  private fetchedMs = -Infinity;
  /** When it fetched before that. It has lived since: it fetches again once it has its answer. */
  private livedMs = -Infinity;
  /** Where the leader's log ended when the follower fetched last. */
  private leaderEndOffset = UNKNOWN_OFFSET;
  /** When it had all that the leader had at that time. */
  private caughtUpMs = -Infinity;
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
    this.caughtUpMs = Math.max(this.caughtUpMs, session.lastMs);
    this.fetchedMs = Math.max(this.fetchedMs, session.lastMs);
    this.livedMs = Math.max(this.livedMs, session.previousMs);
  }

  /**
   * This node leads, or leads in a new epoch from `epochStartOffset` on: who is in sync is taken for caught
   * up, and anybody else has to show it.
   */
  begin(isInSync: boolean, epochStartOffset: number, nowMs: number): void {
    this.detachSession();
    const sinceMs = isInSync ? nowMs : -Infinity;
    this.caughtUpMs = sinceMs;
    this.fetchedMs = sinceMs;
    this.livedMs = sinceMs;
    this.leaderEndOffset = this.endOffset === UNKNOWN_OFFSET ? UNKNOWN_OFFSET : epochStartOffset;
  }

  /**
   * Takes in what the follower says. It was caught up when it last fetched if it has now what the leader had
   * then: under load it would never be otherwise.
   */
  fetched(fetch: FollowerFetch, leaderEndOffset: number, nowMs: number): void {
    this.detachSession();
    if (fetch.offset >= leaderEndOffset) this.caughtUpMs = nowMs;
    else if (fetch.offset >= this.leaderEndOffset) {
      this.caughtUpMs = Math.max(this.caughtUpMs, this.fetchedMs);
    }
    this.endOffset = fetch.offset;
    this.logStartOffset = fetch.logStartOffset;
    this.brokerEpoch = fetch.brokerEpoch;
    this.leaderEndOffset = Math.max(this.leaderEndOffset, leaderEndOffset);
    this.livedMs = this.fetchedMs;
    this.fetchedMs = nowMs;
  }

  /** Whether readers find more here: by what it has, then by when it was caught up. */
  isAheadOf(other: Follower): boolean {
    this.catchUpWithSession();
    other.catchUpWithSession();
    return this.endOffset > other.endOffset ||
      (this.endOffset === other.endOffset && this.caughtUpMs > other.caughtUpMs);
  }

  /**
   * The controller has taken it out of the in-sync set, as its disk has failed, say: nobody waits for it before it
   * has shown anew that it is caught up (KAFKA-15021).
   */
  leftSync(): void {
    this.detachSession();
    this.caughtUpMs = -Infinity;
  }

  /** Its process is gone: what it had does not count for being caught up any more. */
  lost(): void {
    this.detachSession();
    this.endOffset = UNKNOWN_OFFSET;
    this.caughtUpMs = -Infinity;
    this.fetchedMs = -Infinity;
    this.livedMs = -Infinity;
  }

  isCaughtUp(leaderEndOffset: number, nowMs: number, lagMsMax: number): boolean {
    this.catchUpWithSession();
    return this.endOffset === leaderEndOffset || nowMs - this.caughtUpMs <= lagMsMax;
  }

  /** Whether it has lived within that time, for certain: what is read late may have been sent long ago. */
  hasLivedWithin(ms: number, nowMs: number): boolean {
    this.catchUpWithSession();
    return nowMs - this.livedMs <= ms;
  }
}
