/** The runtime's view of a shard's log: one partition, during one leader epoch of this broker. */
import type { Partition, PartitionWatcher } from "../../cluster/replicas/partition.ts";
import { NO_LEADER_EPOCH } from "../../cluster/replicas/partition.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { ProducerFields, TransactionContext } from "../../storage/producer/producer_checks.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";

/**
 * The ISR size is checked before the state changes. After that, the records must be appended even
 * if the ISR has shrunk, and they are committed once it is large enough again.
 */
const ACKS = 1;

export interface CoordinatorLog {
  /** Distinguishes a topic from a deleted one with the same name. */
  readonly topicId: string;
  readonly leaderEpoch: number;
  readonly startOffset: number;
  /** The log end offset. */
  readonly endOffset: number;
  /** The high watermark. Every future leader has all records below it. */
  readonly committedOffset: number;
  /** The maximum batch size that the partition accepts, in bytes. */
  readonly batchBytesMax: number;
  /**
   * Whether the partition accepts writes, which requires `min.insync.replicas` replicas in the ISR.
   */
  readonly isWritable: boolean;
  /** Whether the partition has other replicas, which could replace this leader. */
  readonly isReplicated: boolean;
  /** Whether another broker may have become the leader without this one knowing. */
  readonly mayBeStale: boolean;
  /** True once the node has been isolated for so long that pending writes should fail. */
  readonly isIsolated: boolean;
  /** Whether reads may fail until the log is repaired. Watchers are notified afterward. */
  readonly isUnderRepair?: boolean;
  /**
   * Appends one batch and returns the offset after it. `transaction` is set for a producer's
   * transactional batch. Throws `KafkaError`: NOT_LEADER_OR_FOLLOWER if the leader epoch has ended.
   */
  append(batch: Uint8Array, transaction?: TransactionContext): number;
  /** See `PartitionLog.beginVerification`. */
  beginVerification(producer: ProducerFields, bumpsEpoch: boolean): VerificationGuard | null;
  /**
   * Reads about `bytesMax` bytes of complete batches, starting with the one that contains `offset`.
   * The result is empty at the log end, and a promise if the batches must be read from disk.
   */
  read(offset: number, bytesMax: number): Uint8Array | Promise<Uint8Array>;
  /**
   * Calls `listener` whenever the high watermark may have advanced in this epoch. Returns a
   * function that unsubscribes.
   */
  watch(listener: () => void): () => void;
}

/** Returns the log of a coordinator partition, or undefined if this broker is not its leader. */
export function leaderLog(partition: Partition | undefined): CoordinatorLog | undefined {
  if (partition === undefined || !partition.isLeader || partition.log.isOffline) return undefined;
  if (partition.isHeld) return undefined;
  return new LeaderLog(partition);
}

/** Looks up the partition's log on every access, because it may move to another log directory. */
class LeaderLog implements CoordinatorLog {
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
    return this.isCurrent && this.partition.hasMinIsr && !this.mayBeStale;
  }

  get isReplicated(): boolean {
    return this.partition.replicaCount > 1;
  }

  get mayBeStale(): boolean {
    return this.partition.isIsolated;
  }

  get isUnderRepair(): boolean {
    return this.partition.log.isUnderRepair;
  }

  get isIsolated(): boolean {
    // A coordinator fails its pending writes exactly when a Produce request with acks=all would
    // fail.
    const result = this.partition.replicationResult(this.committedOffset + 1);
    return result === ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }

  append(batch: Uint8Array, transaction?: TransactionContext): number {
    if (!this.isCurrent) throw new KafkaError("NOT_LEADER_OR_FOLLOWER");
    return this.partition.append(batch, "coordinator", ACKS, transaction).lastOffset + 1;
  }

  beginVerification(producer: ProducerFields, bumpsEpoch: boolean): VerificationGuard | null {
    return this.partition.beginVerification(producer, bumpsEpoch);
  }

  read(offset: number, bytesMax: number): Uint8Array | Promise<Uint8Array> {
    return this.partition.log.newRead().run(() => this.readBatches(offset, bytesMax));
  }

  private readBatches(offset: number, bytesMax: number): Uint8Array {
    const { log } = this.partition;
    if (!log.isInUse && !log.isOffline) throw new KafkaError("NOT_LEADER_OR_FOLLOWER");
    const { slice } = this.partition.read({
      offset,
      bytesMax,
      minOneBatch: true,
      isolation: "logEnd",
      currentLeaderEpoch: this.leaderEpoch,
      lastFetchedEpoch: NO_LEADER_EPOCH,
      leaderOnly: true,
    });
    if (slice === null) return new Uint8Array(0);
    const bytes = log.copyVerified(slice);
    slice.readAhead();
    return bytes;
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
