/**
 * What the leader of a partition with other replicas keeps: how far each follower has come, who is in sync, and
 * from both up to where everything is committed.
 */
import type { PartitionImage } from "../image/metadata_image.ts";
import { Follower, type FollowerFetch } from "./follower.ts";
import { type CommittedSet, type InSyncProposal, InSyncSet, type ReplicaInSync } from "./isr.ts";

/** What a leader must know of its cluster, and asks of it. */
export interface LeadershipHost {
  readonly nodeId: number;
  /** Whether this node is out of session for longer than it was held up itself. */
  readonly isLongAway: boolean;
  /** Monotonic, in milliseconds. */
  nowMs(): number;
  /** How long a follower may lag and stay in sync (`replica.lag.time.max.ms`). */
  lagMsMax(): number;
  /** How long a node may be silent before it counts as lost, in milliseconds. */
  silenceMsMax(): number;
  /** The epoch of this node's own registration. */
  brokerEpoch(): number;
  /** Whether the registration that fetches may be in sync; an epoch of -1 is any. */
  mayBeInSync(brokerId: number, brokerEpoch: number): boolean;
  /** Whether the broker has registered anew since it had that epoch. */
  isReplaced(brokerId: number, brokerEpoch: number): boolean;
  /** Has the controller asked for another in-sync set. */
  propose(proposal: InSyncProposal): void;
}

/** The partition that is led. */
interface LedPartition {
  readonly topicId: string;
  readonly index: number;
  readonly image: PartitionImage;
}

export class Leadership {
  private followers: readonly Follower[] = [];
  readonly inSync = new InSyncSet();
  /** Where the log ended when this node began to lead in the present epoch. */
  private epochStartOffset = 0;
  /** Who may lead besides those in sync (KIP-966). */
  private eligible: readonly number[] = [];
  /** What the controller is being asked for. */
  private proposal: InSyncProposal | null = null;

  constructor(private readonly host: LeadershipHost) {}

  /** Takes over a decision of the controller. `epochStartOffset` is given where it begins an epoch. */
  apply({ replicas, isr, elr }: PartitionImage, epochStartOffset: number | null): void {
    const { host } = this;
    this.followers = replicas.filter((id) => id !== host.nodeId)
      .map((id) => this.find(id) ?? new Follower(id));
    this.proposal = null;
    for (const follower of this.followers) {
      if (this.inSync.committed.includes(follower.id) && !isr.includes(follower.id)) {
        follower.leftSync();
      }
    }
    this.inSync.commit(isr);
    this.eligible = elr;
    if (epochStartOffset === null) return;
    this.epochStartOffset = epochStartOffset;
    const now = host.nowMs();
    for (const follower of this.followers) {
      follower.begin(isr.includes(follower.id), epochStartOffset, now);
    }
  }

  find(id: number): Follower | undefined {
    return this.followers.find((follower) => follower.id === id);
  }

  /** Where the last log begins of those whose brokers live; a follower that has not said so counts as -1. */
  lowWatermark(logStartOffset: number): number {
    let lowest = logStartOffset;
    for (const follower of this.followers) {
      if (follower.logStartOffset < lowest && this.host.mayBeInSync(follower.id, -1)) {
        lowest = follower.logStartOffset;
      }
    }
    return lowest;
  }

  /** The followers in sync that have an offset. */
  with(offset: number): Follower[] {
    return this.followers.filter(({ id, logStartOffset, endOffset }) =>
      this.inSync.committed.includes(id) && logStartOffset <= offset && offset <= endOffset
    );
  }

  /** A follower that has everything up to `fetch.offset` fetches on. Returns whether that is news. */
  fetched(follower: Follower, fetch: FollowerFetch, leaderEndOffset: number): boolean {
    const before = follower.endOffset;
    follower.fetched(fetch, leaderEndOffset, this.host.nowMs());
    return follower.endOffset !== before;
  }

