import { copyOf, NO_BYTES } from "../../runtime/bytes.ts";
import type {
  Change,
  StoredValue,
  WindowBytes,
  WindowEntry,
  WindowReader,
} from "../model/stores.ts";
import { type Entries, type KeyRange, rangeAfter } from "./backend.ts";
import {
  BY_KEY,
  BY_TIME,
  HEADER_KEY,
  type Order,
  tagOf,
  timeOf,
  WINDOW_SUFFIX_BYTES,
  windowKey,
} from "./key_layout.ts";
import type { WriteBuffer } from "./write_buffer.ts";

const TIME_END = Number.MAX_SAFE_INTEGER + 1;

export class WindowView implements WindowReader {
  constructor(private readonly entries: Pick<Entries, "get" | "first">) {}

  get(key: Uint8Array, time: number, tag: number): StoredValue | undefined {
    return isValid(time, tag) ? this.entries.get(windowKey(key, time, tag)) : undefined;
  }

  fetch(key: Uint8Array, fromTime: number, toTime: number): Iterable<WindowEntry> {
    return this.#iterate(timeRange(BY_KEY, key, fromTime, toTime));
  }

  scan(fromTime: number, toTime: number): Iterable<WindowEntry> {
    return this.#iterate(timeRange(BY_TIME, NO_BYTES, fromTime, toTime));
  }

  getHeader(): Uint8Array | undefined {
    return this.entries.get(HEADER_KEY)?.value;
  }

  *#iterate(range: KeyRange): Generator<WindowEntry> {
    for (let entry; (entry = this.entries.first(range)) !== undefined;) {
      const { key, value, timestamp } = entry;
      range = rangeAfter(range, key);
      yield {
        key: copyOf(key, 0, key.length - WINDOW_SUFFIX_BYTES),
        time: timeOf(key),
        tag: tagOf(key),
        value,
        timestamp,
      };
    }
  }
}

export class WindowStore extends WindowView implements WindowBytes {
  readonly committed: WindowReader;
  /** No entry has an earlier time. */
  #earliestTime = 0;
  /** The header's changelog record gets this timestamp, because a broker may reject one that is far in the past. */
  #latestTimestamp: number;

  constructor(readonly buffer: WriteBuffer) {
    super(buffer);
    this.committed = new WindowView(buffer.committed);
    this.#latestTimestamp = buffer.get(HEADER_KEY)?.timestamp ?? 0;
  }

  put(
    key: Uint8Array,
    time: number,
    tag: number,
    value: Uint8Array | null,
    timestamp: number,
  ): void {
    if (!isValid(time, tag)) {
      throw new RangeError(
        `The time and tag of a window entry must be non-negative safe integers, got ${time} and ${tag}`,
      );
    }
    this.#write(windowKey(key, time, tag), time, value, timestamp);
  }

  expire(beforeTime: number): void {
    if (!(beforeTime > this.#earliestTime)) return;
    const lastTime = Math.ceil(beforeTime) - 1;
    this.buffer.deleteRange(timeRange(BY_TIME, NO_BYTES, this.#earliestTime, lastTime));
    const entry = this.buffer.first(timeRange(BY_TIME, NO_BYTES, beforeTime, Infinity));
    this.#earliestTime = entry === undefined ? Infinity : timeOf(entry.key);
  }

  setHeader(header: Uint8Array): void {
    this.buffer.put(HEADER_KEY, header, this.#latestTimestamp);
  }

  restore({ key, value, timestamp }: Change): void {
    if (key.length < WINDOW_SUFFIX_BYTES) {
      throw new RangeError(
        `A changelog record of a window store has a key of ${key.length} bytes, but needs at least ` +
          `${WINDOW_SUFFIX_BYTES}. Another store or application wrote it: rename the store or reset the application`,
      );
    }
    this.#write(key, timeOf(key), value, timestamp);
  }

  rollback(): void {
    this.buffer.clear();
    this.#earliestTime = 0;
  }

  #write(key: Uint8Array, time: number, value: Uint8Array | null, timestamp: number): void {
    this.buffer.put(key, value, timestamp);
    if (value !== null && time < this.#earliestTime) this.#earliestTime = time;
    if (timestamp > this.#latestTimestamp) this.#latestTimestamp = timestamp;
  }
}

function isValid(time: number, tag: number): boolean {
  return Number.isSafeInteger(time) && time >= 0 && Number.isSafeInteger(tag) && tag >= 0;
}

function timeRange(order: Order, key: Uint8Array, fromTime: number, toTime: number): KeyRange {
  return {
    order,
    from: windowKey(key, clamp(Math.ceil(fromTime)), 0),
    includesFrom: true,
    to: windowKey(key, clamp(Math.floor(toTime) + 1), 0),
  };
}

function clamp(time: number): number {
  return Math.min(Math.max(time, 0), TIME_END);
}
