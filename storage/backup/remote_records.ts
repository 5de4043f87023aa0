/**
 * Downloads the records of a tiered partition that have left the broker's disk, so that a snapshot
 * does not depend on the object store. Each object becomes a segment, which keeps the granularity of
 * retention. Its indexes, including that of the aborted transactions, are rebuilt by the restore.
 */
import { sumOf } from "../../lib/collections/sum.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { isStoreError, StoreError } from "../../lib/object_store/object_store.ts";
import { continuationOffset, type Entry, extentsOf, type Manifest } from "../remote/manifest.ts";
import { batchesIn } from "../remote/object_builder.ts";
import { PartitionObjects } from "../remote/partition_objects.ts";
import type { MetadataStore, RemoteIo } from "../remote/remote_io.ts";
import { LOG_SUFFIX, offsetFileName } from "../segment/file_names.ts";
import { inspectSegmentFile } from "./inspect_segment_file.ts";
import type { OffsetRange, SnapshotFile } from "./manifest.ts";

/** This many objects are downloaded at a time, and each has one chunk in memory. */
const DOWNLOADS_MAX = 8;

/** How often the leader may replace or delete objects during the download of one partition. */
const MANIFEST_CHANGES_MAX = 100;

export interface RemoteSource extends MetadataStore, Pick<RemoteIo, "readChunk"> {}

export interface RemoteRecordsOptions {
  readonly files: FileSystem;
  readonly io: RemoteSource;
  /** The result of `partitionPrefix`. */
  readonly prefix: string;
  /** From the log start offset to the first local segment. */
  readonly range: OffsetRange;
  /** The partition's directory in the snapshot. */
  readonly directory: string;
  /** Called with the size of each downloaded segment. */
  readonly onBytes: (bytes: number) => void;
}

export interface DownloadedRecords {
  /** It is above the range's start if retention has deleted records since. */
  readonly startOffset: number;
  readonly files: readonly SnapshotFile[];
  readonly records: number;
}

interface DownloadedSegment {
  readonly startOffset: number;
  readonly file: SnapshotFile;
  readonly records: number;
}

/** Its methods throw `StoreError`, also if the store lacks a part of the range. */
export class RemoteRecords {
  private readonly objects: PartitionObjects;
  private readonly segments: DownloadedSegment[] = [];
  private startOffset: number;
  /** The offset up to which the download is complete. */
  private nextOffset: number;

  constructor(private readonly options: RemoteRecordsOptions) {
    this.objects = new PartitionObjects(options.io, options.prefix);
    this.startOffset = this.nextOffset = options.range.startOffset;
  }

  /** Returns an upper bound of the download's size. */
  async measure(): Promise<number> {
    const extents = extentsOf(await this.readManifest());
    return sumOf(extents.filter((each) => this.isNeeded(each)), ({ logBytes }) => logBytes);
  }

  async download(): Promise<DownloadedRecords> {
    let manifest = await this.readManifest();
    let lastFailure = "";
    for (let changes = 0;; changes++) {
      try {
        await this.downloadListed(manifest);
        break;
      } catch (error) {
        // An object that is missing twice is lost. Otherwise, the leader has replaced or deleted it.
        const mayHaveChanged = isStoreError(error, "missing") && error.message !== lastFailure;
        if (!mayHaveChanged || changes === MANIFEST_CHANGES_MAX) throw error;
        lastFailure = error.message;
      }
      manifest = await this.readManifest();
    }
    const { segments, options: { range } } = this;
    return {
      startOffset: segments.length === 0 ? range.endOffset : this.startOffset,
      files: segments.map(({ file }) => file),
      records: sumOf(segments, ({ records }) => records),
    };
  }

  private isNeeded({ baseOffset, nextOffset }: Pick<Entry, "baseOffset" | "nextOffset">): boolean {
    return nextOffset > this.nextOffset && baseOffset < this.options.range.endOffset;
  }

  private async readManifest(): Promise<Manifest> {
    const { files, directory, range: { endOffset } } = this.options;
    const { manifest } = await this.objects.readManifest();
    if (continuationOffset(manifest) < endOffset) {
      const from = Math.max(this.nextOffset, continuationOffset(manifest));
      throw new StoreError("missing", `it does not have offsets ${from} to ${endOffset - 1}`);
    }
    // The segments so far have expired too, and a gap would follow them.
    if (manifest.startOffset > this.nextOffset) {
      for (const { file } of this.segments.splice(0)) files.remove(joinPath(directory, file.name));
      this.startOffset = this.nextOffset = Math.min(manifest.startOffset, endOffset);
    }
    return manifest;
  }