  /**
   * Up to where everything is committed, if this node has `ownOffset` on file: what all have that are in sync,
   * or are about to be. A follower that is caught up is waited for even before it is let in: the others would
   * run away from it for ever.
   */
  committedOffset(ownOffset: number, leaderEndOffset: number): number {
    let committed = ownOffset;
    for (const follower of this.followers) {
      if (follower.endOffset >= committed) continue;
      const counts = this.inSync.maximal.includes(follower.id) ||
        this.mayJoinSoon(follower, leaderEndOffset);
      if (counts) committed = follower.endOffset;
    }
    return committed;
  }

  private mayJoinSoon(follower: Follower, leaderEndOffset: number): boolean {
    const { host } = this;
    return follower.isCaughtUp(leaderEndOffset, host.nowMs(), host.lagMsMax()) &&
      this.isEligible(follower);
  }

  private isEligible({ id, brokerEpoch }: Follower): boolean {
    return brokerEpoch !== null && this.host.mayBeInSync(id, brokerEpoch);
  }

  /**
   * The in-sync set with this follower, where it has come so far: it has what is committed, and what this node
   * had when it began to lead, of which some may be committed. Null where nothing is to change.
   */
  expandedBy(follower: Follower, highWatermark: number): readonly number[] | null {
    const { inSync, epochStartOffset } = this;
    const isReady = !inSync.isPending && !inSync.committed.includes(follower.id) &&
      follower.endOffset >= highWatermark && follower.endOffset >= epochStartOffset &&
      this.isEligible(follower);
    return isReady ? [...inSync.committed, follower.id] : null;
  }

  /** The in-sync set without those that lag too long. Null where nothing is to change. */
  shrunk(leaderEndOffset: number): readonly number[] | null {
    const { inSync, host } = this;
    if (inSync.isPending) return null;
    const now = host.nowMs();
    const lagMsMax = host.lagMsMax();
    const kept = inSync.committed.filter((id) =>
      id === host.nodeId || this.find(id)?.isCaughtUp(leaderEndOffset, now, lagMsMax) === true
    );
    return kept.length < inSync.committed.length ? kept : null;
  }

  /**
   * Asks the controller for another in-sync set. `onSettled` is told what it has committed, or null where it has
   * refused; nothing once the metadata has overtaken the proposal.
   */
  propose(
    isr: readonly number[],
    { topicId, index: partition, image: { leaderEpoch, partitionEpoch } }: LedPartition,
    onSettled: (committed: CommittedSet | null) => void,
  ): void {
    const isOpen = () => this.proposal === proposal;
    const proposal: InSyncProposal = {
      topicId,
      partition,
      leaderEpoch,
      partitionEpoch,
      isr: this.withEpochs(isr),
      get isOpen() {
        return isOpen();
      },
      committed: (committed) => isOpen() && onSettled(committed),
      refused: () => {
        if (!isOpen()) return;
        this.proposal = null;
        this.inSync.withdraw();
        onSettled(null);
      },
    };
    this.inSync.propose(isr);
    this.proposal = proposal;
    this.host.propose(proposal);
  }

  /** Nobody waits for what it has proposed any more. */
  dropProposal(): void {
    this.proposal = null;
  }

  /** Whether anybody follows for certain who could lead, or nobody could but this node. */
  get isHeard(): boolean {
    const now = this.host.nowMs();
    const all = [...this.inSync.committed, ...this.eligible];
    const others = all.filter((id) => id !== this.host.nodeId);
    return others.length === 0 ||
      others.some((id) => this.find(id)?.hasLivedWithin(this.host.silenceMsMax(), now) === true);
  }

  /** The replicas of a set by the registrations that have fetched, of which the controller lets in no other. */
  withEpochs(isr: readonly number[]): ReplicaInSync[] {
    const { host } = this;
    return isr.map((brokerId) => ({
      brokerId,
      brokerEpoch: brokerId === host.nodeId
        ? host.brokerEpoch()
        : this.find(brokerId)?.brokerEpoch ?? -1,
    }));
  }
}
