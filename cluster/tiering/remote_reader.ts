/**
 * Reads the records of a partition that only the store has. Nothing here waits: a miss starts a
 * download and throws `RemotePendingError`, and the caller repeats the read.
 */
import { isStoreError, StoreError } from "../../lib/object_store/object_store.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { LogSlice } from "../../storage/log/log_slice.ts";
import type { CacheSlot, ChunkRequest } from "../../storage/remote/chunk_cache.ts";
import {
  type Chunk,
  continuationOffset,
  type Entry,
  type Extent,
  extentsOf,
} from "../../storage/remote/manifest.ts";
import { restoreEditsOf } from "../../storage/remote/restore_edits.ts";
import {
  type BatchPosition,
  type BatchSearch,
  findBatch,
  scanBatches,
  type TimestampedOffset,
} from "../../storage/segment/segment_scan.ts";
import { errorCodeOf } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { ReadOptions } from "../replicas/partition_reading.ts";
import { RemotePendingError, type RemoteRecords } from "../replicas/partition_tier.ts";
import { crc32cAppend } from "../../lib/crypto/crc32c.ts";
import type { TieringContext } from "./context.ts";
import type { ManifestView } from "./manifest_view.ts";

const scratch = new Uint8Array(128 * 1024);

/** Compressed chunks are read further ahead, because each request transfers less in the same time. */
const READ_AHEAD_STORED_BYTES = 16 * 1024 * 1024;
const READ_AHEAD_CHUNKS_MAX = 8;

/** The read size of a timestamp lookup within a chunk. */
const LOOKUP_SCAN_BYTES = 256 * 1024;

type Content = NonNullable<CacheSlot["content"]>;
type Range = Pick<Extent, "nextOffset" | "maxTimestamp">;

export type ReaderContext = Pick<TieringContext, "cache" | "stats" | "logs">;

interface ReadPartition {
  readonly topic: string;
  readonly log: Pick<PartitionLog, "name" | "logStartOffset" | "localStartOffset">;
}

export class RemoteReader {
  /** @param onLoaded Called after each download, with its error if it has failed. */
  constructor(
    private readonly context: ReaderContext,
    private readonly partition: ReadPartition,
    private readonly view: ManifestView,
    private readonly onLoaded: (error: unknown, key: string) => void,
  ) {}

  /** See `PartitionTier.read`. */
  read(options: ReadOptions, upperOffset: number): RemoteRecords | "pending" | "local" {
    try {
      return this.withCurrentManifest(() => this.readFrom(options, upperOffset));
    } catch (error) {
      if (error instanceof RemotePendingError) return "pending";
      if (!(error instanceof StoreError)) throw error;
      if (error.failure !== "missing" && error.failure !== "corrupt") return "pending";
      throw new KafkaError("KAFKA_STORAGE_ERROR", error.message);
    }
  }

  /** Runs a lookup, which fails with a retriable error if the store cannot be read. */
  lookUp<T>(find: () => T): T {
    try {
      return this.withCurrentManifest(find);
    } catch (error) {
      if (error instanceof StoreError) throw new KafkaError("KAFKA_STORAGE_ERROR", error.message);
      throw error;
    }
  }

