/**
 * The leader's view of each replica's progress, from which it derives the high watermark and
 * whether a majority is still fetching.
 */
import { includesReplica, isSameReplica, type ReplicaKey } from "./messages.ts";

/** A replica's progress, as DescribeQuorum reports it (KIP-836). */
export interface Progress {
  readonly replica: ReplicaKey;
  /** This and the timestamps are -1 if the replica has not fetched from this leader yet. */
  readonly endOffset: number;
  readonly lastFetchMs: number;
  /** When the replica last had the leader's entire log. */
  readonly caughtUpMs: number;
}

interface ReplicaState extends Progress {
  /** The leader's log end offset at the replica's last fetch. */
  readonly leaderEnd: number;
}

/**
 * The maximum number of tracked replicas. Any node can fetch as an observer, so the set must be
 * bounded.
 */
const OBSERVERS_MAX = 1000;

/** An observer that has not fetched for this many milliseconds is no longer reported. */
const OBSERVER_MS_MAX = 300_000;

export class Followers {
  /** Keyed by id and directory id, ordered by last fetch. */
  private readonly progress = new Map<string, ReplicaState>();
  /** The replica that fetched most recently under each id. */
  private readonly latest = new Map<number, ReplicaState>();

  constructor(private readonly self: ReplicaKey, private readonly electedMs: number) {}

  private key({ id, directoryId }: ReplicaKey): string {
    return `${id} ${directoryId}`;
  }

  /** A static voter has no directory id, so it is looked up by id alone. */
  private of(voter: ReplicaKey): ReplicaState | undefined {
    return voter.directoryId === ""
      ? this.latest.get(voter.id)
      : this.progress.get(this.key(voter));
  }

  /**
   * Records a fetch. `endOffset` is null if the replica's log does not match the leader's.
   * `leaderEnd` is the leader's log end offset.
   */
  recordFetch(
    replica: ReplicaKey,
    endOffset: number | null,
    leaderEnd: number,
    nowMs: number,
  ): void {
    const key = this.key(replica);
    const previous = this.progress.get(key);
    const isBehind = endOffset === null || endOffset < leaderEnd;
    const reachedPreviousEnd = endOffset !== null && previous !== undefined &&
      endOffset >= previous.leaderEnd;
    const caughtUpMs = !isBehind
      ? nowMs
      : reachedPreviousEnd
      ? previous.lastFetchMs
      : previous?.caughtUpMs ?? -1;
    const state: ReplicaState = {
      replica,
      leaderEnd,
      caughtUpMs,
      lastFetchMs: nowMs,
      endOffset: endOffset ?? previous?.endOffset ?? 0,
    };
    this.progress.delete(key);
    this.progress.set(key, state);
    this.latest.set(replica.id, state);
    if (this.progress.size > OBSERVERS_MAX) this.evictOldest();
  }

  private evictOldest(): void {
    const [[key, oldest]] = this.progress;
    this.progress.delete(key);
    if (this.latest.get(oldest.replica.id) === oldest) this.latest.delete(oldest.replica.id);
  }

  endOffsetOf(voter: ReplicaKey): number {
    return this.of(voter)?.endOffset ?? 0;
  }

  lastFetchMsOf(voter: ReplicaKey): number {
    return this.of(voter)?.lastFetchMs ?? this.electedMs;
  }

  /**
   * Returns the largest offset that a majority of voters has. `syncedOffset` is the leader's
   * fsynced offset.
   */
  majorityOffset(voters: readonly ReplicaKey[], syncedOffset: number): number {
    const ends = voters.map((voter) =>
      isSameReplica(voter, this.self) ? syncedOffset : this.endOffsetOf(voter)
    );
    return ends.toSorted((a, b) => b - a)[ends.length >> 1] ?? 0;
  }

  /**
   * Returns the latest time by which a majority had fetched. The leader counts if it is a voter.
   */
  majorityFetchMs(voters: readonly ReplicaKey[], nowMs: number): number {
    const fetchTimes = voters.map((voter) =>
      isSameReplica(voter, this.self) ? nowMs : this.lastFetchMsOf(voter)
    );
    return fetchTimes.toSorted((a, b) => b - a)[fetchTimes.length >> 1] ?? nowMs;
  }

  /** Returns the other voters, most up-to-date first. */
  successors(voters: readonly ReplicaKey[]): number[] {
    return voters
      .filter((voter) => !isSameReplica(voter, this.self))
      .toSorted((a, b) => this.endOffsetOf(b) - this.endOffsetOf(a))
      .map(({ id }) => id);
  }

  /** Returns the progress of the voters and observers, including the leader. */
  describe(voters: readonly ReplicaKey[], leaderEnd: number, nowMs: number) {
    const self = { endOffset: leaderEnd, lastFetchMs: nowMs, caughtUpMs: nowMs };
    const unknown = { endOffset: -1, lastFetchMs: -1, caughtUpMs: -1 };
    const observers = [...this.progress.values()].filter(({ replica, lastFetchMs }) =>
      !includesReplica(voters, replica) && nowMs - lastFetchMs < OBSERVER_MS_MAX
    );
    return {
      voters: voters.map((voter): Progress =>
        isSameReplica(voter, this.self)
          ? { ...self, replica: this.self }
          : this.of(voter) ?? { ...unknown, replica: voter }
      ),
      observers: includesReplica(voters, this.self)
        ? observers
        : [...observers, { ...self, replica: this.self }],
    };
  }
}
