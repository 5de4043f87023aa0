/**
 * Reads the batches that a share-partition delivers next, without waiting for the disk (ADR 2) or
 * the object store. Everything that can fail happens here, before any record is acquired.
 */
import { NO_LEADER_EPOCH, type Partition } from "../../../cluster/replicas/partition.ts";
import type { Isolation, ReadInfo } from "../../../cluster/replicas/partition_reading.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { CorruptBatchError } from "../../../protocol/records/batch.ts";
import { DecryptedSlice } from "../../../storage/encryption/decrypted_slice.ts";
import type { LogSlice } from "../../../storage/log/log_slice.ts";
import {
  attempt,
  type NonblockingRead,
  UncachedError,
} from "../../../storage/segment/nonblocking_read.ts";
import type { ShareEnvironment } from "./environment.ts";

/**
 * How much a miss loads, and how much is read from a remote chunk or with read_committed. A fetch
 * may allow far more bytes than its record limit needs.
 */
const LOAD_BYTES = 1024 * 1024;

export interface RecordRead {
  readonly offset: number;
  /** Batches after the one that reaches this offset are not needed. */
  readonly wantedOffset: number;
  readonly isolation: Isolation;
  /** The first batch is returned even if it exceeds these limits. */
  readonly bytesMax: number;
  readonly decryptedBytesMax: number;
}

export class RecordReader {
  /** The load in progress, or the completed one, whose bytes the next attempt may need. */
  private load: { readonly read: NonblockingRead; isDone: boolean } | null = null;

  /** @param isWanted Whether a load that had to wait for its turn is still useful. */
  constructor(
    private readonly environment: ShareEnvironment,
    private readonly partition: Partition,
    private readonly isWanted: () => boolean,
    private readonly onLoaded: () => void,
  ) {}

  /**
   * Returns a plaintext slice and indexes it in the environment's `batchIndex`. Returns null if
   * there are no records yet; `onLoaded` or the partition's watchers are then called once there may
   * be. Throws `KafkaError`.
   */
  read(request: RecordRead): LogSlice | null {
    const slice = this.tryRead(request, () => this.readBatches(request));
    if (slice !== null) this.load = null;
    return slice;
  }

  /** Returns the number of bytes from the offset on, or Infinity if they span several segments. */
  countBytes(request: RecordRead): number {
    const slice = this.tryRead(request, () => this.locate(request).slice);
    return slice === null ? 0 : slice.hasMore ? Infinity : slice.byteLength;
  }

  private tryRead(request: RecordRead, work: () => LogSlice | null): LogSlice | null {
    if (this.load?.isDone === false) return null;
    const read = this.load?.read ?? this.partition.log.newRead();
    try {
      return attempt(read, work);
    } catch (error) {
      this.load = null;
      if (error instanceof CorruptBatchError) {
        throw new KafkaError("CORRUPT_MESSAGE", error.message);
      }
      if (!(error instanceof UncachedError)) throw error;
      void this.startLoad(request, read, error);
      return null;
    }
  }

  private isLocal(offset: number): boolean {
    return this.partition.imported === null && offset >= this.partition.log.localStartOffset;
  }

  private locate({ offset, bytesMax, isolation }: RecordRead): ReadInfo {
    return this.partition.read({
      offset,
      bytesMax: this.isLocal(offset) ? bytesMax : Math.min(bytesMax, LOAD_BYTES),
      minOneBatch: true,
      isolation,
      currentLeaderEpoch: NO_LEADER_EPOCH,
      lastFetchedEpoch: NO_LEADER_EPOCH,
      leaderOnly: true,
    });
  }

  private readBatches(request: RecordRead): LogSlice | null {
    const { batchIndex, options: { cipher } } = this.environment;
    // The aborted transactions of the whole slice are collected, even if one batch is needed.
    const bytesMax = Math.min(
      request.bytesMax,
      request.isolation === "committed" ? LOAD_BYTES : Infinity,
    );
    const { slice, abortedTransactions } = this.locate({ ...request, bytesMax });
    if (slice === null) return null;
    batchIndex.scan(slice, request.wantedOffset, abortedTransactions);
    if (batchIndex.count === 0) return null;
    const stored = slice.subSlice(0, batchIndex.byteLength);
    if (this.isLocal(request.offset)) this.partition.log.requireCached(stored);
    stored.readAhead();
    if (!stored.isEncrypted) return stored;
    const plain = DecryptedSlice.of(stored, cipher, request.decryptedBytesMax);
    if (plain !== null) batchIndex.scan(plain, request.wantedOffset, abortedTransactions);
    return plain;
  }

  private async startLoad(
    request: RecordRead,
    read: NonblockingRead,
    miss: UncachedError,
  ): Promise<void> {
    const { environment, partition, partition: { log } } = this;
    const load = { read, isDone: false };
    this.load = load;
    const preload = () => {
      if (partition.log !== log || !log.isInUse || !this.isLocal(request.offset)) return;
      const { slice } = this.locate({ ...request, bytesMax: LOAD_BYTES });
      if (slice !== null) log.requireCached(slice);
    };
    try {
      await environment.diskLoadsOf(log).run(async () => {
        if (this.isWanted()) await read.resume(miss, preload);
      });
    } catch (error) {
      // The next fetch repeats the read, and responds with a `KafkaError`.
      if (!(error instanceof KafkaError)) environment.logUnexpected(error);
    }
    load.isDone = true;
    this.onLoaded();
  }
}
