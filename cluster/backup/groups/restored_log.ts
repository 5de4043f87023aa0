/** Reads and extends a closed log of a restored directory, before a node uses it. */
import { joinPath } from "../../../lib/fs/files.ts";
import type { BatchView } from "../../../protocol/records/batch.ts";
import { BatchBuilder, type RecordInput } from "../../../protocol/records/builder.ts";
import { endTxnMarkerOf } from "../../../protocol/records/end_txn_marker.ts";
import { readRecords, type Record } from "../../../protocol/records/read.ts";
import { syncFile } from "../../../storage/backup/copy_file.ts";
import { type BatchCipher, KEYLESS } from "../../../storage/encryption/batch_cipher.ts";
import { keyIdOf } from "../../../storage/encryption/encrypted_batch.ts";
import type { LogConfig } from "../../../storage/log/log_config.ts";
import { loadLog } from "../../../storage/log/log_loader.ts";
import {
  createStandaloneLogEnvironment,
  type StandaloneLogOptions,
} from "../../../storage/log/standalone_log.ts";
import { ONLY_REPLICA } from "../../../storage/recovery/recovery_table.ts";
import type { Extent } from "../../../storage/remote/manifest.ts";
import { batchesInFile } from "../../../storage/segment/batches_in_file.ts";
import { LOG_SUFFIX } from "../../../storage/segment/file_names.ts";
import { partitionDirectoryName } from "../../../storage/topic_partition.ts";

/** A batch ends before the record that would exceed this size. */
const BATCH_BYTES = 64 * 1024;

export interface RestoredTopic {
  readonly name: string;
  readonly id: string;
  readonly config: LogConfig;
  readonly partitions: readonly RestoredPartition[];
}

export interface RestoredPartition {
  readonly startOffset: number;
  readonly endOffset: number;
  /** No record has a later epoch. */
  readonly leaderEpoch: number;
  /** The first offset of a transaction that the restore has aborted, if any. */
  readonly abortedFrom?: number;
  /** The first offset of a missing or corrupt object, if any. */
  readonly lostFrom?: number;
  /** The objects that the log was restored from. Undefined for a snapshot. */
  readonly extents?: readonly Pick<Extent, "nextOffset" | "uploadedMs">[];
}

export interface LogOptions extends StandaloneLogOptions {
  readonly cipher?: BatchCipher;
}

/** What the batch headers show. */
interface Outline {
  /** The base offsets of the batches of aborted and open transactions. */
  readonly uncommitted: Set<number>;
  readonly keyIds: Set<string>;
  /** The offset after the last committed record. */
  recordsEnd: number;
  /** Compaction has removed no record outside this inclusive range. */
  firstRemoved: number;
  lastRemoved: number;
  /** The timestamp of the last batch up to `intactEnd`, or Infinity if the whole log is intact. */
  intactUntilMs: number;
}

export class RestoredLog {
  readonly name: string;
  readonly restored: RestoredPartition;
  /** It includes appended records. */
  endOffset: number;
  private readonly path: string;
  private readonly cipher: BatchCipher;
  private cachedOutline: Outline | null = null;
  private lastSegmentOffset = 0;

  constructor(
    private readonly options: LogOptions,
    directory: string,
    readonly topic: RestoredTopic,
    readonly partition: number,
  ) {
    this.name = partitionDirectoryName({ topic: topic.name, partition });
    this.path = joinPath(directory, this.name);
    this.cipher = options.cipher ?? KEYLESS;
    this.restored = topic.partitions[partition];
    this.endOffset = this.restored.endOffset;
  }

  get isFromSnapshot(): boolean {
    return this.restored.extents === undefined;
  }

  get isBackedUp(): boolean {
    return this.isFromSnapshot || this.topic.config.remote?.copies === true;
  }

  /** Below this offset, every transaction has its original outcome. */
  get stableEnd(): number {
    return this.restored.abortedFrom ?? this.restored.endOffset;
  }

  /** Below this offset, no object is lost either. */
  get intactEnd(): number {
    return Math.min(this.stableEnd, this.restored.lostFrom ?? Infinity);
  }

  /** Whether the encryption keys for reading and appending are available. */
  get hasKeys(): boolean {
    const { byId, currentId } = this.cipher.keysInUse;
    return this.outline.keyIds.values().every((id) => byId.has(id)) &&
      (currentId !== null || !this.topic.config.encrypted);
  }

  get outline(): Readonly<Outline> {
    return this.cachedOutline ??= this.scan();
  }

  /**
   * Whether the records below `offset` still give each key the value that it had then. `timeMs` is a time at
   * which no later record was committed yet.
   */
  hasHistoryAt(offset: number, timeMs: number): boolean {
    const { firstRemoved, lastRemoved } = this.outline;
    if (offset <= firstRemoved) return true;
    const { extents } = this.restored;
    // The cleaner ignores the active segment, and cannot affect an object after its upload.
    if (extents === undefined) {
      return lastRemoved < this.lastSegmentOffset && this.lastSegmentOffset <= offset;
    }
    const compacted = extents.find(({ nextOffset }) => nextOffset > lastRemoved);
    return compacted !== undefined && compacted.uploadedMs < timeMs;
  }

