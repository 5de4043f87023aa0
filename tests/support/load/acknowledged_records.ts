/** What was sent to a partition and where it was acknowledged, held against what is read from it. */
import { assert, assertEquals, assertGreater } from "../../../lib/testing/assert.ts";
import type { ReadRecord } from "../records.ts";

/** What a partition has to keep of what was acknowledged. */
export type Keeping = "everything" | "the end" | "the last of each key";

/** A record as it was sent. `writer` and `number` name it; it carries them in its header `id`. */
export interface SentRecord {
  readonly writer: number;
  /** Counts up from 0, for each writer. */
  readonly number: number;
  readonly key: string | null;
  readonly value: string | null;
}

export const idOf = ({ writer, number }: SentRecord) => `${writer}/${number}`;

export class KeptRecords {
  private readonly sent = new Map<string, SentRecord>();
  /** Of records that were acknowledged, or seen in the log; they may not be anywhere else later. */
  private readonly offsets = new Map<string, number>();
  private readonly ids = new Map<number, string>();
  private start = 0;

  constructor(readonly name: string, private readonly keeping: Keeping) {}

  /** How many records are known to be in the log, or were. */
  get count(): number {
    return this.offsets.size;
  }

  /** Notes a record that is about to be sent. */
  note(record: SentRecord): void {
    this.sent.set(idOf(record), record);
  }

  /** Notes where a record is. Throws where it is known to be elsewhere, or another to be there. */
  place(id: string, offset: number): void {
    const what = `${this.name}: record ${id}`;
    assertEquals(offset, this.offsets.get(id) ?? offset, `${what} is there once`);
    assertEquals(id, this.ids.get(offset) ?? id, `${what} is where no other was`);
    this.offsets.set(id, offset);
    this.ids.set(offset, id);
  }

  /** Checks all that the partition holds, between its start and its end. */
  check(read: readonly ReadRecord[], start: number, end: number): void {
    this.checkBounds(read, start, end);
    const lastNumbers = new Map<number, number>();
    let lastOffset = -1;
    for (const record of read) {
      const id = new TextDecoder().decode(Uint8Array.fromBase64(record.headers[0][1]!));
      const sent = this.sent.get(id);
      assert(sent !== undefined, `${this.name}: record ${id} was never sent`);
      assertEquals([record.key, record.value], [sent.key, sent.value], `${this.name}: ${id}`);
      assertGreater(record.offset, lastOffset, `${this.name}: ${id} follows`);
      assertGreater(
        sent.number,
        lastNumbers.get(sent.writer) ?? -1,
        `${this.name}: ${id} in order`,
      );
      lastOffset = record.offset;
      lastNumbers.set(sent.writer, sent.number);
      this.place(id, record.offset);
    }
    this.checkMissing(read);
  }

  private checkBounds(read: readonly ReadRecord[], start: number, end: number): void {
    assert(start >= this.start, `${this.name} begins at ${start}, and began at ${this.start}`);
    this.start = start;
    if (this.keeping === "everything") assertEquals(start, 0, `${this.name} begins`);
    if (this.keeping === "the last of each key") return;
    assertEquals(read.length, end - start, `${this.name} has no holes`);
  }

  /** What is not there any more must be before the start, or have a later record of its key. */
  private checkMissing(read: readonly ReadRecord[]): void {
    const left = new Set(read.map(({ offset }) => offset));
    const last = new Map(read.map(({ key, offset }) => [key, offset]));
    for (const [offset, id] of this.ids) {
      if (offset < this.start || left.has(offset)) continue;
      const later = last.get(this.sent.get(id)!.key) ?? -1;
      const isSuperseded = this.keeping === "the last of each key" && later > offset;
      assert(isSuperseded, `${this.name}: record ${id} is missing from offset ${offset}`);
    }
  }
}
