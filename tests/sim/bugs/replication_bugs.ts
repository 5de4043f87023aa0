/** Planted replication bugs. Most of them have occurred in Kafka. */
import { Partition } from "../../../cluster/replicas/partition.ts";
import { FollowedPartition } from "../../../cluster/replication/followed_partition.ts";
import { Follower } from "../../../cluster/replication/follower.ts";
import { Isr } from "../../../cluster/replication/isr.ts";
import { Leadership } from "../../../cluster/replication/leadership.ts";
import { ReplicaFetcher } from "../../../cluster/replication/replica_fetcher.ts";
import { Replication } from "../../../cluster/replication/replication.ts";
import { ignoreFencing } from "../../../cluster/testing/controller_faults.ts";
import type { Patch } from "../../../lib/testing/patches.ts";
import { LeaderEpochCache } from "../../../storage/log/leader_epoch_cache.ts";
import { ProducerState } from "../../../storage/producer/producer_state.ts";
import { allOf, overrideGetter, overrideMethod } from "../core/overrides.ts";

const allowAnyBrokerInIsr = overrideMethod(
  Replication.prototype,
  (self) => self.isEligibleForIsr,
  () => () => true,
);

export const REPLICATION_BUGS = {
  "a follower truncates to its high watermark (KIP-101)": overrideMethod(
    Partition.prototype,
    (self) => self.applyImage,
    (applyImage) =>
      function (image) {
        const isNewEpoch = image.leaderEpoch > this.leaderEpoch;
        applyImage.call(this, image);
        const { log } = this;
        if (isNewEpoch && !this.isLeader && log.highWatermark < log.logEndOffset) {
          void this.runTruncation(() => log.truncateTo(log.highWatermark));
        }
      },
  ),
  "a leader reports an epoch that it never had (KIP-279)": overrideMethod(
    LeaderEpochCache.prototype,
    (self) => self.endOffsetFor,
    (endOffsetFor) =>
      function (requested, logEndOffset) {
        return { ...endOffsetFor.call(this, requested, logEndOffset), epoch: requested };
      },
  ),
  "records are committed below min.insync.replicas (KIP-966)": overrideGetter(
    Partition.prototype,
    (self) => self.minIsr,
    () => 1,
  ),
  "a broker with an empty disk joins the ISR by its previous broker epoch (KIP-903)": allOf(
    allowAnyBrokerInIsr,
    overrideMethod(Replication.prototype, (self) => self.isStaleBrokerEpoch, () => () => false),
    overrideMethod(
      Leadership.prototype,
      (self) => self.withEpochs,
      () => (isr) => isr.map((brokerId) => ({ brokerId, brokerEpoch: -1 })),
    ),
  ),
  "a follower raises its high watermark before it truncates (KAFKA-14704)": overrideMethod(
    ReplicaFetcher.prototype,
    (self) => self["processPartition"],
    (processPartition) =>
      function (...args) {
        const [followed, { highWatermark }] = args;
        followed.partition.log.raiseHighWatermark(highWatermark);
        return processPartition.apply(this, args);
      },
  ),
  "a follower applies a fetch response from an earlier leader epoch (KAFKA-18991)": overrideMethod(
    FollowedPartition.prototype,
    (self) => self.isResponseCurrent,
    () =>
      function () {
        return this.isRequested;
      },
  ),
  "a follower joins the ISR before it reaches the leader's epoch start offset": overrideMethod(
    Leadership.prototype,
    (self) => self.apply,
    (apply) =>
      function (...args) {
        apply.apply(this, args);
        this["epochStartOffset"] = 0;
      },
  ),
  "a leader counts the fetch offset of a diverged follower (KAFKA-13141)": overrideMethod(
    Partition.prototype,
    (self) => self.read,
    (read) =>
      function (options) {
        const info = read.call(this, options);
        const { offset } = options;
        if (info.divergingEpoch !== null) {
          this.followerFetched(1, { offset, logStartOffset: 0, brokerEpoch: -1 });
        }
        return info;
      },
  ),
  "fenced and shutting-down brokers can join the ISR (KIP-841)": allOf(
    allowAnyBrokerInIsr,
    ignoreFencing,
  ),
  "a leader waits for a follower that is not eligible for the ISR (KAFKA-15021)": allOf(
    overrideMethod(Leadership.prototype, (self) => self["isEligible"], () => () => true),
    overrideMethod(Follower.prototype, (self) => self.onRemovedFromIsr, () => () => {}),
  ),
  "an ISR shrink takes effect before it is committed": overrideMethod(
    Isr.prototype,
    (self) => self.propose,
    (propose) =>
      function (isr) {
        this["committedSet"] = isr;
        propose.call(this, isr);
      },
  ),
  "truncation leaves stale producer state": overrideMethod(
    ProducerState.prototype,
    (self) => self.rewindTo,
    () => () => true,
  ),
} satisfies Record<string, Patch>;
