/**
 * Compacts one log (`Cleaner` in Kafka). Builds a map of the latest offset of each key in the dirty
 * section, then rewrites all segments up to the end of the mapped range without the superseded
 * records. If the map fills up, the rest of the dirty section is left for the next run.
 *
 * All I/O is blocking, so this must run in a dedicated thread. The settings bound its memory use.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { crc32c } from "../../lib/crypto/crc32c.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import { BATCH_HEADER_BYTES, BatchView } from "../../protocol/records/batch.ts";
import { type CompressionId, decompress } from "../../protocol/records/compression/compression.ts";
import { MAX_DECOMPRESSED_BATCH_BYTES } from "../../protocol/records/read.ts";
import { RecordCursor } from "../../protocol/records/record_cursor.ts";
import { BatchCipher } from "../encryption/batch_cipher.ts";
import { BATCHES_RETAINED } from "../producer/producer_entry.ts";
import { segmentPaths } from "../segment/file_names.ts";
import { type AbortedTransaction, readTransactionIndex } from "../segment/transaction_index.ts";
import { type ActiveProducer, BatchFilter } from "./batch_filter.ts";
import { CleanedSegment } from "./cleaned_segment.ts";
import { CleanedTransactions } from "./cleaned_transactions.ts";
import type { CleanedGroup, CleaningJob, CleaningResult, SourceSegment } from "./cleaning.ts";
import { DamagedSourceError, readSource } from "./damaged_source.ts";
import { KeyHash } from "./key_hash.ts";
import { OffsetMap } from "./offset_map.ts";
import { type GroupedSegment, groupSegments } from "./segment_groups.ts";
import { SourceReader } from "./source_reader.ts";
import { Throttle } from "./throttle.ts";

type GroupedSource = SourceSegment & GroupedSegment & { readonly modifiedMs: number };

/** The cleaner's external dependencies. */
export interface CleaningEnvironment {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  /** Blocks for `ms` milliseconds, or until cleaning is aborted. */
  readonly sleep: (ms: number) => void;
  readonly isAborted: () => boolean;
}

/**
 * Compacts a log. Calls `onCleaned` for each segment group once its replacement is fsynced.
 *
 * Throws `JobAbortedError`, `MissingKeyError` or an I/O error. For corrupt data, throws
 * `CorruptBatchError`, `DecompressError`, `InvalidRecordError` or `MalformedFileError`. On any
 * error, output that was not passed to `onCleaned` is removed.
 */
export function cleanLog(
  environment: CleaningEnvironment,
  job: CleaningJob,
  onCleaned: (group: CleanedGroup) => void,
): CleaningResult {
  const { dedupeBufferSize, ioBufferLoadFactor } = job.settings;
  const keyHash = KeyHash.withRandomSecret(environment.random);
  const map = new OffsetMap(dedupeBufferSize, ioBufferLoadFactor, keyHash);
  try {
    return new LogCleaning(environment, job, map).run(onCleaned);
  } finally {
    map.release();
  }
}

class LogCleaning {
  private readonly reader: SourceReader;
  private readonly throttle: Throttle;
  /** Half of the buffer is for reading, half for writing. */
  private readonly bufferBytes: number;
  private readonly abortedTransactions: readonly AbortedTransaction[];
  private readonly cipher: BatchCipher | null;
  private bytesWritten = 0;

  constructor(
    private readonly environment: CleaningEnvironment,
    private readonly job: CleaningJob,
    private readonly map: OffsetMap,
  ) {
    const { files, clock, random, sleep, isAborted } = environment;
    const { directory, settings, keys } = job;
    this.bufferBytes = Math.max(BATCH_HEADER_BYTES, Math.floor(settings.ioBufferSize / 2));
    this.throttle = new Throttle(clock, sleep, settings.ioMaxBytesPerSecond);
    this.cipher = keys === null ? null : new BatchCipher(random).use(keys);
    const { bufferBytes, throttle, cipher } = this;
    this.reader = new SourceReader(files, directory, bufferBytes, throttle, isAborted, cipher);
    this.abortedTransactions = this.readAbortedTransactions();
  }

