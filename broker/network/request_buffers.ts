/**
 * Buffers for requests while they are received. Requests of different sizes have rooms of their own:
 * however many large ones come slowly, or not at all, small ones do not wait for them.
 *
 * Two more budgets keep stalled senders from blocking requests of their own size (ADR 17). Partial buffers hold the
 * start of a request until enough has arrived to reserve all of it. Overflow buffers let a waiter overtake a
 * queue that may consist of stalled senders: the newest waiter of the group that has the fewest.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { BufferPool } from "./buffer_pool.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** Up to which size buffers are in a room, in bytes, and which part of all memory it has. */
const ROOMS = [
  { bufferBytesMax: 64 * KIB, share: 1 / 8, overflowShare: 1 / 64 },
  { bufferBytesMax: MIB, share: 1 / 8, overflowShare: 1 / 4 },
  { bufferBytesMax: 16 * MIB, share: 1 / 4, overflowShare: 1 / 8 },
  { bufferBytesMax: Infinity, share: 1 / 2, overflowShare: 0 },
];

/** Up to which part of all memory connections may hold more than they need, for speed. */
const COMFORTABLE_SHARE = 1 / 16;

/** The share of all memory for partial buffers together, and for the largest one. */
const PARTIAL_SHARE = 1 / 8;
const PARTIAL_BUFFER_SHARE = 1 / 64;

/**
 * A room with waiters lends one overflow buffer per interval. At this rate, stalled senders are closed
 * (`slow_requests.ts`) before they can use up the overflow budget for requests of up to 1 MiB.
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

interface Room extends Budget {
  readonly bufferBytesMax: number;
  readonly overflow: Budget;
  /** The overflow buffer of the current interval. If it is returned in time, the next waiter gets one immediately. */
  lastOverflow: Uint8Array | null;
  /** In the order in which they came. */
  readonly waiting: Waiter[];
}

export class RequestBuffers {
  private readonly pool: BufferPool;
  private readonly rooms: readonly Room[];
  private readonly partial: Budget;
  /** The budgets of partial and overflow buffers. All other buffers are charged to their room. */
  private readonly budgets = new Map<Uint8Array, Budget>();
  private isOverflowScheduled = false;

  /**
   * `bytesMax` bounds what is lent at one time. A buffer that is larger than its room has the room
   * for itself. Overflow buffers are in addition, and are lent only if there is a clock.
   */
  constructor(private readonly bytesMax: number, private readonly clock?: Clock) {
    this.partial = { bytesMax: bytesMax * PARTIAL_SHARE, lentBytes: 0 };
    this.pool = new BufferPool(bytesMax * COMFORTABLE_SHARE);
    this.rooms = ROOMS.map(({ bufferBytesMax, share, overflowShare }) => ({
      bufferBytesMax,
      bytesMax: bytesMax * share,
      lentBytes: 0,
      overflow: { bytesMax: bytesMax * overflowShare, lentBytes: 0 },
      lastOverflow: null,
      waiting: [],
    }));
  }

  /** The bytes that are lent at present. */
  get size(): number {
    return this.pool.size;
  }

  /** Whether there is memory enough to keep a buffer for what may come soon. */
  get isComfortable(): boolean {
    return this.pool.isComfortable;
  }

  /** Whether somebody waits until such a buffer is given back. */
  isAwaited(buffer: Uint8Array): boolean {
    const { partial } = this;
    if (this.budgets.get(buffer) === partial) return !fits(partial, buffer.length);
    return this.roomFor(buffer.length).waiting.length > 0;
  }

  /** A buffer for the start of a request, or null. Never waits, because partial requests would deadlock. */
  borrowPartial(bytes: number): Uint8Array | null {
    const isAvailable = bytes <= this.bytesMax * PARTIAL_BUFFER_SHARE &&
      fits(this.partial, bytes) && this.size + bytes <= this.bytesMax;
    return isAvailable ? this.lendFrom(this.partial, bytes) : null;
  }

  /**
   * A buffer of at least `bytes` with arbitrary content, once there is room for it. `instead` is one
   * that the borrower has outgrown and gives back next: within a room it is exchanged at once, or all
   * would wait for each other with half of a request each.
   */
  borrow(
    bytes: number,
    instead: Uint8Array | null = null,
    borrower?: Borrower,
  ): Uint8Array | Promise<Uint8Array> {
    const room = this.roomFor(bytes);
    const isExchange = instead !== null && !this.budgets.has(instead) &&
      this.roomFor(instead.length) === room;
    if (isExchange || (room.waiting.length === 0 && hasSpace(room, bytes))) {
      return this.lend(room, bytes);
    }
    this.scheduleOverflow();
    const group = borrower?.group ?? "";
    return new Promise((resolve) => room.waiting.push({ bytes, group, resolve }));
  }

  private scheduleOverflow(): void {
    if (this.isOverflowScheduled) return;
    this.isOverflowScheduled = true;
    this.clock?.schedule(OVERFLOW_INTERVAL_MS, () => {
      this.isOverflowScheduled = false;
      for (const room of this.rooms) this.lendOverflow(room);
      if (this.rooms.some(({ waiting }) => waiting.length > 0)) this.scheduleOverflow();
    });
  }

  private lendOverflow(room: Room): void {
    const { waiting, overflow } = room;
    room.lastOverflow = null;
    if (waiting.length === 0) return;
    const next = Map.groupBy(waiting, ({ group }) => group).values()
      .reduce((a, b) => b.length < a.length ? b : a);
    const waiter = next.at(-1)!;
    const isSmall = next.length <= SMALL_GROUP_WAITERS_MAX;
    const reserved = isSmall ? 0 : overflow.bytesMax * SMALL_GROUP_SHARE;
    if (!fits(overflow, waiter.bytes + reserved)) return;
    waiting.splice(waiting.lastIndexOf(waiter), 1);
    room.lastOverflow = this.lendFrom(overflow, waiter.bytes);
    waiter.resolve(room.lastOverflow);
  }

  private lendFrom(budget: Budget, bytes: number): Uint8Array {
    const buffer = this.lend(budget, bytes);
    this.budgets.set(buffer, budget);
    return buffer;
  }

  private roomFor(bytes: number): Room {
    return this.rooms.find(({ bufferBytesMax }) => bytes <= bufferBytesMax)!;
  }

  private lend(budget: Budget, bytes: number): Uint8Array {
    const buffer = this.pool.lend(bytes);
    budget.lentBytes += buffer.length;
    return buffer;
  }

  /** Takes a borrowed buffer back; nobody may use it any more. */
  giveBack(buffer: Uint8Array): void {
    const room = this.roomFor(buffer.length);
    (this.budgets.get(buffer) ?? room).lentBytes -= buffer.length;
    this.budgets.delete(buffer);
    this.pool.giveBack(buffer);
    if (buffer === room.lastOverflow) this.lendOverflow(room);
    while (room.waiting.length > 0 && hasSpace(room, room.waiting[0].bytes)) {
      const { bytes, resolve } = room.waiting.shift()!;
      resolve(this.lend(room, bytes));
    }
  }

  /** Lets go of the buffers that nobody has needed since this was last called. */
  trim(): void {
    this.pool.trim();
  }
}

function fits({ lentBytes, bytesMax }: Budget, bytes: number): boolean {
  return lentBytes + bytes <= bytesMax;
}

function hasSpace(room: Room, bytes: number): boolean {
  return room.lentBytes === 0 || fits(room, bytes);
}
