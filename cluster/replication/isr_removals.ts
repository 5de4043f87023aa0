/** Requests that the controller remove this broker, or an incomplete leader, from a partition's ISR. */
import type { PartitionImage } from "../image/metadata_image.ts";
import type { IsrRemoval } from "../isr_removal.ts";
import { IsrProposals, type IsrProposalsOptions } from "./isr_proposals.ts";

/** A local replica, whether or not its log is open. */
export interface RemovableReplica {
  readonly topicId: string;
  readonly index: number;
  readonly image: PartitionImage | null;
}

export interface IsrRemovalsOptions extends IsrProposalsOptions {
  /** Called if the controller has committed an election that this broker has not applied. */
  readonly onStaleLeaderEpoch?: () => void;
}

export class IsrRemovals {
  /** The queue is separate, because a removal must not replace a proposal that a leader waits for. */
  private readonly proposals: IsrProposals;
  private readonly inFlight = new Map<string, Promise<boolean>>();

  constructor(private readonly options: IsrRemovalsOptions) {
    this.proposals = new IsrProposals(options);
  }

  /**
   * Resolves to true once the removal is committed, and to false if the controller rejects it:
   * no other ISR member can lead, the leader epoch has changed, or the controller is older. Retries
   * only while the controller is unreachable, and never settles after `stop`. Concurrent calls for
   * one partition share the first request. The replica rejoins the ISR by fetching.
   */
  request({ topicId, index, image }: RemovableReplica, removal: IsrRemoval): Promise<boolean> {
    if (image === null) return Promise.resolve(false);
    const key = `${topicId}/${index}`;
    const pending = this.inFlight.get(key);
    if (pending !== undefined) return pending;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const settle = (isRemoved: boolean) => {
      this.inFlight.delete(key);
      resolve(isRemoved);
    };
    this.inFlight.set(key, promise);
    this.proposals.add({
      topicId,
      partition: index,
      leaderEpoch: image.leaderEpoch,
      partitionEpoch: image.partitionEpoch,
      isr: [],
      removal,
      isOpen: true,
      committed: () => settle(true),
      rejected: (error) => {
        if (error === "FENCED_LEADER_EPOCH") this.options.onStaleLeaderEpoch?.();
        settle(false);
      },
    });
    return promise;
  }

  stop(): void {
    this.proposals.stop();
    this.inFlight.clear();
  }
}
