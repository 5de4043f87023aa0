/** Runs store operations on the calling thread: in a worker, a command or a simulation. */
import { crc32c as checksumOf } from "../../lib/crypto/crc32c.ts";
import { isBadSector } from "../segment/bad_sectors.ts";
import { type Clock, sleep } from "../../lib/async/clock.ts";
import { errorCodeOf, type FileSystem, parentPath } from "../../lib/fs/files.ts";
import {
  isStoreError,
  type ListOptions,
  type ListPage,
  type ObjectStore,
  type PutOptions,
  type StoredObject,
  type StreamedBody,
} from "../../lib/object_store/object_store.ts";
import { probeConditionalWrites } from "../../lib/object_store/probe.ts";
import type { Random } from "../../lib/random.ts";
import { type ProducerSnapshotEntry, readProducerSnapshot } from "../producer/producer_snapshot.ts";
import { ProducerState } from "../producer/producer_state.ts";
import { MalformedFileError } from "../text_formats.ts";
import { ByteRate } from "./byte_rate.ts";
import { ChunkBuffers } from "./chunk_buffers.ts";
import {
  decodeChunk,
  type DecodedChunk,
  decodeFooter,
  type Footer,
  footerRange,
} from "./data_object.ts";
import { uploadEncrypted } from "./encrypted_upload.ts";
import type { Chunk, Entry } from "./manifest.ts";
import { batchesIn, ObjectBuilder } from "./object_builder.ts";
import type { ChunkIndex, RemoteIo, UploadJob, UploadResult } from "./remote_io.ts";

/** One upload is read from disk while another is compressed. */
const UPLOAD_BUFFERS_MAX = 2;

/** Limits the memory of downloads if `remote.log.reader.threads` is higher. */
const DOWNLOAD_BUFFERS_MAX = 16;

/** The unit in which a request body is read and throttled. */
const BODY_BUFFER_BYTES = 512 * 1024;

/** A throttled upload sends at least this often per second, so that its request does not time out. */
const THROTTLED_WRITES_PER_SECOND = 10;

/** A storage class bills smaller objects as if they had this size. */
const STORAGE_CLASS_BYTES_MIN = 128 * 1024;

/** A transfer can corrupt a chunk, so the object counts as corrupt only after this many reads. */
const CHUNK_READS_MAX = 3;

const INDEX_INTERVAL_BYTES = 16 * 1024;

export interface DirectIoOptions {
  readonly store: ObjectStore;
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  /** Waits before a request of the probe is retried. Omit it if `store` retries. */
  readonly probeBackoff?: (ms: number) => Promise<void>;
}

export class DirectIo implements RemoteIo {
  private readonly store: ObjectStore;
  private readonly uploadBuffers: ChunkBuffers;
  private readonly downloadBuffers: ChunkBuffers;
  private readonly copyRate: ByteRate;
  /** The output of decompression, which is written to a file before the next one starts. */
  private scratch = new Uint8Array(0);
  private isClosed = false;

  constructor(private readonly options: DirectIoOptions) {
    this.store = options.store;
    this.uploadBuffers = new ChunkBuffers(UPLOAD_BUFFERS_MAX, options.clock);
    this.downloadBuffers = new ChunkBuffers(DOWNLOAD_BUFFERS_MAX, options.clock);
    this.copyRate = new ByteRate(options.clock);
  }

  get(key: string): Promise<StoredObject | null> {
    return this.store.get(key);
  }

  put(key: string, body: Uint8Array, options?: PutOptions): Promise<string> {
    return this.store.put(key, body, options);
  }

  list(prefix: string, options?: ListOptions): Promise<ListPage> {
    return this.store.list(prefix, options);
  }

  delete(keys: readonly string[]): Promise<void> {
    return this.store.delete(keys);
  }

  probe(): Promise<void> {
    return probeConditionalWrites(this.store, this.options.random, this.options.probeBackoff);
  }

  async upload({ keys, ...job }: UploadJob): Promise<UploadResult> {
    if (keys !== undefined) {
      return await uploadEncrypted(this.options, job, keys, (copy) => this.upload(copy));
    }
    const { files, clock } = this.options;
    const producers = new ProducerState(files, "", job.prefix, []);
    const builder = new ObjectBuilder(job, files, this.uploadBuffers, producers);
    try {
      const local = this.localProducers(job);
      const stored = job.position === 0 && local !== null ? null : await this.storedProducers(job);
      producers.restore({ offset: job.baseOffset, entries: stored ?? local ?? [] });
      if (stored === null) await builder.replayEarlier();
      await builder.addChunks();
      const result = builder.finish(clock.now());
      const { size, crc32c } = builder;
      const body: StreamedBody = {
        size,
        crc32c,
        read: () => this.throttled(builder, job.bytesPerSecond),
        readUnthrottled: () => builder.read(new Uint8Array(Math.min(BODY_BUFFER_BYTES, size))),
      };
      const storageClass = size >= STORAGE_CLASS_BYTES_MIN ? job.storageClass : null;
      await this.store.put(job.prefix + job.name, body, storageClass ? { storageClass } : {});
      return result;
    } finally {
      builder.close();
    }
  }

