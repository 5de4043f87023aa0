/**
 * The in-sync set of a partition as its leader works with it: what the controller has committed, and what the
 * leader has proposed (KIP-497).
 *
 * A replica that is being let in counts at once: the high watermark then waits for it, and it may lead as soon
 * as the controller has agreed. One that is to leave counts until the controller has agreed.
 */
import type { PartitionImage } from "../image/metadata_image.ts";

/** A replica by the epoch of its registration (KIP-903); -1 where that is not known. */
export interface ReplicaInSync {
  readonly brokerId: number;
  readonly brokerEpoch: number;
}

/** Another in-sync set that a leader asks the controller for. */
export interface InSyncProposal {
  readonly topicId: string;
  readonly partition: number;
  readonly leaderEpoch: number;
  /** The version of the partition that the proposal is about. */
  readonly partitionEpoch: number;
  readonly isr: readonly ReplicaInSync[];
  /** False once the metadata has overtaken it: then nobody waits for an answer. */
  readonly isOpen: boolean;
  /** The controller has agreed, and this is the partition now. */
  committed(state: CommittedSet): void;
  /** The controller has said no: everything is as it was. */
  refused(): void;
}

/** What the controller answers where it agrees. */
export type CommittedSet = Pick<
  PartitionImage,
  "isr" | "leader" | "leaderEpoch" | "leaderRecoveryState" | "partitionEpoch"
>;

export class InSyncSet {
  private committedSet: readonly number[] = [];
  private maximalSet: readonly number[] = [];
  private pending = false;

  get committed(): readonly number[] {
    return this.committedSet;
  }

  /** The committed set with whoever is being let in: none of them may lack what is committed. */
  get maximal(): readonly number[] {
    return this.maximalSet;
  }

  /** Whether a proposal is under way: there is one at a time. */
  get isPending(): boolean {
    return this.pending;
  }

  /** What the controller has decided; a proposal that was under way is over. */
  commit(isr: readonly number[]): void {
    this.committedSet = isr;
    this.maximalSet = isr;
    this.pending = false;
  }

  /** Returns the set to be proposed. */
  propose(isr: readonly number[]): void {
    const joining = isr.filter((replica) => !this.committedSet.includes(replica));
    this.maximalSet = [...this.committedSet, ...joining];
    this.pending = true;
  }

  /** The proposal was refused, and cannot be accepted later. */
  withdraw(): void {
    this.commit(this.committedSet);
  }
}
