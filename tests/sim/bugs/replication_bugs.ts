/** Ways in which clusters have lost data, done on purpose, by what random histories must then see. */
import { Partition } from "../../../cluster/replicas/partition.ts";
import type { ReadOptions } from "../../../cluster/replicas/partition_reading.ts";
import { FollowedPartition } from "../../../cluster/replication/followed_partition.ts";
import { Follower } from "../../../cluster/replication/follower.ts";
import { InSyncSet } from "../../../cluster/replication/isr.ts";
import { Leadership } from "../../../cluster/replication/leadership.ts";
import { ReplicaFetcher } from "../../../cluster/replication/replica_fetcher.ts";
import { Replication } from "../../../cluster/replication/replication.ts";
import { forgetsWhoLives } from "../../../cluster/testing/controller_faults.ts";
import { type Patch, patchAccessor, patchMethod } from "../../../lib/testing/patches.ts";
import { LeaderEpochs } from "../../../storage/log/leader_epochs.ts";
import { ProducerState } from "../../../storage/producer/producer_state.ts";

/** What some faults need to see and change of the inside. */
interface InnerPartition {
  minInSync: number;
}
interface InnerLeadership {
  apply(image: unknown, epochStartOffset: number | null): void;
  epochStartOffset: number;
  isEligible(follower: unknown): boolean;
}
interface InnerInSyncSet {
  propose(isr: readonly number[]): void;
  committedSet: readonly number[];
}
interface InnerFetcher {
  takeOne(followed: FollowedPartition, data: { highWatermark: number }): void;
}

type Class<T> = { readonly prototype: T };

export const REPLICATION_FAULTS: Readonly<Record<string, Patch>> = {
  "a follower cuts its log at its own high watermark (KIP-101)": patchMethod(
    Partition,
    "applyImage",
    (applyImage) =>
      function (image) {
        const isNews = (image as Partition["image"])!.leaderEpoch > this.leaderEpoch;
        applyImage.call(this, image);
        const { log } = this;
        if (isNews && !this.isLeader && log.highWatermark < log.logEndOffset) {
          void this.cutBy(() => log.truncateTo(log.highWatermark));
        }
      },
  ),
  "a leader takes an epoch that it never had for one of its own (KIP-279)": patchMethod(
    LeaderEpochs,
    "endOffsetFor",
    (endOffsetFor) =>
      function (requested, logEndOffset) {
        return { ...endOffsetFor.call(this, requested, logEndOffset), epoch: requested };
      },
  ),
  "records are committed with fewer replicas than min.insync.replicas (KIP-966)": patchAccessor(
    Partition as unknown as Class<InnerPartition>,
    "minInSync",
    () => 1,
  ),
  "a broker that comes back without its data gets in by what it was before (KIP-903)": () => {
    const undo = [
      patchMethod(Replication, "mayBeInSync", () => () => true)(),
      patchMethod(Replication, "isReplaced", () => () => false)(),
      patchMethod(
        Leadership,
        "withEpochs",
        () => (isr: readonly number[]) => isr.map((brokerId) => ({ brokerId, brokerEpoch: -1 })),
      )(),
    ];
    return () => undo.forEach((each) => each());
  },
  "a follower raises its high watermark before it cuts its log (KAFKA-14704)": patchMethod(
    ReplicaFetcher as unknown as Class<InnerFetcher>,
    "takeOne",
    (takeOne) =>
      function (followed: FollowedPartition, data: { highWatermark: number }) {
        followed.partition.log.raiseHighWatermark(data.highWatermark);
        takeOne.call(this, followed, data);
      },
  ),
  "a late answer counts as one of the present leader (KAFKA-18991)": patchMethod(
    FollowedPartition,
    "isAnsweredBy",
    () =>
      function () {
        return this.isAsked;
      },
  ),
  "a follower may lead before it has what the leader began with": patchMethod(
    Leadership as unknown as Class<InnerLeadership>,
    "apply",
    (apply) =>
      function (image, epochStartOffset) {
        apply.call(this, image, epochStartOffset);
        this.epochStartOffset = 0;
      },
  ),
  "a leader counts what a follower is about to cut (KAFKA-13141)": patchMethod(
    Partition,
    "read",
    (read) =>
      function (options: ReadOptions) {
        const info = read.call(this, options);
        const { offset } = options;
        if (info.divergingEpoch !== null) {
          this.followerFetched(1, { offset, logStartOffset: 0, brokerEpoch: -1 });
        }
        return info;
      },
  ),
  "brokers that are fenced or stop may come into sync (KIP-841)": () => {
    const undo = [patchMethod(Replication, "mayBeInSync", () => () => true)(), forgetsWhoLives()];
    return () => undo.forEach((each) => each());
  },
  "a leader waits for a follower that may not come into sync (KAFKA-15021)": () => {
    const undo = [
      patchMethod(
        Leadership as unknown as Class<InnerLeadership>,
        "isEligible",
        () => () => true,
      )(),
      patchMethod(Follower, "leftSync", () => () => {})(),
    ];
    return () => undo.forEach((each) => each());
  },
  "a follower that is to leave does not count any more": patchMethod(
    InSyncSet as unknown as Class<InnerInSyncSet>,
    "propose",
    (propose) =>
      function (isr: readonly number[]) {
        this.committedSet = isr;
        propose.call(this, isr);
      },
  ),
  "a log that is cut keeps what it knew of its producers": patchMethod(
    ProducerState,
    "rewindTo",
    () => () => true,
  ),
};
