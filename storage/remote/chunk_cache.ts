/**
 * The chunks that consumers are reading, as files on the local disk. A download outlives the fetch
 * that started it and is shared by all readers. It starts only once its space is reserved, so the
 * cache never exceeds its size and never needs trimming.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import type { Segment } from "../segment/segment.ts";
import { ByteRate } from "./byte_rate.ts";
import type { CacheFiles } from "./cache_files.ts";
import type { Chunk } from "./manifest.ts";
import type { ChunkIndex, RemoteIo } from "./remote_io.ts";

/**
 * If the cache is full, a chunk may be evicted this long after its last use. That lets its reader
 * finish it, so that many readers take turns instead of evicting each other's chunks.
 */
const HOLD_MS = { unread: 2000, reading: 1000, finished: 50 } as const;

/** A chunk may be evicted this long after its download, even if it is still being read. */
const RESIDENT_MS_MAX = 10_000;

/** A queued download is dropped if no fetch has requested it for this long. */
const WANTED_MS_MAX = 10_000;

/** A failed download is reported for this long before it is repeated. */
const FAILURE_MS = 1000;

/** How often a download that waits for space checks again. */
const SPACE_CHECK_MS = 50;

export interface ChunkRequest {
  readonly key: string;
  readonly chunk: Chunk;
  /** Called once, when the download has succeeded (null) or failed. */
  readonly onSettled: (error: Error | null) => void;
}

export interface CacheLimits {
  readonly downloadsMax: number;
  readonly queuedMax: number;
  readonly bytesPerSecond: number;
}

export class CacheSlot {
  /** Set once the download has succeeded. */
  content: { readonly file: Segment; readonly index: ChunkIndex } | null = null;
  error: Error | null = null;
  use: keyof typeof HOLD_MS = "unread";
  /** The file position of the latest read, or -1. */
  readPosition = -1;
  loadedMs = 0;
  /** Whether it replaces a file that could not be read. */
  isReplacement = false;
  /** Resolves once the download has ended or was dropped. */
  readonly settled = Promise.withResolvers<void>();

  /** @param isReadAhead True until a fetch requests the chunk. */
  constructor(
    readonly id: string,
    readonly request: ChunkRequest,
    public isReadAhead: boolean,
    public usedMs: number,
  ) {}
}

export class ChunkCache {
  /** From least to most recently used. */
  private readonly slots = new Map<string, CacheSlot>();
  private readonly queue = new Set<CacheSlot>();
  private readonly rate: ByteRate;
  private downloads = 0;
  private timer: Timer | null = null;
  private isClosed = false;
  /** The size of the cached chunks and of the running downloads. */
  bytes = 0;
  /** Chunks that a fetch needed: those that were read ahead or already read, and the others. */
  readonly counts = { hits: 0, misses: 0 };

  constructor(
    private readonly io: Pick<RemoteIo, "download">,
    private readonly files: CacheFiles,
    private readonly clock: Clock,
    private readonly limits: () => CacheLimits,
  ) {
    this.rate = new ByteRate(clock);
  }

  /** Returns the chunk's slot, and queues its download if necessary. Null if the queue is full. */
  require(request: ChunkRequest): CacheSlot | null {
    const id = idOf(request);
    const nowMs = this.clock.monotonic();
    let slot = this.slots.get(id);
    if (slot === undefined) {
      if (this.queue.size >= this.limits().queuedMax) this.dropUnwanted(nowMs);
      if (this.queue.size >= this.limits().queuedMax || this.isClosed) return null;
      this.counts.misses++;
      this.queue.add(slot = new CacheSlot(id, request, false, nowMs));
    } else if (slot.content !== null) this.counts.hits++;
    slot.isReadAhead = false;
    slot.usedMs = nowMs;
    this.slots.delete(id);
    this.slots.set(id, slot);
    if (this.queue.has(slot)) this.startQueued();
    return slot;
  }

