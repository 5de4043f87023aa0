/**
 * Buffers for incoming requests. Each size tier has its own budget, so small requests never wait
 * for large ones that arrive slowly or stall.
 *
 * Two more budgets keep stalled senders from blocking requests of their own size (ADR 17). Partial
 * buffers hold the start of a request until enough has arrived to reserve all of it. Overflow
 * buffers let a waiter overtake a queue that may consist of stalled senders. They go to the newest
 * waiter in the group with the fewest waiters.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { BufferPool } from "./buffer_pool.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** The maximum buffer size of each tier, and its share of the total memory. */
const TIERS = [
  { bufferBytesMax: 64 * KIB, share: 1 / 8, overflowShare: 1 / 64 },
  { bufferBytesMax: MIB, share: 1 / 8, overflowShare: 1 / 4 },
  { bufferBytesMax: 16 * MIB, share: 1 / 4, overflowShare: 1 / 8 },
  { bufferBytesMax: Infinity, share: 1 / 2, overflowShare: 0 },
];

/**
 * While at most this share of the memory is lent, connections may hold more than they need, for
 * throughput.
 */
const HEADROOM_SHARE = 1 / 16;

/** The share of all memory for partial buffers together, and for the largest one. */
const PARTIAL_SHARE = 1 / 8;
const PARTIAL_BUFFER_SHARE = 1 / 64;

/**
 * A tier with waiters lends one overflow buffer per interval. At this rate, stalled senders are
 * closed (`slow_requests.ts`) before they can use up the overflow budget for requests of up to 1
 * MiB.
 */
const OVERFLOW_INTERVAL_MS = 100;

/** This share of an overflow budget is reserved for groups with only a few waiters. */
const SMALL_GROUP_SHARE = 1 / 16;
const SMALL_GROUP_WAITERS_MAX = 4;

export interface Borrower {
  /** Equal for borrowers that are probably the same application. Read only if the borrower has to wait. */
  readonly group: string;
}

interface Waiter {
  readonly bytes: number;
  readonly group: string;
  readonly resolve: (buffer: Uint8Array) => void;
}

interface Budget {
  readonly bytesMax: number;
  lentBytes: number;
}

interface Tier extends Budget {
  readonly bufferBytesMax: number;
  readonly overflow: Budget;
  /** The overflow buffer of the current interval. If it is returned in time, the next waiter gets one immediately. */
  lastOverflow: Uint8Array | null;
  /** In arrival order. */
  readonly waiting: Waiter[];
}

export class RequestBuffers {
  private readonly pool: BufferPool;
  private readonly tiers: readonly Tier[];
  private readonly partial: Budget;
  /** The budgets of partial and overflow buffers. All other buffers are charged to their tier. */
  private readonly budgets = new Map<Uint8Array, Budget>();
  private isOverflowScheduled = false;

  /**
   * `bytesMax` limits the total size of the lent buffers. A buffer that exceeds its tier's budget
   * is lent only if the tier is empty. Overflow buffers are in addition, and are lent only if there
   * is a clock.
   */
  constructor(private readonly bytesMax: number, private readonly clock?: Clock) {
    this.partial = { bytesMax: bytesMax * PARTIAL_SHARE, lentBytes: 0 };
    this.pool = new BufferPool(bytesMax * HEADROOM_SHARE);
    this.tiers = TIERS.map(({ bufferBytesMax, share, overflowShare }) => ({
      bufferBytesMax,
      bytesMax: bytesMax * share,
      lentBytes: 0,
      overflow: { bytesMax: bytesMax * overflowShare, lentBytes: 0 },
      lastOverflow: null,
      waiting: [],
    }));
  }

  /** The number of bytes currently lent. */
  get size(): number {
    return this.pool.size;
  }

  /** Whether there is enough free memory for a connection to keep its buffer between requests. */
  get hasHeadroom(): boolean {
    return this.pool.hasHeadroom;
  }

  /** Whether other connections need the memory of this buffer. */
  isContended(buffer: Uint8Array): boolean {
    const { partial } = this;
    if (this.budgets.get(buffer) === partial) return !fits(partial, buffer.length);
    return this.tierFor(buffer.length).waiting.length > 0;
  }