  /** An object may be missing only because this broker's manifest is out of date. */
  private withCurrentManifest<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      if (isStoreError(error, "missing")) this.view.requireRecent();
      throw error;
    }
  }

  private readFrom(options: ReadOptions, upperOffset: number): RemoteRecords | "local" {
    const { offset, bytesMax, minOneBatch } = options;
    const [request] = this.chunks(offset, () => true);
    if (request === undefined) return "local";
    const slot = this.load(request);
    return this.readFile(slot, (content) => {
      const { file, index } = content;
      const first = batchAt(content, offset);
      const isWithin = upperOffset < request.chunk.nextOffset;
      const limit = isWithin ? batchAt(content, upperOffset).position : file.size;
      const length = Math.min(Math.max(bytesMax, first.size), limit - first.position);
      if (length <= 0 || (!minOneBatch && bytesMax < first.size)) {
        return { slice: null, aborted: [] };
      }
      const end = first.position + length;
      verifyChunk(content, first.position, end);
      const hasMore = end < limit || upperOffset > request.chunk.nextOffset;
      const fail = (error: unknown) => this.context.cache.fail(slot, error as Error);
      const slice = new LogSlice(file, first.position, length, hasMore, fail);
      this.recordRead(slot, first.position, end === file.size);
      const endOffset = index.offsets[index.positions.findIndex((at) => at >= end)] ??
        request.chunk.nextOffset;
      const byRestore = restoreEditsOf(this.view.require()).aborted;
      const aborted = index.aborted.concat(byRestore).filter(({ firstOffset, lastOffset }) =>
        lastOffset >= offset && firstOffset < endOffset
      );
      return { slice, aborted };
    });
  }

  /** A reader that continues in a chunk, or reaches its end, is likely to need the next ones. */
  private recordRead(slot: CacheSlot, position: number, isFinished: boolean): void {
    const isSequential = isFinished || (slot.readPosition >= 0 && position > slot.readPosition);
    slot.use = isFinished ? "finished" : "reading";
    slot.readPosition = position;
    if (!isSequential) return;
    try {
      const next = this.chunks(slot.request.chunk.nextOffset, () => true);
      let storedBytes = 0;
      for (const request of next.take(READ_AHEAD_CHUNKS_MAX)) {
        if (!this.context.cache.readAhead(request)) return;
        storedBytes += request.chunk.storedBytes;
        if (storedBytes >= READ_AHEAD_STORED_BYTES) return;
      }
    } catch (error) {
      // The read that needs the page waits for it, or reports the error.
      if (!(error instanceof RemotePendingError || error instanceof StoreError)) throw error;
    }
  }

  /** See `PartitionTier.findByTimestamp`. */
  findByTimestamp(timestamp: number, search: BatchSearch): TimestampedOffset | null {
    const { logStartOffset } = this.partition.log;
    const { cipher = KEYLESS } = this.context.logs.logEnvironment;
    const isMatch = (time: number, offset: number) => time >= timestamp && offset >= logStartOffset;
    for (const request of this.chunks(logStartOffset, (each) => each.maxTimestamp >= timestamp)) {
      const found = this.readFile(this.load(request), (content) => {
        const { file } = content;
        verifyChunk(content, 0, file.size);
        for (const { batch } of scanBatches(file, 0, LOOKUP_SCAN_BYTES)) {
          if (batch.maxTimestamp < timestamp || batch.nextOffset <= logStartOffset) continue;
          const found = search(cipher.decrypted(batch), isMatch);
          if (found !== null) return found;
        }
        return null;
      });
      if (found !== null) return found;
    }
    return null;
  }

  /** See `PartitionTier.maxTimestamp`. */
  maxTimestamp(): number {
    const { logStartOffset, localStartOffset } = this.partition.log;
    if (logStartOffset >= localStartOffset) return -1;
    return extentsOf(this.view.require())
      .filter((each) => each.nextOffset > logStartOffset && each.baseOffset < localStartOffset)
      .reduce((max, { maxTimestamp }) => Math.max(max, maxTimestamp), -1);
  }

  /** Yields the matching chunks that have records from `offset` up to the first local one. */
  private *chunks(offset: number, matches: (range: Range) => boolean): Generator<ChunkRequest> {
    const { localStartOffset } = this.partition.log;
    if (offset >= localStartOffset) return;
    const manifest = this.view.require();
    const extents = extentsOf(manifest);
    const isWanted = (range: Range) => range.nextOffset > offset && matches(range);
    if (offset < (extents[0]?.baseOffset ?? Infinity)) throw this.notStored(offset);
    for (const extent of extents) {
      if (extent.baseOffset >= localStartOffset) return;
      if (!isWanted(extent)) continue;
      for (const entry of "chunks" in extent ? [extent] : this.view.requirePage(extent)) {
        if (!isWanted(entry)) continue;
        for (const chunk of entry.chunks) {
          if (isWanted(chunk)) yield this.request(entry, chunk);
          if (chunk.nextOffset >= localStartOffset) return;
        }
      }
    }
    const endOffset = continuationOffset(manifest);
    if (endOffset < localStartOffset) throw this.notStored(endOffset);
  }

  private notStored(offset: number): StoreError {
    const { name } = this.partition.log;
    return new StoreError("missing", `the object store does not have offset ${offset} of ${name}`);
  }

  private request({ name }: Entry, chunk: Chunk): ChunkRequest {
    const key = this.view.objects.prefix + name;
    const onSettled = (error: Error | null) => {
      const counts = this.context.stats.of(this.partition.topic);
      counts.fetchRequests++;
      if (error === null) counts.fetchBytes += chunk.logBytes;
      else counts.fetchErrors++;
      this.onLoaded(error, key);
    };
    return { key, chunk, onSettled };
  }

  /** Returns a slot that has its content. */
  private load(request: ChunkRequest): CacheSlot {
    const slot = this.context.cache.require(request);
    if (slot === null) throw new StoreError("unavailable", "too many remote reads are queued");
    const { error } = slot;
    if (error instanceof StoreError) throw error;
    if (error !== null) throw new StoreError("unavailable", error.message);
    if (slot.content === null) throw new RemotePendingError(slot.settled.promise);
    return slot;
  }

  /** A cache file that cannot be read is downloaded again. It must not take the log offline. */
  private readFile<T>(slot: CacheSlot, read: (content: Content) => T): T {
    try {
      return read(slot.content!);
    } catch (error) {
      if (errorCodeOf(error) === "" && !(error instanceof CorruptBatchError)) throw error;
      const { cache } = this.context;
      // Only a repeated failure backs off, so that a bad disk cannot cause a loop of downloads.
      if (slot.isReplacement) cache.fail(slot, error as Error);
      else {
        cache.evict(slot);
        const replacement = cache.require(slot.request);
        if (replacement !== null) replacement.isReplacement = true;
      }
      throw new StoreError("unavailable", `failed to read a cached chunk: ${error}`);
    }
  }
}

