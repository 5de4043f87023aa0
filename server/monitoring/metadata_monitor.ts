/**
 * Follows the metadata log to derive metrics that an image does not contain: append rates,
 * elections and ISR changes.
 */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import {
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
} from "../../cluster/image/metadata_image.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { CommittedBatch, LeaderAndEpoch, RaftListener } from "../../raft/raft_listener.ts";

/** Metadata log activity since the previous call to `takeRates`. */
export interface MetadataRates {
  readonly appendedPerSecond: number;
  readonly fetchedPerSecond: number;
  /**
   * The average commit latency of batches that this node appended. If there were none, the previous
   * value is retained.
   */
  readonly commitLatencyMs: number;
}

export class MetadataMonitor implements RaftListener {
  private leader: LeaderAndEpoch = { leaderId: NO_LEADER, epoch: 0 };
  private sinceMs: number;
  private appended = 0;
  private fetched = 0;
  private committed = 0;
  private latencyMs = 0;
  private commitLatencyMs = 0;
  /** Unclean leader elections that this node performed as the active controller. */
  uncleanElections = 0;
  /** ISR shrinks and expansions of partitions that this node leads. */
  shrinks = 0;
  expands = 0;

  constructor(private readonly nodeId: number, private readonly clock: Clock) {
    this.sinceMs = clock.monotonic();
  }

  handleCommit({ baseOffset, lastOffset, timestampMs }: CommittedBatch): void {
    const records = lastOffset - baseOffset + 1;
    if (this.leader.leaderId !== this.nodeId) this.fetched += records;
    else {
      this.appended += records;
      this.committed++;
      this.latencyMs += Math.max(0, this.clock.now() - timestampMs);
    }
  }

  handleLeaderChange(leader: LeaderAndEpoch): void {
    this.leader = leader;
  }

  takeRates(): MetadataRates {
    const nowMs = this.clock.monotonic();
    const seconds = Math.max(1, nowMs - this.sinceMs) / 1000;
    if (this.committed > 0) this.commitLatencyMs = this.latencyMs / this.committed;
    const rates = {
      appendedPerSecond: this.appended / seconds,
      fetchedPerSecond: this.fetched / seconds,
      commitLatencyMs: this.commitLatencyMs,
    };
    this.appended =
      this.fetched =
      this.committed =
      this.latencyMs =
        0;
    this.sinceMs = nowMs;
    return rates;
  }

  /** Compares each changed partition with its previous state. */
  onImage(image: MetadataImage, { topics }: ImageChanges, before: MetadataImage): void {
    for (const id of topics) {
      const old = before.topicsById.get(id)?.partitions;
      if (old === undefined) continue; // A new topic has had no elections yet.
      image.topicsById.get(id)?.partitions.forEach((partition, index) => {
        const previous = old[index];
        if (previous !== undefined && previous !== partition) this.compare(previous, partition);
      });
    }
  }

  private compare(previous: PartitionImage, { leader, isr }: PartitionImage): void {
    const isUnclean = leader !== NO_LEADER && leader !== previous.leader &&
      !previous.isr.includes(leader) && !previous.elr.includes(leader);
    if (isUnclean && this.leader.leaderId === this.nodeId) this.uncleanElections++;
    if (leader !== this.nodeId || previous.leader !== this.nodeId) return;
    if (isr.length < previous.isr.length) this.shrinks++;
    if (isr.length > previous.isr.length) this.expands++;
  }
}
