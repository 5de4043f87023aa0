/**
 * Determines whether a range of a file can be read without waiting for the disk (ADR 2).
 *
 * On Linux, mincore(2) reports it exactly. Elsewhere, and if mincore is denied or the file system
 * bypasses the page cache, only recently written or loaded ranges count as cached.
 */
import { linuxLibc } from "../os/libc.ts";

/** mincore needs a mapping. It is never accessed, so it takes only address space. */
const WINDOW_BYTES = 16 * 1024 * 1024;

/** Far below `vm.max_map_count`. Further files are mapped for each call, which is slower. */
const MAPPINGS_MAX = 1024;

const PAGE_BYTES_MIN = 4096;
const PROT_NONE = 0;
const MAP_SHARED = 1;
const MAP_FAILED = -1n;

/** The age and number of the ranges that count as cached without mincore. */
const RECENT_MS_MAX = 30_000;
const RECENT_RANGES_MAX = 128;

/** Adjacent accesses within this time share one range. */
const MERGE_MS_MAX = 1000;

/** If mincore sees none of this many first loads, the file system has a separate cache. */
const UNSEEN_LOADS_MAX = 3;

let mappings = 0;
let pageBytes = 0;
/** The result of mincore: one byte per page, whose lowest bit is set if the page is cached. */
let pageStates: Uint8Array | undefined;

interface RecentRange {
  readonly start: number;
  end: number;
  readonly sinceMs: number;
}

/** The cached ranges of one open file. */
export class CachedRanges {
  /** The address of the mapping, and its position in the file or -1 if there is none. */
  private address = 0n;
  private windowStart = -1;
  /** Whether mincore has ever reported a cached range, and the number of loads until then. */
  private isVerified = false;
  private unseenLoads = 0;
  private readonly recent: RecentRange[] = [];

  /** @param descriptor The OS descriptor, or null if mincore cannot be used. */
  constructor(
    private descriptor: number | null,
    private readonly nowMs: () => number = () => performance.now(),
  ) {}

  has(position: number, length: number): boolean {
    const end = position + length;
    for (let at = position; at < end;) {
      if (this.descriptor === null) return this.isRecent(position, end);
      const windowStart = at - at % WINDOW_BYTES;
      const until = Math.min(end, windowStart + WINDOW_BYTES);
      if (!this.isResident(windowStart, at - windowStart, until - windowStart)) return false;
      at = until;
    }
    return true;
  }

  /** Checks a range of one window. If the system call fails, mincore is not used again. */
  private isResident(windowStart: number, from: number, to: number): boolean {
    const libc = linuxLibc()!;
    pageBytes ||= libc.getpagesize();
    pageStates ??= new Uint8Array(WINDOW_BYTES / PAGE_BYTES_MIN);
    const start = from - from % pageBytes;
    const hasSucceeded = this.map(windowStart) &&
      libc.mincore(this.address + BigInt(start), BigInt(to - start), pageStates) === 0;
    if (!hasSucceeded) this.close();
    else if (mappings > MAPPINGS_MAX) this.unmap();
    const pages = Math.ceil((to - start) / pageBytes);
    for (let i = 0; i < pages; i++) if ((pageStates[i] & 1) === 0) return false;
    this.isVerified ||= hasSucceeded;
    return hasSucceeded;
  }

  private map(windowStart: number): boolean {
    if (this.windowStart === windowStart) return true;
    this.unmap();
    const [length, offset] = [BigInt(WINDOW_BYTES), BigInt(windowStart)];
    const address = linuxLibc()!.mmap(0n, length, PROT_NONE, MAP_SHARED, this.descriptor!, offset);
    this.address = BigInt(address);
    if (this.address === MAP_FAILED) return false;
    this.windowStart = windowStart;
    mappings++;
    return true;
  }

  private unmap(): void {
    if (this.windowStart < 0) return;
    linuxLibc()!.munmap(this.address, BigInt(WINDOW_BYTES));
    this.windowStart = -1;
    mappings--;
  }

  private isRecent(start: number, end: number): boolean {
    const oldestMs = this.nowMs() - RECENT_MS_MAX;
    for (let at = start; at < end;) {
      const range = this.recent.findLast((each) => each.start <= at && at < each.end);
      if (range === undefined || range.sinceMs < oldestMs) return false;
      at = range.end;
    }
    return true;
  }

  /** Records a completed read. ZFS, for example, caches it where mincore does not see it. */
  recordLoad(position: number, length: number): void {
    if (this.descriptor !== null && !this.isVerified && length > 0) {
      if (!this.has(position, 1) && ++this.unseenLoads >= UNSEEN_LOADS_MAX) this.close();
    }
    this.recordAccess(position, length);
  }

  /** Records a range that was written or read. */
  recordAccess(position: number, length: number): void {
    if (this.descriptor !== null) return;
    const { recent } = this;
    const nowMs = this.nowMs();
    const last = recent.at(-1);
    if (last?.end === position && nowMs - last.sinceMs < MERGE_MS_MAX) last.end += length;
    else recent.push({ start: position, end: position + length, sinceMs: nowMs });
    if (recent.length > RECENT_RANGES_MAX) recent.shift();
  }

  /** Releases the mapping and stops using the descriptor. */
  close(): void {
    this.unmap();
    this.descriptor = null;
  }
}
