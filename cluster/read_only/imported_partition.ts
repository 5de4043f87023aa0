/**
 * Serves one imported partition from its manifest, which is read only while consumers use it. The
 * source uploads only records below its last stable offset, and each chunk lists its aborted
 * transactions, so all stored records are stable even if a transaction's marker is not stored yet.
 */
import { StoreError } from "../../lib/object_store/object_store.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { partitionPrefix } from "../../storage/remote/layout.ts";
import { epochAt } from "../../storage/log/leader_epoch_cache.ts";
import { continuationOffset } from "../../storage/remote/manifest.ts";
import { PartitionObjects, type StoredManifest } from "../../storage/remote/partition_objects.ts";
import type { ImportedLog, ImportedRange } from "../replicas/imported_log.ts";
import type { Partition } from "../replicas/partition.ts";
import type { EpochEnd, ReadInfo, ReadOptions } from "../replicas/partition_reading.ts";
import { RemotePendingError } from "../replicas/partition_tier.ts";
import { taskIntervalMs, type TieringContext } from "../tiering/context.ts";
import { ManifestView } from "../tiering/manifest_view.ts";
import { RemoteReader } from "../tiering/remote_reader.ts";
import { readSourceLineage } from "./source_store.ts";

/** A fetch waits for a new manifest if the last one was read more than this many polls ago. */
const MANIFEST_AGE_POLLS_MAX = 2;

/** A failed read stops being a problem once no consumer has repeated it for this long. */
const READ_PROBLEM_MS_MAX = 60_000;

const UNKNOWN_OFFSET = -1;

export class ImportedPartition implements ImportedLog {
  private readonly view: ManifestView;
  private readonly reader: RemoteReader;
  private readonly operation: string;
  /** When the manifest was last read, on the monotonic clock. */
  private loadedMs = -Infinity;
  private isFetched = false;
  private isPolling = false;
  private isStopped = false;
  /** The largest offset beyond the end that was requested since the last manifest read started. */
  private uncheckedOffset = 0;
  /** The largest offset beyond the end that was requested before that read. */
  private checkedOffset = 0;

  constructor(private readonly context: TieringContext, private readonly partition: Partition) {
    const { topic, topicId, index, log: { name } } = partition;
    const objects = new CheckedObjects(
      context,
      partitionPrefix(topic, topicId, index),
      (read) => this.load(read),
    );
    const onLoaded = (error: unknown) => this.onLoaded(error);
    this.operation = `reading ${name}`;
    this.view = new ManifestView(context, objects, onLoaded);
    // No record is local, so the local part starts at the end.
    const log = () => ({
      name,
      logStartOffset: this.startOffset,
      localStartOffset: this.endOffset,
    });
    const readPartition = {
      topic,
      get log() {
        return log();
      },
    };
    this.reader = new RemoteReader(context, readPartition, this.view, onLoaded);
  }

  private get startOffset(): number {
    const { manifest } = this.view;
    if (manifest === null) return UNKNOWN_OFFSET;
    const first = manifest.pages[0] ?? manifest.entries[0];
    return Math.max(manifest.startOffset, first?.baseOffset ?? manifest.endOffset);
  }

  get endOffset(): number {
    const { manifest } = this.view;
    return manifest === null ? UNKNOWN_OFFSET : continuationOffset(manifest);
  }

  private async load(read: () => Promise<StoredManifest>): Promise<StoredManifest> {
    const { uncheckedOffset } = this;
    this.uncheckedOffset = 0;
    const stored = await read();
    // The topic has been deleted, which a later checkpoint reports. Its offsets must not go back.
    if (stored.tag === null && (this.view.stored?.tag ?? null) !== null) {
      const { name } = this.partition.log;
      throw new StoreError("missing", `the manifest of ${name} is no longer in the object store`);
    }
    this.loadedMs = this.context.clock.monotonic();
    this.checkedOffset = uncheckedOffset;
    return stored;
  }

  private onLoaded(error: unknown): void {
    if (this.isStopped) return;
    const { stats } = this.context;
    if (error === null) stats.clear(this.operation);
    else stats.fail(this.operation, error);
    this.partition.notify();
  }

  /**
   * Reads the manifest if the partition was fetched since the last poll. The notification that
   * follows makes fetch sessions read an idle partition again, so polling lasts as long as they do.
   */
  poll(): void {
    const { clock, stats } = this.context;
    this.view.dropIdlePages();
    const lastMs = stats.problems.get(this.operation)?.lastMs ?? Infinity;
    if (clock.now() - lastMs >= READ_PROBLEM_MS_MAX) stats.clear(this.operation);
    if (!this.isFetched || this.isPolling) return;
    this.isFetched = false;
    this.isPolling = true;
    void this.view.read().then(() => null, (error) => error).then((error) => {
      this.isPolling = false;
      this.onLoaded(error);
    });
  }

