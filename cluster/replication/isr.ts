/**
 * The leader's view of a partition's ISR: the committed set and any pending proposal (KIP-497).
 *
 * A joining replica counts immediately, because it can be elected as soon as the controller commits
 * the change, so the high watermark must wait for it. A leaving replica counts until the change is
 * committed.
 */
import type { ErrorName } from "../../protocol/errors.ts";
import type { PartitionImage } from "../image/metadata_image.ts";
import type { IsrRemoval } from "../isr_removal.ts";

/** An ISR member and its broker epoch (KIP-903), which is -1 if unknown. */
export interface IsrMember {
  readonly brokerId: number;
  readonly brokerEpoch: number;
}

/** An ISR change that a leader requests from the controller. */
export interface IsrProposal {
  readonly topicId: string;
  readonly partition: number;
  readonly leaderEpoch: number;
  /** The partition epoch on which the proposal is based. */
  readonly partitionEpoch: number;
  readonly isr: readonly IsrMember[];
  /** If set, `isr` is empty, and the controller computes the new ISR. */
  readonly removal?: IsrRemoval;
  /** False once newer metadata has superseded the proposal, after which its response is ignored. */
  readonly isOpen: boolean;
  /** Called with the new partition state if the controller commits the change. */
  committed(state: CommittedIsr): void;
  /** Called if the controller rejects the change. */
  rejected(error: ErrorName): void;
}

/** The partition state in a successful AlterPartition response. */
export type CommittedIsr = Pick<
  PartitionImage,
  "isr" | "leader" | "leaderEpoch" | "leaderRecoveryState" | "partitionEpoch"
>;

export class Isr {
  private committedSet: readonly number[] = [];
  private maximalSet: readonly number[] = [];
  private pending = false;

  get committed(): readonly number[] {
    return this.committedSet;
  }

  /**
   * The committed ISR plus joining replicas. All of them must have a record before it is committed.
   */
  get maximal(): readonly number[] {
    return this.maximalSet;
  }

  /** Whether a proposal is in flight. There is at most one. */
  get isPending(): boolean {
    return this.pending;
  }

  /** Sets the committed ISR and ends any pending proposal. */
  commit(isr: readonly number[]): void {
    this.committedSet = isr;
    this.maximalSet = isr;
    this.pending = false;
  }

  /** Marks a proposal as pending and adds its joining replicas to the maximal ISR. */
  propose(isr: readonly number[]): void {
    const joining = isr.filter((replica) => !this.committedSet.includes(replica));
    this.maximalSet = [...this.committedSet, ...joining];
    this.pending = true;
  }

  /** Rolls back a proposal that was rejected and can no longer be committed. */
  withdraw(): void {
    this.commit(this.committedSet);
  }
}