  /** A buffer for the start of a request, or null. Never waits, because partial requests would deadlock. */
  borrowPartial(bytes: number): Uint8Array | null {
    const isAvailable = bytes <= this.bytesMax * PARTIAL_BUFFER_SHARE &&
      fits(this.partial, bytes) && this.size + bytes <= this.bytesMax;
    return isAvailable ? this.lendFrom(this.partial, bytes) : null;
  }

  /**
   * Returns a buffer of at least `bytes` with arbitrary contents, waiting for memory if necessary.
   * `oldBuffer` is a buffer that the borrower will release next. Within a tier it is exchanged
   * immediately, because partially received requests would otherwise deadlock.
   */
  borrow(
    bytes: number,
    oldBuffer: Uint8Array | null = null,
    borrower?: Borrower,
  ): Uint8Array | Promise<Uint8Array> {
    const tier = this.tierFor(bytes);
    const isExchange = oldBuffer !== null && !this.budgets.has(oldBuffer) &&
      this.tierFor(oldBuffer.length) === tier;
    if (isExchange || (tier.waiting.length === 0 && hasSpace(tier, bytes))) {
      return this.lend(tier, bytes);
    }
    this.scheduleOverflow();
    const group = borrower?.group ?? "";
    return new Promise((resolve) => tier.waiting.push({ bytes, group, resolve }));
  }

  private scheduleOverflow(): void {
    if (this.isOverflowScheduled) return;
    this.isOverflowScheduled = true;
    this.clock?.schedule(OVERFLOW_INTERVAL_MS, () => {
      this.isOverflowScheduled = false;
      for (const tier of this.tiers) this.lendOverflow(tier);
      if (this.tiers.some(({ waiting }) => waiting.length > 0)) this.scheduleOverflow();
    });
  }

  private lendOverflow(tier: Tier): void {
    const { waiting, overflow } = tier;
    tier.lastOverflow = null;
    if (waiting.length === 0) return;
    const next = Map.groupBy(waiting, ({ group }) => group).values()
      .reduce((a, b) => b.length < a.length ? b : a);
    const waiter = next.at(-1)!;
    const isSmall = next.length <= SMALL_GROUP_WAITERS_MAX;
    const reserved = isSmall ? 0 : overflow.bytesMax * SMALL_GROUP_SHARE;
    if (!fits(overflow, waiter.bytes + reserved)) return;
    waiting.splice(waiting.lastIndexOf(waiter), 1);
    tier.lastOverflow = this.lendFrom(overflow, waiter.bytes);
    waiter.resolve(tier.lastOverflow);
  }

  private lendFrom(budget: Budget, bytes: number): Uint8Array {
    const buffer = this.lend(budget, bytes);
    this.budgets.set(buffer, budget);
    return buffer;
  }

  private tierFor(bytes: number): Tier {
    return this.tiers.find(({ bufferBytesMax }) => bytes <= bufferBytesMax)!;
  }

  private lend(budget: Budget, bytes: number): Uint8Array {
    const buffer = this.pool.lend(bytes);
    budget.lentBytes += buffer.length;
    return buffer;
  }

  /** Returns a borrowed buffer to the pool. The caller must not use it afterward. */
  release(buffer: Uint8Array): void {
    const tier = this.tierFor(buffer.length);
    (this.budgets.get(buffer) ?? tier).lentBytes -= buffer.length;
    this.budgets.delete(buffer);
    this.pool.release(buffer);
    if (buffer === tier.lastOverflow) this.lendOverflow(tier);
    while (tier.waiting.length > 0 && hasSpace(tier, tier.waiting[0].bytes)) {
      const { bytes, resolve } = tier.waiting.shift()!;
      resolve(this.lend(tier, bytes));
    }
  }

  /** Frees the buffers that have not been needed since the last call. */
  trim(): void {
    this.pool.trim();
  }
}

function fits({ lentBytes, bytesMax }: Budget, bytes: number): boolean {
  return lentBytes + bytes <= bytesMax;
}

function hasSpace(tier: Tier, bytes: number): boolean {
  return tier.lentBytes === 0 || fits(tier, bytes);
}