  /** Starts a download if that delays no other reader. Returns false if it would. */
  readAhead(request: ChunkRequest): boolean {
    const id = idOf(request);
    if (this.slots.has(id)) return true;
    const slot = new CacheSlot(id, request, true, this.clock.monotonic());
    if (this.queue.size > 0 || !this.canStart || !this.makeSpace(slot)) return false;
    this.slots.set(id, slot);
    void this.download(slot);
    return true;
  }

  private get canStart(): boolean {
    return !this.isClosed && this.downloads < this.limits().downloadsMax && this.rate.waitMs === 0;
  }

  private dropUnwanted(nowMs: number): void {
    for (const slot of this.queue) {
      if (nowMs - slot.usedMs < WANTED_MS_MAX) continue;
      this.queue.delete(slot);
      this.slots.delete(slot.id);
      slot.settled.resolve();
    }
  }

  private startQueued(): void {
    this.dropUnwanted(this.clock.monotonic());
    for (const slot of this.queue) {
      if (!this.canStart || !this.makeSpace(slot)) break;
      this.queue.delete(slot);
      void this.download(slot);
    }
    if (this.queue.size === 0 || this.isClosed) return;
    this.timer ??= this.clock.schedule(SPACE_CHECK_MS, () => {
      this.timer = null;
      this.startQueued();
    });
  }

  /** Evicts chunks until this one fits. A chunk larger than the cache fits if that is empty. */
  private makeSpace({ request, isReadAhead }: CacheSlot): boolean {
    const fits = () =>
      this.bytes === 0 || this.bytes + request.chunk.logBytes <= this.files.bytesMax;
    const nowMs = this.clock.monotonic();
    for (const slot of this.slots.values()) {
      if (fits()) break;
      if (slot.content === null) continue;
      const isIdle = nowMs - slot.usedMs >= HOLD_MS[slot.use];
      const yields = slot.isReadAhead || nowMs - slot.loadedMs >= RESIDENT_MS_MAX;
      if (isIdle || (yields && !isReadAhead)) this.evict(slot);
    }
    return fits();
  }

  private async download(slot: CacheSlot): Promise<void> {
    const { key, chunk, onSettled } = slot.request;
    this.downloads++;
    this.bytes += chunk.logBytes;
    this.rate.charge(chunk.storedBytes, this.limits().bytesPerSecond);
    let file: Segment | null = null;
    try {
      file = this.files.newFile();
      const index = await this.io.download(key, chunk, file.logPath);
      if (!this.isClosed) slot.content = { file: file.open(), index };
      slot.loadedMs = slot.usedMs = this.clock.monotonic();
    } catch (error) {
      if (file !== null) this.files.discard(file);
      this.fail(slot, error as Error);
    }
    this.downloads--;
    slot.settled.resolve();
    if (this.isClosed) return;
    this.startQueued();
    onSettled(slot.error);
  }

  /** Records that the chunk could not be downloaded, or that its file cannot be read. */
  fail(slot: CacheSlot, error: Error): void {
    if (slot.error !== null || this.slots.get(slot.id) !== slot) return;
    if (slot.content !== null) this.files.discard(slot.content.file);
    this.bytes -= slot.request.chunk.logBytes;
    slot.content = null;
    slot.error = error;
    if (!this.isClosed) this.clock.schedule(FAILURE_MS, () => this.slots.delete(slot.id));
  }

  /** The slot must have its content. */
  evict(slot: CacheSlot): void {
    this.slots.delete(slot.id);
    this.bytes -= slot.request.chunk.logBytes;
    this.files.discard(slot.content!.file);
    slot.content = null;
  }

  /** Evicts the chunks of a partition that this broker no longer has. */
  evictAll(prefix: string): void {
    for (const slot of this.slots.values()) {
      if (slot.content !== null && slot.id.startsWith(prefix)) this.evict(slot);
    }
  }

  /** The files stay until the next start. */
  close(): void {
    this.isClosed = true;
    this.timer?.cancel();
    for (const slot of this.slots.values()) slot.content?.file.close();
    for (const slot of this.queue) slot.settled.resolve();
    this.queue.clear();
    this.files.close();
  }
}

function idOf({ key, chunk }: ChunkRequest): string {
  return `${key}@${chunk.position}`;
}