  private async downloadListed(manifest: Manifest): Promise<void> {
    const pages = manifest.pages.filter((page) => this.isNeeded(page));
    const pending: Entry[] = [];
    for await (const entry of this.objects.entries({ ...manifest, pages })) {
      if (this.isNeeded(entry)) pending.push(entry);
      if (pending.length === DOWNLOADS_MAX) await this.downloadAll(pending.splice(0));
    }
    await this.downloadAll(pending);
    const { endOffset } = this.options.range;
    if (this.nextOffset >= endOffset) return;
    throw new StoreError(
      "missing",
      `it does not have offsets ${this.nextOffset} to ${endOffset - 1}`,
    );
  }

  /** Keeps the segments before the first failure, and removes the others. */
  private async downloadAll(entries: readonly Entry[]): Promise<void> {
    const { files, directory, onBytes, range: { endOffset } } = this.options;
    const results = await Promise.allSettled(entries.map((entry) => this.downloadObject(entry)));
    const errors: unknown[] = [];
    for (const [i, result] of results.entries()) {
      const { baseOffset, nextOffset } = entries[i];
      if (result.status === "rejected") errors.push(result.reason);
      else if (errors.length === 0 && baseOffset > this.nextOffset) {
        const gap = `${this.nextOffset} to ${baseOffset - 1}`;
        errors.push(new StoreError("missing", `it does not have offsets ${gap}`));
      }
      const segment = result.status === "fulfilled" ? result.value : null;
      if (errors.length > 0) {
        if (segment !== null) files.remove(joinPath(directory, segment.file.name));
        continue;
      }
      this.nextOffset = Math.min(nextOffset, endOffset);
      if (segment === null) continue;
      // An object without batches takes the place of lost ones.
      if (this.segments.length === 0) {
        this.startOffset = Math.max(this.startOffset, segment.startOffset);
      }
      this.segments.push(segment);
      onBytes(segment.file.length);
    }
    if (errors.length > 0) throw errors[0];
  }

  /** Returns null if the object has no batch in the range. After a failure, it leaves no file. */
  private async downloadObject(entry: Entry): Promise<DownloadedSegment | null> {
    const { files, directory, prefix, range } = this.options;
    const wanted = {
      startOffset: Math.max(this.nextOffset, entry.baseOffset),
      endOffset: Math.min(range.endOffset, entry.nextOffset),
    };
    const temporary = joinPath(directory, `${entry.name}.tmp`);
    using _temporary = { [Symbol.dispose]: () => files.remove(temporary) };
    const firstOffset = await this.writeBatches(entry, wanted, temporary);
    if (firstOffset === null) return null;
    // The log start offset can be inside a batch.
    const baseOffset = Math.min(wanted.startOffset, firstOffset);
    const { endOffset } = wanted;
    const inspected = inspectSegmentFile(files, temporary, { baseOffset, endOffset });
    const { length, crc32c, records, problems } = inspected;
    if (problems.length > 0) {
      throw new StoreError("corrupt", `${prefix}${entry.name} is corrupt: ${problems.join("; ")}`);
    }
    // Retention uses the modification time if records have no timestamps.
    files.setModified(temporary, entry.uploadedMs);
    const name = offsetFileName(baseOffset, LOG_SUFFIX);
    files.rename(temporary, joinPath(directory, name));
    return { startOffset: baseOffset, records, file: { name, length, crc32c } };
  }

  /** Writes and fsyncs the batches that overlap the range. Returns the base offset of the first. */
  private async writeBatches(
    { name, chunks }: Entry,
    { startOffset, endOffset }: OffsetRange,
    path: string,
  ): Promise<number | null> {
    const { files, io, prefix } = this.options;
    const file = files.openWrite(path);
    try {
      let firstOffset: number | null = null;
      let position = 0;
      for (const chunk of chunks.filter(({ nextOffset }) => nextOffset > startOffset)) {
        const { batches } = await io.readChunk(prefix + name, chunk);
        let from: number | null = null;
        let to = 0;
        for (const { baseOffset, nextOffset, at, end } of batchesIn(batches)) {
          if (nextOffset <= startOffset || baseOffset >= endOffset) continue;
          firstOffset ??= baseOffset;
          from ??= at;
          to = end;
        }
        const included = batches.subarray(from ?? 0, to);
        file.writeAt(included, position);
        position += included.length;
        if (chunk.nextOffset >= endOffset) break;
      }
      await file.syncData();
      return firstOffset;
    } finally {
      file.close();
    }
  }
}