  /** The producer state at the start of the segment. Snapshots are not fsynced, so it may be lost. */
  private localProducers({ snapshotPath }: UploadJob): readonly ProducerSnapshotEntry[] | null {
    try {
      return readProducerSnapshot(this.options.files, snapshotPath);
    } catch (error) {
      if (
        error instanceof MalformedFileError || errorCodeOf(error) === "ENOENT" || isBadSector(error)
      ) return null;
      throw error;
    }
  }

  /** The producer state at the start of the range. A lost object must not block later uploads. */
  private async storedProducers(
    { prefix, previous }: UploadJob,
  ): Promise<readonly ProducerSnapshotEntry[] | null> {
    if (previous === null) return null;
    try {
      return (await this.readFooter(prefix + previous.name, previous)).producers;
    } catch (error) {
      if (isStoreError(error, "missing") || isStoreError(error, "corrupt")) return null;
      throw error;
    }
  }

  private async *throttled(
    builder: ObjectBuilder,
    bytesPerSecond: number,
  ): AsyncGenerator<Uint8Array> {
    const throttledBytes = Math.ceil(bytesPerSecond / THROTTLED_WRITES_PER_SECOND);
    const buffer = new Uint8Array(Math.min(BODY_BUFFER_BYTES, throttledBytes, builder.size));
    for await (const bytes of builder.read(buffer)) {
      this.copyRate.charge(bytes.length, bytesPerSecond);
      const { waitMs } = this.copyRate;
      if (waitMs > 0) await sleep(this.options.clock, waitMs);
      yield bytes;
    }
  }

  download(key: string, chunk: Chunk, path: string): Promise<ChunkIndex> {
    const scratch = (bytes: number) =>
      this.scratch.length >= bytes ? this.scratch : this.scratch = new Uint8Array(2 * bytes);
    return this.downloadBuffers.lend((allocate) =>
      this.withChunk(key, chunk, allocate(chunk.storedBytes), (stored) => {
        const { batches, aborted } = decodeChunk(key, chunk, stored, scratch);
        // The directory may already belong to another process.
        if (!this.isClosed) this.writeFile(path, batches);
        return { ...indexOf(batches), aborted };
      })
    );
  }

  private writeFile(path: string, bytes: Uint8Array): void {
    this.options.files.createDirectory(parentPath(path));
    this.options.files.writeFile(path, bytes);
  }

  readChunk(key: string, chunk: Chunk): Promise<DecodedChunk> {
    const target = new Uint8Array(chunk.storedBytes);
    return this.withChunk(key, chunk, target, (stored) => decodeChunk(key, chunk, stored));
  }

  private async withChunk<T>(
    key: string,
    { position }: Chunk,
    target: Uint8Array,
    decode: (stored: Uint8Array) => T,
  ): Promise<T> {
    for (let reads = 1;; reads++) {
      await this.store.readRange(key, position, target);
      try {
        return decode(target);
      } catch (error) {
        if (!isStoreError(error, "corrupt") || reads === CHUNK_READS_MAX) throw error;
      }
    }
  }

  async readFooter(key: string, entry: Entry): Promise<Footer> {
    const { position, size } = footerRange(entry);
    const bytes = new Uint8Array(size);
    await this.store.readRange(key, position, bytes);
    return decodeFooter(key, bytes);
  }

  close(): void {
    this.isClosed = true;
    this.store.close();
  }
}

function indexOf(batches: Uint8Array): Omit<ChunkIndex, "aborted"> {
  const offsets: number[] = [];
  const positions: number[] = [];
  for (const { baseOffset, at } of batchesIn(batches)) {
    if (at - (positions.at(-1) ?? -Infinity) < INDEX_INTERVAL_BYTES) continue;
    offsets.push(baseOffset);
    positions.push(at);
  }
  const checksums = positions.map((at, i) => checksumOf(batches, at, positions[i + 1]));
  return { offsets, positions, checksums };
}
