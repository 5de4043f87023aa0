import type { WindowBytes, WindowEntry } from "../model/stores.ts";

/** The records of one side of a left or outer join that wait for a match, or for their window to close. */
export class UnmatchedRecords {
  readonly #store: WindowBytes;
  /** Every record's time is within these bounds, which saves searches of the store. */
  #timeMin = 0;
  #timeMax: number;

  /** No stored record is later than `streamTime`. */
  constructor(store: WindowBytes, streamTime: number) {
    this.#store = store;
    this.#timeMax = streamTime;
  }

  add(key: Uint8Array, time: number, tag: number, value: Uint8Array): void {
    this.#store.put(key, time, tag, value, time);
    this.#timeMin = Math.min(this.#timeMin, time);
    this.#timeMax = Math.max(this.#timeMax, time);
  }

  /** Returns whether the record was still waiting. */
  remove({ key, time, tag }: WindowEntry): boolean {
    if (this.#store.get(key, time, tag) === undefined) return false;
    this.#store.put(key, time, tag, null, time);
    return true;
  }

  /** Removes and yields the records with an earlier time, in the order of time, key and arrival. */
  *takeBefore(time: number): Generator<WindowEntry, void> {
    if (time <= this.#timeMin) return;
    for (const entry of this.#store.scan(this.#timeMin, time - 1)) {
      this.#store.put(entry.key, entry.time, entry.tag, null, entry.time);
      yield entry;
    }
    this.#timeMin = time;
  }

  /** Returns the time of the first record at or after `from`, or of the one `skip` records later, or Infinity. */
  firstTime(from = 0, skip = 0): number {
    let remaining = skip;
    for (const entry of this.#store.scan(Math.max(from, this.#timeMin), this.#timeMax)) {
      if (remaining-- === 0) return entry.time;
    }
    return Infinity;
  }

  /** Returns the time of the last record, or -1. Stores scan only forward, so this is a binary search. */
  lastTime(): number {
    let last = -1;
    let from = this.#timeMax;
    while (last < this.#timeMax && this.#timeMin <= this.#timeMax) {
      const time = this.firstTime(from);
      if (time === Infinity) this.#timeMax = from - 1;
      else last = time;
      const low = Math.max(last + 1, this.#timeMin);
      from = low + Math.floor((this.#timeMax - low) / 2);
    }
    return last;
  }
}