/** Returns the batch that contains `offset` or the next batch. The chunk must end after `offset`. */
function batchAt(content: Content, offset: number): BatchPosition {
  const { file, index } = content;
  const position = index.positions[index.offsets.findLastIndex((base) => base <= offset)] ?? 0;
  const batch = findBatch(file, offset, position);
  if (batch === null) throw new CorruptBatchError(`${file.logPath} lacks offset ${offset}`);
  verifyChunk(content, position, batch.position + 1);
  return batch;
}

/**
 * Verifies the indexed blocks that overlap a range, because the scrubber does not cover cached chunks.
 * Throws `CorruptBatchError` or `UncachedError`.
 */
function verifyChunk(
  { file, index }: NonNullable<CacheSlot["content"]>,
  from: number,
  to: number,
): void {
  const { positions, checksums } = index;
  const first = Math.max(0, positions.findLastIndex((position) => position <= from));
  const lastEnd = positions.find((position) => position >= to) ?? file.size;
  file.requireCached(positions[first], lastEnd - positions[first]);
  for (let block = first; positions[block] < to; block++) {
    const end = positions[block + 1] ?? file.size;
    let checksum = 0;
    for (let at = positions[block]; at < end; at += scratch.length) {
      const count = file.readInto(scratch.subarray(0, end - at), at);
      checksum = crc32cAppend(checksum, scratch.subarray(0, count));
    }
    if (checksum === checksums[block]) continue;
    throw new CorruptBatchError(`${file.logPath} is corrupt after position ${positions[block]}`);
  }
}
