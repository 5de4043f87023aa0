/**
 * Tracks the records sent to a partition and their acknowledged offsets, to check the partition's
 * contents.
 */
import { assert, assertEquals, assertGreater } from "../../../lib/testing/assert.ts";
import type { ReadRecord } from "../records.ts";

/** Which acknowledged records a partition must retain. */
export type Retention = "all" | "tail" | "latestPerKey";

/**
 * A record as it was sent. `writer` and `number` identify it, and are stored in its `id` header.
 */
export interface SentRecord {
  readonly writer: number;
  /** A sequence number per writer, starting at 0. */
  readonly number: number;
  readonly key: string | null;
  readonly value: string | null;
}

export const idOf = ({ writer, number }: SentRecord) => `${writer}/${number}`;

export class AcknowledgedRecords {
  private readonly sent = new Map<string, SentRecord>();
  /** The offsets of records that were acknowledged or read. They must never change. */
  private readonly offsets = new Map<string, number>();
  private readonly ids = new Map<number, string>();
  private start = 0;

  constructor(readonly name: string, private readonly retention: Retention) {}

  /** The number of records that are known to have been appended. */
  get count(): number {
    return this.offsets.size;
  }

  /** Registers a record before it is sent. */
  addSent(record: SentRecord): void {
    this.sent.set(idOf(record), record);
  }

  /**
   * Stores a record's offset. Throws if the record has another offset, or the offset another
   * record.
   */
  setOffset(id: string, offset: number): void {
    const what = `${this.name}: record ${id}`;
    assertEquals(offset, this.offsets.get(id) ?? offset, `${what} is duplicated`);
    assertEquals(id, this.ids.get(offset) ?? id, `${what} has the offset of another record`);
    this.offsets.set(id, offset);
    this.ids.set(offset, id);
  }

  /** Checks the partition's complete contents between its start and end offsets. */
  check(read: readonly ReadRecord[], start: number, end: number): void {
    this.checkBounds(read, start, end);
    const lastNumbers = new Map<number, number>();
    let lastOffset = -1;
    for (const record of read) {
      const id = new TextDecoder().decode(Uint8Array.fromBase64(record.headers[0][1]!));
      const sent = this.sent.get(id);
      assert(sent !== undefined, `${this.name}: record ${id} was never sent`);
      assertEquals([record.key, record.value], [sent.key, sent.value], `${this.name}: ${id}`);
      assertGreater(
        record.offset,
        lastOffset,
        `${this.name}: the offset of ${id} does not increase`,
      );
      assertGreater(
        sent.number,
        lastNumbers.get(sent.writer) ?? -1,
        `${this.name}: ${id} is out of order`,
      );
      lastOffset = record.offset;
      lastNumbers.set(sent.writer, sent.number);
      this.setOffset(id, record.offset);
    }
    this.checkMissing(read);
  }

  private checkBounds(read: readonly ReadRecord[], start: number, end: number): void {
    assert(
      start >= this.start,
      `the start offset of ${this.name} went back from ${this.start} to ${start}`,
    );
    this.start = start;
    if (this.retention === "all") assertEquals(start, 0, `start offset of ${this.name}`);
    if (this.retention === "latestPerKey") return;
    assertEquals(read.length, end - start, `${this.name} has gaps`);
  }

  /**
   * A missing record must be below the start offset, or superseded by a later record with its key.
   */
  private checkMissing(read: readonly ReadRecord[]): void {
    const present = new Set(read.map(({ offset }) => offset));
    const last = new Map(read.map(({ key, offset }) => [key, offset]));
    for (const [offset, id] of this.ids) {
      if (offset < this.start || present.has(offset)) continue;
      const latestOffset = last.get(this.sent.get(id)!.key) ?? -1;
      const isSuperseded = this.retention === "latestPerKey" && latestOffset > offset;
      assert(isSuperseded, `${this.name}: record ${id} is missing from offset ${offset}`);
    }
  }
}