  private readAbortedTransactions(): AbortedTransaction[] {
    const { directory, segments, remainingBaseOffsets, logStartOffset } = this.job;
    const baseOffsets = [...segments.map(({ baseOffset }) => baseOffset), ...remainingBaseOffsets];
    return baseOffsets.flatMap((baseOffset) => {
      const [, , , path] = segmentPaths(directory, baseOffset);
      return readSource(baseOffset, () => this.readVerifiedIndex(baseOffset, path));
    }).filter(({ lastOffset }) => lastOffset >= logStartOffset);
  }

  /** Without one of its entries, aborted records would replace committed ones. */
  private readVerifiedIndex(baseOffset: number, path: string): AbortedTransaction[] {
    const { files } = this.environment;
    const [size, checksum] = this.job.transactionIndexes?.get(baseOffset) ?? [0, 0];
    // The active segment's index may have grown since the job was created.
    if (size > 0 && (crc32c(files.readFile(path).subarray(0, size)) | 0) !== checksum) {
      throw new DamagedSourceError(`${path} has a checksum mismatch`, baseOffset);
    }
    return readTransactionIndex(files, path);
  }

  run(onCleaned: (group: CleanedGroup) => void): CleaningResult {
    const { clock } = this.environment;
    const { job, map, reader } = this;
    const startMs = clock.monotonic();
    this.buildMap();
    const bytesMapped = reader.bytesRead;
    const mapUtilization = map.utilization;
    const endOffset = map.latestOffset + 1;
    const filter = new BatchFilter({
      map,
      transactions: new CleanedTransactions(this.abortedTransactions),
      producers: this.completeProducers(),
      endOffset: job.firstUncleanableOffset,
      nowMs: job.nowMs,
      deleteRetentionMs: job.deleteRetentionMs,
      purgeLimit: job.purgeLimit,
      compressionLevels: job.compressionLevels,
    });
    for (const group of this.groups(endOffset)) {
      this.cleanGroup(group, filter);
      const replaced = group.map(({ baseOffset }) => baseOffset);
      onCleaned({ replaced, purgedOffset: filter.takePurgedOffset() });
    }
    return {
      endOffset,
      bytesMapped,
      bytesRead: reader.bytesRead - bytesMapped,
      bytesWritten: this.bytesWritten,
      recordsRead: filter.recordsRead,
      recordsWritten: filter.recordsRetained,
      recordsWithoutKey: filter.recordsWithoutKey,
      mapUtilization,
      elapsedMs: clock.monotonic() - startMs,
    };
  }

  /**
   * Finds the earlier batches that each producer can retry, so that their headers are retained.
   * Producer state that was loaded from a snapshot lists only the last batch.
   */
  private completeProducers(): Map<number, ActiveProducer> {
    const producers = new Map(this.job.producers.map((each) => [each.producerId, each]));
    const incomplete = this.job.producers.filter(({ isIncomplete }) => isIncomplete);
    const earlier = new Map(incomplete.map(({ producerId }) => [producerId, [] as number[]]));
    const endOffset = incomplete.reduce(
      (end, { lastOffsets }) => Math.max(end, lastOffsets[0]),
      -1,
    );
    for (const segment of this.job.segments) {
      if (segment.baseOffset >= endOffset) break;
      this.reader.read(segment, 0, ({ producerId, producerEpoch, lastOffset, isControl }) => {
        const found = earlier.get(producerId);
        if (found === undefined || isControl) return true;
        const producer = producers.get(producerId)!;
        if (producerEpoch !== producer.producerEpoch || lastOffset >= producer.lastOffsets[0]) {
          return true;
        }
        if (found.push(lastOffset) + producer.lastOffsets.length > BATCHES_RETAINED) found.shift();
        return true;
      });
    }
    for (const producer of incomplete) {
      const lastOffsets = [...earlier.get(producer.producerId)!, ...producer.lastOffsets];
      producers.set(producer.producerId, { ...producer, lastOffsets });
    }
    return producers;
  }

