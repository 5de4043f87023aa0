/** A partition on an in-memory log, and builders for its state and records. */
import type { MirrorState, MirrorTopic } from "../../config/mirror/model.ts";
import { concatenate } from "../../lib/bytes.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { LogConfig } from "../../storage/log/log_config.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { TEST_TOPIC_ID, TestLog, valuesIn } from "../../storage/testing/test_log.ts";
import type { PartitionImage } from "../image/metadata_image.ts";
import { Partition } from "../replicas/partition.ts";
import type { Isolation, ReadOptions } from "../replicas/partition_reading.ts";
import type { PartitionTier } from "../replicas/partition_tier.ts";
import type { FollowerFetch } from "../replication/follower.ts";
import { TestHost } from "./test_host.ts";

export const ACKS_ONE = 1;

/**
 * Returns partition state with broker 1 as the leader and only replica, with the given overrides.
 */
export function imageOf(fields: Partial<PartitionImage> = {}): PartitionImage {
  return {
    replicas: [1],
    directories: [],
    isr: [1],
    removingReplicas: [],
    addingReplicas: [],
    leader: 1,
    leaderRecoveryState: 0,
    leaderEpoch: 0,
    partitionEpoch: 0,
    elr: [],
    lastKnownElr: [],
    ...fields,
  };
}

/** Returns the partition's state after a change by the controller. */
export function nextImage({ image }: Partition, fields: Partial<PartitionImage>): PartitionImage {
  return { ...image!, partitionEpoch: image!.partitionEpoch + 1, ...fields };
}

/** Returns whether `action` has notified the partition's watchers, or is about to. */
export function notifies(partition: Partition, action: () => unknown): boolean {
  const { changeCount } = partition;
  action();
  return partition.changeCount > changeCount;
}

/** Returns a batch of one record, as a leader has stored it. */
export function batchAt(baseOffset: number, leaderEpoch = 0): Uint8Array {
  return textBatch(["a"], { baseOffset, leaderEpoch });
}

/** Returns a batch in epoch 0 for each offset. */
export const batchesAt = (...offsets: number[]) => concatenate(offsets.map((it) => batchAt(it)));

export interface LogContents {
  /** The leader epoch of each record. */
  readonly epochs?: readonly number[];
  readonly highWatermark?: number;
  readonly start?: number;
}

export function fillLog(
  log: PartitionLog,
  { epochs = [], start = 0, highWatermark = start }: LogContents,
): PartitionLog {
  for (const [offset, epoch] of epochs.entries()) log.appendAssigned(batchAt(offset, epoch));
  log.flush();
  log.raiseHighWatermark(highWatermark);
  log.raiseLogStart(start);
  return log;
}

export const TIERED: Partial<LogConfig> = {
  remote: { copies: true, localRetentionMs: -1, localRetentionBytes: -1, lagMs: 0 },
};

/** The remote part of a partition that has uploaded nothing. */
export const EMPTY_TIER: PartitionTier = {
  read: () => "local",
  tieredEndOffset: () => 0,
  findByTimestamp: () => null,
  maxTimestamp: () => -1,
  requireNoRetry() {},
  requireWritable() {},
  rebuildFollower: () => Promise.resolve(),
};

export function mirrorIn(state: MirrorState, fields: Partial<MirrorTopic> = {}): MirrorTopic {
  return {
    state,
    revision: 0,
    sourceClusterId: "source",
    sourceTopicId: null,
    baseEpoch: 0,
    reason: null,
    unverified: null,
    skipped: null,
    caughtUpAtMs: null,
    isForced: false,
    hasFinalMetadata: false,
    promotionOffsets: null,
    ...fields,
  };
}

/** A partition on broker 1 that counts watcher notifications. */
export class TestPartition {
  readonly test: TestLog;
  readonly partition: Partition;
  readonly host: TestHost;
  wakes = 0;

  constructor(image: PartitionImage | null = imageOf(), config: Partial<LogConfig> = {}) {
    this.test = new TestLog(config);
    this.host = new TestHost(1, () => this.test.clock.monotonic());
    this.partition = new Partition("topic", TEST_TOPIC_ID, 0, this.test.log, this.host);
    if (image !== null) this.partition.applyImage(image);
    this.partition.watch({ partitionChanged: () => this.wakes++ });
  }

  get log() {
    return this.test.log;
  }

  apply(fields: Partial<PartitionImage>): void {
    this.partition.applyImage(nextImage(this.partition, fields));
  }

  /** Records a follower's fetch. */
  fetch(id: number, offset: number, fields: Partial<FollowerFetch> = {}): void {
    this.partition.followerFetched(id, { offset, logStartOffset: 0, brokerEpoch: -1, ...fields });
  }

  get proposedIsrs(): number[][] {
    return this.host.proposed.map(({ isr }) => isr.map(({ brokerId }) => brokerId));
  }

  /** Appends one batch without flushing it. */
  append(...values: string[]) {
    return this.partition.append(textBatch(values), "client", ACKS_ONE);
  }

  flush(): void {
    this.log.flush();
    this.partition.onFlushed(this.log.logEndOffset);
  }

  appendAndFlush(...values: string[]): void {
    this.append(...values);
    this.flush();
  }

  read(options: Partial<ReadOptions> = {}) {
    return this.partition.read({
      offset: 0,
      bytesMax: 1 << 20,
      minOneBatch: true,
      isolation: "highWatermark",
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      leaderOnly: true,
      ...options,
    });
  }

  values(isolation: Isolation): string[] {
    return valuesIn(this.read({ isolation }).slice);
  }
}
