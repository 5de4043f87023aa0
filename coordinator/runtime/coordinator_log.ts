/** The log under a shard, as the runtime sees it: a partition while this node leads it in one epoch. */
import type { Partition, PartitionWatcher } from "../../cluster/replicas/partition.ts";
import { NO_LEADER_EPOCH } from "../../cluster/replicas/partition.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { ProducedBy, TransactionContext } from "../../storage/producer/producer_checks.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";

/**
 * Whether enough replicas are in sync was asked before the state changed: what has changed it is appended
 * whatever became of them since, and committed once there are enough.
 */
const ACKS = 1;

export interface CoordinatorLog {
  /** A topic that was deleted and made anew is another one. */
  readonly topicId: string;
  /** In which epoch this node leads the partition. */
  readonly leaderEpoch: number;
  readonly startOffset: number;
  /** The offset that the next record gets. */
  readonly endOffset: number;
  /** Everything before it is committed: no leader after this one is without it. */
  readonly committedOffset: number;
  /** The largest batch that the partition takes, in bytes. */
  readonly batchBytesMax: number;
  /** Whether enough replicas are in sync for anything to be appended. */
  readonly isWritable: boolean;
  /** Whether another node may serve the partition by now, and this one would not know. */
  readonly isCutOff: boolean;
  /** True once the node has been isolated for so long that pending writes should fail. */
  readonly isIsolated: boolean;
  /**
   * Appends one batch; `transaction` says how one of a producer comes to be written. Returns the offset
   * after it. Throws `KafkaError`, NOT_LEADER_OR_FOLLOWER once the epoch is over.
   */
  append(batch: Uint8Array, transaction?: TransactionContext): number;
  /** See `PartitionLog.beginVerification`. */
  beginVerification(producer: ProducedBy, bumpsEpoch: boolean): VerificationGuard | null;
  /** Whole batches from the one that holds `offset` on, about `bytesMax` bytes; empty at the end. */
  read(offset: number, bytesMax: number): Uint8Array;
  /** Calls `listener` whenever more may be committed, until the result is called or the epoch is over. */
  watch(listener: () => void): () => void;
}

/** The log of a partition of the coordinator's topic, or undefined where this node does not lead it. */
export function ledLog(partition: Partition | undefined): CoordinatorLog | undefined {
  if (partition === undefined || !partition.isLeader || partition.log.isOffline) return undefined;
  return new LedLog(partition);
}

/** The log may move to another directory meanwhile. */
class LedLog implements CoordinatorLog {
  readonly topicId: string;
  readonly leaderEpoch: number;

  constructor(private readonly partition: Partition) {
    this.topicId = partition.topicId;
    this.leaderEpoch = partition.leaderEpoch;
  }

  private get isCurrent(): boolean {
    const { isLeader, leaderEpoch } = this.partition;
    return isLeader && leaderEpoch === this.leaderEpoch;
  }

  get startOffset(): number {
    return this.partition.log.logStartOffset;
  }

  get endOffset(): number {
    return this.partition.log.logEndOffset;
  }

  get committedOffset(): number {
    return this.partition.log.highWatermark;
  }

  get batchBytesMax(): number {
    const { maxMessageBytes, segmentBytes } = this.partition.log.config;
    return Math.min(maxMessageBytes, segmentBytes);
  }

  get isWritable(): boolean {
    return this.isCurrent && this.partition.takesAcksAll && !this.isCutOff;
  }

  get isCutOff(): boolean {
    return this.partition.isCutOff;
  }

  get isIsolated(): boolean {
    // A coordinator gives up its pending writes exactly when a Produce request with acks=all would.
    const result = this.partition.replicationResult(this.committedOffset + 1);
    return result === ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }

  append(batch: Uint8Array, transaction?: TransactionContext): number {
    if (!this.isCurrent) throw new KafkaError("NOT_LEADER_OR_FOLLOWER");
    return this.partition.append(batch, "coordinator", ACKS, transaction).lastOffset + 1;
  }

  beginVerification(producer: ProducedBy, bumpsEpoch: boolean): VerificationGuard | null {
    return this.partition.beginVerification(producer, bumpsEpoch);
  }

  read(offset: number, bytesMax: number): Uint8Array {
    const { slice } = this.partition.read({
      offset,
      bytesMax,
      minOneBatch: true,
      isolation: "logEnd",
      currentLeaderEpoch: this.leaderEpoch,
      lastFetchedEpoch: NO_LEADER_EPOCH,
      leaderOnly: true,
    });
    const bytes = new Uint8Array(slice?.byteLength ?? 0);
    return slice === null ? bytes : bytes.subarray(0, slice.copyTo(bytes, 0));
  }

  watch(listener: () => void): () => void {
    const { partition } = this;
    const watcher: PartitionWatcher = {
      partitionChanged: () => {
        if (this.isCurrent) listener();
      },
    };
    partition.watch(watcher);
    return () => partition.unwatch(watcher);
  }
}
