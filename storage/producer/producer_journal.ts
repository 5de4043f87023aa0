/**
 * An undo log of the producer state changes made by uncommitted batches. Without it, a replica
 * would have to replay the log from the last snapshot after every truncation.
 */
import type { ProducerEntry } from "./producer_entry.ts";

/** The maximum number of batches that can be undone. */
const ENTRIES_MAX = 10_000;

/** Obsolete entries are removed in bulk once there are this many, to amortize the cost. */
const OBSOLETE_MAX = 1000;

/** A batch and its producer's previous state, which is undefined for a new producer. */
interface JournalEntry {
  readonly offset: number;
  readonly producerId: number;
  readonly before: ProducerEntry | undefined;
}

export class ProducerJournal {
  /** In offset order. */
  private notes: JournalEntry[] = [];
  /** The number of leading entries that are obsolete. */
  private spent = 0;

  /** @param since The current log end offset. The journal covers all batches from there on. */
  constructor(private since: number) {}

  /** Saves a producer's state before the batch at `offset` changes it. */
  note(offset: number, producerId: number, current: ProducerEntry | undefined): void {
    const before = current && { ...current, batches: [...current.batches] };
    this.notes.push({ offset, producerId, before });
    if (this.notes.length - this.spent > ENTRIES_MAX) this.forget(this.spent + 1);
  }

  /** Discards the entries below `offset`, which can no longer be truncated. */
  commit(offset: number): void {
    const { notes: entries } = this;
    let { spent: obsolete } = this;
    while (obsolete < entries.length && entries[obsolete].offset < offset) obsolete++;
    if (obsolete > this.spent) this.forget(obsolete);
  }

  private forget(count: number): void {
    this.since = this.notes[count - 1].offset + 1;
    this.spent = count;
    if (count < OBSOLETE_MAX && count < this.notes.length) return;
    this.notes.splice(0, count);
    this.spent = 0;
  }

  /**
   * Removes the entries at or after `offset` and returns the previous state of their producers.
   * Returns null if the journal does not reach back that far.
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
