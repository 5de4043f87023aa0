/** Follows the metadata log for what only its course tells: how fast it goes, and elections. */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import {
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
} from "../../cluster/image/metadata_image.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { CommittedBatch, LeaderAndEpoch, RaftListener } from "../../raft/raft_listener.ts";

/** What has come to the metadata log since the last time that somebody asked. */
export interface MetadataPace {
  readonly appendedPerSecond: number;
  readonly fetchedPerSecond: number;
  /** How long records took to be committed that this node appended; as it was last where there are none. */
  readonly commitLatencyMs: number;
}

export class MetadataWatch implements RaftListener {
  private leader: LeaderAndEpoch = { leaderId: NO_LEADER, epoch: 0 };
  private sinceMs: number;
  private appended = 0;
  private fetched = 0;
  private committed = 0;
  private latencyMs = 0;
  private commitLatencyMs = 0;
  /** Elections outside the in-sync set that this node decided as the active controller. */
  uncleanElections = 0;
  /** How often partitions that this node leads lost and got back replicas in sync. */
  shrinks = 0;
  expands = 0;

  constructor(private readonly nodeId: number, private readonly clock: Clock) {
    this.sinceMs = clock.now();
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

  takePace(): MetadataPace {
    const nowMs = this.clock.now();
    const seconds = Math.max(1, nowMs - this.sinceMs) / 1000;
    if (this.committed > 0) this.commitLatencyMs = this.latencyMs / this.committed;
    const pace = {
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
    return pace;
  }

  /** Compares partitions that have changed with what they were. */
  followImage(image: MetadataImage, { topics }: ImageChanges, before: MetadataImage): void {
    for (const id of topics) {
      const old = before.topicsById.get(id)?.partitions;
      if (old === undefined) continue; // A new topic has elected nobody yet.
      image.topicsById.get(id)?.partitions.forEach((partition, index) => {
        const was = old[index];
        if (was !== undefined && was !== partition) this.compare(was, partition);
      });
    }
  }

  private compare(was: PartitionImage, { leader, isr }: PartitionImage): void {
    const isUnclean = leader !== NO_LEADER && leader !== was.leader &&
      !was.isr.includes(leader) && !was.elr.includes(leader);
    if (isUnclean && this.leader.leaderId === this.nodeId) this.uncleanElections++;
    if (leader !== this.nodeId || was.leader !== this.nodeId) return;
    if (isr.length < was.isr.length) this.shrinks++;
    if (isr.length > was.isr.length) this.expands++;
  }
}
