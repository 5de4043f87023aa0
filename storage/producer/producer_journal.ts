/**
 * What a log knew of its producers before batches that may have to go again: those that are not committed.
 * Without it, a replica that is cut would have to read the log from the last snapshot on.
 */
import type { ProducerEntry } from "./producer_entry.ts";

/** How many batches it goes back at most. */
const NOTES_MAX = 10_000;

/** So many notes that are of no use any more are kept before room is made, so that this costs little. */
const SPENT_MAX = 1000;

/** One batch, and its producer as it was before; undefined where it was not known. */
interface Note {
  readonly offset: number;
  readonly producerId: number;
  readonly before: ProducerEntry | undefined;
}

export class ProducerJournal {
  /** By offset. */
  private notes: Note[] = [];
  /** How many of the first are of no use any more. */
  private spent = 0;

  /** @param since Where the log ends: from there on every batch is noted. */
  constructor(private since: number) {}

  /** A batch is about to change what is known of its producer. */
  note(offset: number, producerId: number, known: ProducerEntry | undefined): void {
    const before = known && { ...known, batches: [...known.batches] };
    this.notes.push({ offset, producerId, before });
    if (this.notes.length - this.spent > NOTES_MAX) this.forget(this.spent + 1);
  }

  /** Nothing before `offset` is cut any more. */
  commit(offset: number): void {
    const { notes } = this;
    let { spent } = this;
    while (spent < notes.length && notes[spent].offset < offset) spent++;
    if (spent > this.spent) this.forget(spent);
  }

  private forget(count: number): void {
    this.since = this.notes[count - 1].offset + 1;
    this.spent = count;
    if (count < SPENT_MAX && count < this.notes.length) return;
    this.notes.splice(0, count);
    this.spent = 0;
  }

  /**
   * Forgets what lies at `offset` or behind it. Returns how the producers of that were before; null where
   * that is not known any more.
   */
  rewind(offset: number): ReadonlyMap<number, ProducerEntry | undefined> | null {
    if (offset < this.since) return null;
    const producers = new Map<number, ProducerEntry | undefined>();
    while (this.notes.length > this.spent && this.notes.at(-1)!.offset >= offset) {
      const { producerId, before } = this.notes.pop()!;
      producers.set(producerId, before);
    }
    return producers;
  }
}
