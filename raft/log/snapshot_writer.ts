/**
 * Writes a snapshot (KIP-630) incrementally to a `.part` file, and renames it once it is fsynced. A
 * crash at any point leaves either a complete snapshot or none.
 */
import type { FileHandle, FileSystem } from "../../lib/fs/files.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { BatchBuilder } from "../../protocol/records/builder.ts";
import { snapshotFooterBatch, snapshotHeaderBatch } from "./control_batch.ts";
import type { VoterConfiguration } from "./voter_history.ts";
import { PARTIAL_SUFFIX, type SnapshotId, snapshotPath } from "./snapshot.ts";

/** A batch is written once it reaches this size, in bytes. Kafka reads batches of up to 8 MiB. */
const BATCH_BYTES = 64 * 1024;

export interface SnapshotWriterOptions {
  readonly files: FileSystem;
  /** The metadata log directory. */
  readonly directory: string;
  readonly id: SnapshotId;
  /** The timestamp of the last log batch that the snapshot covers, as Unix time in milliseconds. */
  readonly lastContainedLogTimestamp: number;
  readonly quorum: VoterConfiguration;
  readonly nowMs: number;
  /** Distinguishes the partial file from that of another writer with the same `id`. */
  readonly partialTag?: string;
  /** Called once the snapshot is complete and durable. */
  readonly onFrozen: (sizeBytes: number) => void;
}

export class SnapshotWriter {
  private readonly path: string;
  private readonly file: FileHandle;
  private batch: BatchBuilder | null = null;
  private nextOffset = 0;
  private size = 0;
  private isOpen = true;

  constructor(private readonly options: SnapshotWriterOptions) {
    const { files, directory, id, lastContainedLogTimestamp, quorum } = options;
    this.path = snapshotPath(directory, id).replace(/(?=\.checkpoint$)/, options.partialTag ?? "") +
      PARTIAL_SUFFIX;
    files.remove(this.path);
    this.file = files.openWrite(this.path);
    const header = snapshotHeaderBatch(this.batchHeader, lastContainedLogTimestamp, quorum);
    try {
      this.write(header);
    } catch (error) {
      this.discard();
      throw error;
    }
    this.nextOffset = new BatchView(header).nextOffset;
  }

  get id(): SnapshotId {
    return this.options.id;
  }

  /** Offsets within a snapshot start at 0 and are unrelated to log offsets. */
  private get batchHeader() {
    const { id, nowMs } = this.options;
    return { baseOffset: this.nextOffset, leaderEpoch: id.epoch, timestamp: nowMs };
  }

  private write(bytes: Uint8Array): void {
    this.file.writeAt(bytes, this.size);
    this.size += bytes.length;
  }

  /**
   * Adds a record. This is synchronous, so a caller with many records must yield to the event loop.
   */
  append(value: Uint8Array): void {
    const { baseOffset, leaderEpoch, timestamp } = this.batchHeader;
    this.batch ??= new BatchBuilder({ baseOffset, leaderEpoch });
    this.batch.append({ value, timestamp });
    if (this.batch.recordBytes >= BATCH_BYTES) this.finishBatch();
  }

  private finishBatch(): void {
    if (this.batch === null) return;
    this.write(this.batch.build());
    this.nextOffset += this.batch.recordCount;
    this.batch = null;
  }

  /** Completes the snapshot. Resolves once it is fsynced and renamed. */
  async freeze(): Promise<void> {
    this.finishBatch();
    this.write(snapshotFooterBatch(this.batchHeader, this.id.endOffset));
    await this.file.syncData();
    this.isOpen = false;
    this.file.close();
    const { files, directory, id, onFrozen } = this.options;
    files.rename(this.path, snapshotPath(directory, id));
    await files.syncDirectoryInBackground(directory);
    onFrozen(this.size);
  }

  /**
   * Deletes the partial snapshot, unless it is already frozen. Must not be called during `freeze`.
   */
  discard(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.file.close();
    this.options.files.remove(this.path);
  }
}
