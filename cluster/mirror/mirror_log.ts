/** The operations of a mirror partition's leader on its log. */
import { BatchView } from "../../protocol/records/batch.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { MissingKeyError } from "../../storage/encryption/missing_key.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import type { DiskPressure } from "../disk_pressure/disk_pressure.ts";
import { NO_LEADER_EPOCH, type Partition } from "../replicas/partition.ts";
import { checkSourceBatch, divergence, isRewritten } from "./source_batches.ts";

/** A chunk ends with the batch that reaches either limit, so that the caller can yield. */
const CHUNK_BYTES = 256 * 1024;
const CHUNK_BATCHES = 128;

export interface MirrorStorage {
  readonly logs: LogManager;
  readonly diskPressure?: DiskPressure;
}

export interface Chunk {
  readonly bytes: Uint8Array;
  readonly recordCount: number;
  /** Whether the source has removed records in or before these batches. */
  readonly isCompacted: boolean;
}

/** Throws an error that explains why the partition cannot store records now. */
export function requireAppendable(
  partition: Partition,
  { logs, diskPressure }: MirrorStorage,
): void {
  const { isrSize, minIsr, log } = partition;
  if (isrSize < minIsr) {
    throw new Error(
      `the ISR has ${isrSize} of the ${minIsr} replicas that min.insync.replicas requires; start the missing brokers`,
    );
  }
  const { cipher = KEYLESS } = logs.logEnvironment;
  if (log.config.encrypted && cipher.keysInUse.currentId === null) throw MissingKeyError.forWrite();
  partition.tier?.requireWritable();
  diskPressure?.admitAppend(partition, 0);
}

/**
 * Validates the leading batches below the source's high watermark, and stamps them with the local leader epoch. Throws
 * only for the first batch, so that all batches before an invalid one are copied.
 */
export function nextChunk(
  { log, leaderEpoch }: Partition,
  records: Uint8Array,
  highWatermark: number,
): Chunk {
  const batch = new BatchView(records);
  let nextOffset = log.logEndOffset;
  let recordCount = 0;
  let isCompacted = false;
  try {
    for (let count = 0; count < CHUNK_BATCHES && batch.at < CHUNK_BYTES; count++) {
      if (!checkSourceBatch(batch) || batch.nextOffset > highWatermark) break;
      if (batch.baseOffset < nextOffset) {
        throw divergence(`its batch at offset ${batch.baseOffset} overlaps the local log`);
      }
      isCompacted ||= batch.baseOffset > nextOffset || isRewritten(batch);
      batch.leaderEpoch = leaderEpoch;
      nextOffset = batch.nextOffset;
      recordCount += batch.recordCount;
      batch.moveTo(batch.end);
    }
  } catch (error) {
    if (batch.at === 0) throw error;
  }
  return { bytes: records.subarray(0, batch.at), recordCount, isCompacted };
}

/** Produce limits do not apply, because the source accepted these batches under its earlier configs. */
export function appendChunk(
  partition: Partition,
  { bytes, recordCount }: Chunk,
  { logs, diskPressure }: MirrorStorage,
): void {
  const { log } = partition;
  const space = diskPressure?.admitAppend(partition, bytes.length);
  const { unwrittenBytes } = log;
  if (log.config.encrypted) {
    const { cipher = KEYLESS } = logs.logEnvironment;
    for (const batch = new BatchView(bytes); batch.at < bytes.length; batch.moveTo(batch.end)) {
      log.appendAssigned(cipher.seal(batch).bytes);
    }
  } else log.appendAssigned(bytes);
  // After a promotion, nothing would copy a lost tail again.
  partition.commitDurably();
  space?.recordAppend(log.unwrittenBytes - unwrittenBytes);
  // Copied history would fill the tail cache, and evict the records of local producers.
  logs.whenFlushed(() => log.segments.active.releaseTail());
  partition.traffic.recordAppend(recordCount, bytes.length);
}

/** Null if the log ends in a gap, and "pending" while the batch is being read from the object store. */
export type LastBatch = BatchView | null | "pending";

/** Reads and decrypts the last batch of a log that is not empty, without blocking on the disk. */
export function readLastBatch(
  partition: Partition,
  { logs }: MirrorStorage,
): LastBatch | Promise<LastBatch> {
  const { log } = partition;
  const offset = log.logEndOffset - 1;
  return log.newRead().run((): LastBatch => {
    if (!log.isInUse) return "pending";
    const isLocal = offset >= log.localStartOffset;
    const { slice, isRemotePending } = partition.read({
      offset,
      bytesMax: 1,
      minOneBatch: true,
      isolation: isLocal ? "logEnd" : "highWatermark",
      currentLeaderEpoch: NO_LEADER_EPOCH,
      lastFetchedEpoch: NO_LEADER_EPOCH,
      leaderOnly: true,
    });
    if (slice === null) return isRemotePending ? "pending" : null;
    const stored = new BatchView(new Uint8Array(slice.byteLength));
    slice.copyTo(stored.bytes, 0);
    // Local corruption must start a repair, instead of failing the topic.
    if (isLocal) log.verify(slice, stored.bytes);
    if (!stored.isEncrypted) return stored;
    const decrypted = new Uint8Array(stored.size);
    (logs.logEnvironment.cipher ?? KEYLESS).open(stored, decrypted, 0);
    return new BatchView(decrypted);
  });
}

/** Empties the log at `offset`. The followers do the same once their fetches are out of range. */
export async function restartLog(
  partition: Partition,
  offset: number,
  { logs }: MirrorStorage,
): Promise<void> {
  const { log } = partition;
  partition.hold("mirror");
  try {
    await partition.runTruncation(() => logs.truncateFullyAndStartAt(log, offset));
  } finally {
    partition.release("mirror");
  }
}

/** Appends an abort marker for each open transaction, and returns their number. */
export function abortOpenTransactions({ log, leaderEpoch }: Partition, timestamp: number): number {
  log.integrity?.requireProducers();
  const { openProducerIds, entries } = log.producerState;
  for (const producerId of openProducerIds) {
    const { epoch, coordinatorEpoch } = entries.get(producerId)!;
    const marker = { committed: false, coordinatorEpoch: Math.max(coordinatorEpoch, 0), timestamp };
    const batch = endTxnMarkerBatch(marker, producerId, epoch);
    log.appendAsLeader(batch, leaderEpoch, "coordinator");
  }
  return openProducerIds.length;
}