  read(options: ReadOptions): ReadInfo {
    const { offset, bytesMax, minOneBatch, isolation } = options;
    const { clock, config } = this.context;
    this.isFetched = true;
    const isStale =
      clock.monotonic() - this.loadedMs > MANIFEST_AGE_POLLS_MAX * taskIntervalMs(config);
    const isBeyond = offset > this.endOffset;
    if (isBeyond) this.uncheckedOffset = Math.max(this.uncheckedOffset, offset);
    const isKnown = !(isStale || isBeyond) || this.refresh();
    const info = this.emptyRead(options, isKnown);
    // Another broker may have served this offset from a later manifest, and a partition without
    // objects says nothing about the source's offsets.
    const isUndecided = isBeyond &&
      (offset > this.checkedOffset || this.view.manifest?.endOffset === 0);
    if (!isKnown || isUndecided) return { ...info, isRemotePending: true };
    if (offset < this.startOffset || isBeyond) throw this.outOfRange(offset);
    if (offset === this.endOffset) return info;
    if (bytesMax === 0 && !minOneBatch) return info;
    const records = this.reader.read(options, this.endOffset);
    if (records === "pending") return { ...info, isRemotePending: true };
    if (records === "local") return info;
    const { slice, aborted } = records;
    const abortedTransactions = isolation === "committed" ? aborted : null;
    return { ...info, slice, abortedTransactions, tooLarge: slice === null };
  }

  /** Returns whether the manifest has just been read. If not, watchers are notified later. */
  private refresh(): boolean {
    try {
      this.view.requireRecent();
      return true;
    } catch (error) {
      if (error instanceof RemotePendingError) return false;
      if (!(error instanceof StoreError)) throw error;
      if (error.failure !== "missing" && error.failure !== "corrupt") return false;
      throw new KafkaError("KAFKA_STORAGE_ERROR", error.message);
    }
  }

  /** A stale end offset is not reported, because a consumer would conclude that it is caught up. */
  private emptyRead({ isolation }: ReadOptions, isKnown: boolean): ReadInfo {
    const endOffset = isKnown ? this.endOffset : UNKNOWN_OFFSET;
    return {
      highWatermark: endOffset,
      lastStableOffset: endOffset,
      logStartOffset: isKnown ? this.startOffset : UNKNOWN_OFFSET,
      slice: null,
      abortedTransactions: isolation === "committed" ? [] : null,
      tooLarge: false,
      divergingEpoch: null,
      isRemotePending: false,
    };
  }

  private outOfRange(offset: number): KafkaError {
    return new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `Received request for offset ${offset} for partition ${this.partition.log.name}, but the ` +
        `object store only has the range ${this.startOffset} to ${this.endOffset}`,
    );
  }

  range(): ImportedRange {
    const { reader, view } = this;
    reader.lookUp(() => view.requireRecent());
    const manifest = view.require();
    const findByTimestamp: ImportedRange["findByTimestamp"] = (timestamp, search) =>
      reader.lookUp(() => reader.findByTimestamp(timestamp, search));
    return {
      startOffset: this.startOffset,
      endOffset: this.endOffset,
      epochAt: (offset) => epochAt(manifest.epochs, offset),
      findByTimestamp,
      findMaxTimestamp(search) {
        const timestamp = reader.maxTimestamp();
        return timestamp < 0 ? null : findByTimestamp(timestamp, search);
      },
    };
  }

  /**
   * A leader change never truncates stored records, so every position is valid. An end offset from
   * the manifest could be stale, and would make validation depend on the store.
   */
  epochEnd(epoch: number): EpochEnd {
    return { epoch, endOffset: Number.MAX_SAFE_INTEGER };
  }

  stop(): void {
    this.isStopped = true;
    this.context.stats.clear(this.operation);
    this.context.cache.evictAll(this.view.objects.prefix);
  }
}

type Load = (read: () => Promise<StoredManifest>) => Promise<StoredManifest>;

/** Passes every manifest read through `load`, including those that the reader starts. */
class CheckedObjects extends PartitionObjects {
  constructor(
    private readonly context: TieringContext,
    prefix: string,
    private readonly load: Load,
  ) {
    super(context.io, prefix);
  }

  override readManifest(): Promise<StoredManifest> {
    const { loads, io, image } = this.context;
    return loads.run(() =>
      this.load(async () => {
        const stored = await super.readManifest();
        // A wrong or unmounted store has no manifests either, but its partitions are not empty.
        if (stored.tag === null) await readSourceLineage(io, image());
        return stored;
      })
    );
  }
}