  private *batches(): Generator<BatchView> {
    const { files } = this.options;
    const names = files.list(this.path).map(({ name }) => name);
    for (const name of names.filter((each) => each.endsWith(LOG_SUFFIX)).sort()) {
      this.lastSegmentOffset = parseInt(name);
      for (const { batch } of batchesInFile(files, joinPath(this.path, name))) yield batch;
    }
  }

  private scan(): Outline {
    const outline: Outline = {
      uncommitted: new Set(),
      keyIds: new Set(),
      recordsEnd: 0,
      firstRemoved: Infinity,
      lastRemoved: -1,
      intactUntilMs: 0,
    };
    const open = new Map<number, { baseOffset: number; nextOffset: number }[]>();
    let expected = 0;
    const noteRemoval = (before: number) => {
      outline.firstRemoved = Math.min(outline.firstRemoved, expected);
      outline.lastRemoved = before - 1;
    };
    for (const batch of this.batches()) {
      const { baseOffset, nextOffset, producerId } = batch;
      if (baseOffset > expected) noteRemoval(baseOffset);
      if (batch.recordCount < nextOffset - baseOffset) noteRemoval(nextOffset);
      expected = nextOffset;
      if (baseOffset <= this.intactEnd) outline.intactUntilMs = batch.maxTimestamp;
      const keyId = keyIdOf(batch);
      if (keyId !== null) outline.keyIds.add(keyId);
      if (batch.isControl) {
        const isCommitted = endTxnMarkerOf(this.cipher.decrypted(batch))?.committed;
        for (const each of isCommitted ? open.get(producerId) ?? [] : []) {
          outline.uncommitted.delete(each.baseOffset);
          outline.recordsEnd = Math.max(outline.recordsEnd, each.nextOffset);
        }
        open.delete(producerId);
      } else if (batch.isTransactional) {
        outline.uncommitted.add(baseOffset);
        if (!open.has(producerId)) open.set(producerId, []);
        open.get(producerId)!.push({ baseOffset, nextOffset });
      } else outline.recordsEnd = nextOffset;
    }
    if (expected < this.endOffset) noteRemoval(this.endOffset);
    if ((this.restored.abortedFrom ?? this.restored.lostFrom) === undefined) {
      outline.intactUntilMs = Infinity;
    }
    return outline;
  }

  /** Yields the committed records by batch. Their bytes are valid until the next iteration. */
  *committedBatches(fromOffset = 0): Generator<readonly Record[]> {
    const { uncommitted } = this.outline;
    for (const batch of this.batches()) {
      if (batch.isControl || batch.nextOffset <= fromOffset || uncommitted.has(batch.baseOffset)) {
        continue;
      }
      yield [...readRecords(this.cipher.decrypted(batch))];
    }
  }

  *committedRecords(fromOffset = 0): Generator<Record> {
    for (const records of this.committedBatches(fromOffset)) {
      yield* records.filter(({ offset }) => offset >= fromOffset);
    }
  }

  /** Fsyncs the records. The caller must update the directory's checkpoints. */
  async append(records: readonly Partial<RecordInput>[]): Promise<void> {
    if (records.length === 0) return;
    const { options, options: { files, clock }, topic, path, cipher } = this;
    const failures: unknown[] = [];
    const log = loadLog({ ...createStandaloneLogEnvironment(options, failures), cipher }, {
      ...ONLY_REPLICA,
      partition: { topic: topic.name, partition: this.partition },
      directory: path,
      topicId: topic.id,
      // A copied record was accepted before, possibly compressed or under other limits.
      config: {
        ...topic.config,
        maxMessageBytes: Infinity,
        messageTimestampBeforeMaxMs: Infinity,
        messageTimestampAfterMaxMs: Infinity,
      },
      clean: true,
      logStartOffset: this.restored.startOffset,
      recoveryPoint: this.endOffset,
      highWatermark: this.endOffset,
      report() {},
    });
    try {
      for (const batch of batchesOf(records, clock.now())) {
        log.appendAsLeader(batch, this.restored.leaderEpoch, "coordinator");
        log.flush(false);
      }
      await log.close();
    } catch (error) {
      log.abandon();
      throw failures[0] ?? error;
    }
    if (failures.length > 0) throw failures[0];
    for (const { name } of files.list(path)) syncFile(files, joinPath(path, name));
    await files.syncDirectoryInBackground(path);
    this.endOffset = log.logEndOffset;
  }
}

function* batchesOf(
  records: readonly Partial<RecordInput>[],
  nowMs: number,
): Generator<Uint8Array> {
  let batch = new BatchBuilder();
  for (const { key, value, timestamp = nowMs } of records) {
    const size = (key?.length ?? 0) + (value?.length ?? 0);
    if (batch.recordCount > 0 && batch.recordBytes + size > BATCH_BYTES) {
      yield batch.build();
      batch = new BatchBuilder();
    }
    batch.append({ key, value, timestamp });
  }
  if (batch.recordCount > 0) yield batch.build();
}

/** The partitions of each topic, by its name. */
export type RestoredLogs = ReadonlyMap<string, readonly RestoredLog[]>;