  /** Maps the keys of the dirty section until the map is full. */
  private buildMap(): void {
    const { segments, firstDirtyOffset, firstUncleanableOffset } = this.job;
    const transactions = new CleanedTransactions(
      this.abortedTransactions.filter(({ lastOffset }) => lastOffset >= firstDirtyOffset),
    );
    for (let i = 0; i < segments.length; i++) {
      const end = segments[i + 1]?.baseOffset ?? firstUncleanableOffset;
      if (end <= firstDirtyOffset) continue;
      if (!this.mapSegment(segments[i], transactions)) return;
      // The mapped range includes any offset gap at the end of the segment.
      this.map.latestOffset = end - 1;
    }
  }

  /** Returns false if the map filled up before the end of the segment. */
  private mapSegment(segment: SourceSegment, transactions: CleanedTransactions): boolean {
    const { map } = this;
    const { firstDirtyOffset, firstDirtyPosition } = this.job;
    const position = segment.baseOffset < firstDirtyOffset ? firstDirtyPosition : 0;
    const cursor = new RecordCursor();
    return this.reader.read(segment, position, (batch) => {
      if (batch.isControl) transactions.onControl(batch);
      else if (!transactions.onData(batch) && !this.mapBatch(batch, cursor)) return false;
      if (batch.lastOffset >= firstDirtyOffset) map.latestOffset = batch.lastOffset;
      return true;
    });
  }

  private mapBatch(batch: BatchView, cursor: RecordCursor): boolean {
    const { map } = this;
    const { firstDirtyOffset } = this.job;
    const { baseOffset } = batch;
    const stored = batch.bytes.subarray(batch.recordsStart, batch.end);
    const codec = batch.compression as CompressionId;
    const data = decompress(codec, stored, MAX_DECOMPRESSED_BATCH_BYTES);
    cursor.reset(data, 0, data.length, batch.recordCount);
    while (cursor.next()) {
      const offset = baseOffset + cursor.offsetDelta;
      if (!cursor.hasKey || offset < firstDirtyOffset) continue;
      if (!map.put(data, cursor.keyStart, cursor.keyLength, offset)) return false;
    }
    return true;
  }

  /** Returns the segments to rewrite, in groups that each become one segment. */
  private groups(endOffset: number): GroupedSource[][] {
    const { files } = this.environment;
    const { directory, segments, segmentBytes, segmentIndexBytes } = this.job;
    const count = segments.filter(({ baseOffset }) => baseOffset < endOffset).length;
    const sources = segments.slice(0, count).map((segment) => {
      const [log, index, timeIndex] = segmentPaths(directory, segment.baseOffset)
        .map((path) => files.status(path));
      return {
        ...segment,
        // Turning encryption off applies to new records only.
        isEncrypted: this.job.encrypted || this.reader.isEncrypted(segment),
        indexBytes: index?.size ?? 0,
        timeIndexBytes: timeIndex?.size ?? 0,
        modifiedMs: log?.modifiedMs ?? this.job.nowMs,
      };
    });
    const end = segments[count]?.baseOffset ?? this.job.firstUncleanableOffset;
    return groupSegments(sources, segmentBytes, segmentIndexBytes, end);
  }

  private cleanGroup(group: readonly GroupedSource[], filter: BatchFilter): void {
    const { files, clock } = this.environment;
    const { directory, indexIntervalBytes, segmentIndexBytes } = this.job;
    const cleaned = new CleanedSegment({
      files,
      nowMs: clock.now(),
      directory,
      baseOffset: group[0].baseOffset,
      indexIntervalBytes,
      segmentIndexBytes,
      bufferBytes: this.bufferBytes,
    });
    try {
      cleaned.create();
      for (const segment of group) {
        this.reader.read(segment, 0, (batch) => {
          const bytes = filter.filter(batch);
          if (bytes === null) return true;
          // Sealing uses the current key, so that older keys fall out of use.
          const stored = segment.isEncrypted
            ? this.cipher!.seal(new BatchView(bytes)).bytes
            : bytes;
          cleaned.append(stored);
          this.throttle.add(stored.length);
          return true;
        });
      }
      cleaned.addTransactions(filter.takeAbortedTransactions());
      cleaned.finish(group[group.length - 1].modifiedMs);
    } catch (error) {
      cleaned.discard();
      throw error;
    }
    this.bytesWritten += cleaned.size;
  }
}
