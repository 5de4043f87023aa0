/**
 * Stores committed offsets by group, topic and partition as rows in typed arrays. A shard may hold
 * a million offsets. As objects in maps they would take several times the memory, and garbage
 * collection alone would double the load time.
 */
import type { CommittedOffset } from "./committed_offset.ts";
import { RowIndex } from "./row_index.ts";
import type { OffsetOrigin } from "../../../protocol/data/offset_origin.ts";

/** A committed offset with its key. */
export interface OffsetEntry {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: CommittedOffset;
}

/** `changedMs` is the time of the first commit of this offset, which consumers may repeat. */
export type VisitOffset = (
  topic: string,
  partition: number,
  offset: number,
  commitMs: number,
  changedMs: number,
) => void;

const CAPACITY_MIN = 16;

/** The number of rows to scan before yielding. */
const CHUNK_ROWS = 256;

/** The columns of a row in `numbers`. */
const OFFSET = 0;
const COMMIT_TIME = 1;
const EXPIRE_TIME = 2;
const RECORD_OFFSET = 3;
const CHANGE_TIME = 4;
const NUMBERS = 5;

/**
 * The columns of a row in `integers`. A group's rows form a circular linked list in insertion
 * order.
 */
const LEADER_EPOCH = 0;
const TOPIC_ID = 1;
const NEXT = 2;
const PREVIOUS = 3;
const INTEGERS = 4;

const NO_ROW = -1;

export class OffsetTable {
  /** The total length of all metadata strings. */
  metadataLength = 0;
  private readonly groups = new NameInterner();
  private readonly topics = new NameInterner();
  private readonly topicIds = new NameInterner();
  private readonly index = new RowIndex();
  private numbers = new Float64Array(0);
  private integers = new Int32Array(0);
  private readonly metadata: string[] = [];
  private readonly origins = new Map<number, OffsetOrigin>();
  /** The first row of each group, indexed by group number. */
  private readonly first: number[] = [];
  private capacity = 0;
  /** The first row that has never been used. */
  private end = 0;
  private readonly free: number[] = [];

  get size(): number {
    return this.end - this.free.length;
  }

  /** The number of interned group names, topic names and topic IDs. */
  get nameCount(): number {
    return this.groups.size + this.topics.size + this.topicIds.size;
  }

  hasGroup(group: string): boolean {
    return this.groups.find(group) >= 0;
  }

  get(group: string, topic: string, partition: number): CommittedOffset | undefined {
    const row = this.find(group, topic, partition);
    return row === NO_ROW ? undefined : this.offsetAt(row);
  }

  has(group: string, topic: string, partition: number): boolean {
    return this.find(group, topic, partition) !== NO_ROW;
  }

  private find(group: string, topic: string, partition: number): number {
    const groupNumber = this.groups.find(group);
    const topicNumber = groupNumber < 0 ? -1 : this.topics.find(topic);
    return topicNumber < 0 ? NO_ROW : this.index.find(groupNumber, topicNumber, partition);
  }

  set(group: string, topic: string, partition: number, offset: CommittedOffset): void {
    const groupNumber = this.groups.numberOf(group);
    const topicNumber = this.topics.numberOf(topic);
    const topicId = this.topicIds.numberOf(offset.topicId);
    this.topicIds.retain(topicId);
    let row = this.index.find(groupNumber, topicNumber, partition);
    const isChanged = row === NO_ROW || this.numbers[row * NUMBERS + OFFSET] !== offset.offset;
    if (row === NO_ROW) row = this.add(groupNumber, topicNumber, partition);
    else this.topicIds.release(this.integers[row * INTEGERS + TOPIC_ID]);
    const number = row * NUMBERS;
    this.numbers[number + OFFSET] = offset.offset;
    this.numbers[number + COMMIT_TIME] = offset.commitTimeMs;
    if (isChanged) this.numbers[number + CHANGE_TIME] = offset.commitTimeMs;
    this.numbers[number + EXPIRE_TIME] = offset.expireTimeMs;
    this.numbers[number + RECORD_OFFSET] = offset.recordOffset;
    const integer = row * INTEGERS;
    this.integers[integer + LEADER_EPOCH] = offset.leaderEpoch;
    this.integers[integer + TOPIC_ID] = topicId;
    this.metadataLength += offset.metadata.length - (this.metadata[row]?.length ?? 0);
    this.metadata[row] = offset.metadata;
    if (offset.origin) this.origins.set(row, offset.origin);
    else this.origins.delete(row);
  }

  private add(group: number, topic: number, partition: number): number {
    this.groups.retain(group);
    this.topics.retain(topic);
    const row = this.free.pop() ?? this.newRow();
    this.index.add(row, group, topic, partition);
    this.link(row, group);
    return row;
  }

  private newRow(): number {
    if (this.end === this.capacity) this.grow(Math.max(CAPACITY_MIN, this.capacity * 2));
    return this.end++;
  }

  private grow(capacity: number): void {
    const numbers = new Float64Array(capacity * NUMBERS);
    numbers.set(this.numbers);
    this.numbers = numbers;
    const integers = new Int32Array(capacity * INTEGERS);
    integers.set(this.integers);
    this.integers = integers;
    this.index.grow(capacity);
    this.capacity = capacity;
  }

  /** Appends a row to its group's list. */
  private link(row: number, group: number): void {
    const first = this.first[group] ?? NO_ROW;
    if (first === NO_ROW) {
      this.first[group] = row;
      this.join(row, row);
    } else {
      this.join(this.integers[first * INTEGERS + PREVIOUS], row);
      this.join(row, first);
    }
  }

  private join(row: number, next: number): void {
    this.integers[row * INTEGERS + NEXT] = next;
    this.integers[next * INTEGERS + PREVIOUS] = row;
  }

  private unlink(row: number, group: number): void {
    const next = this.integers[row * INTEGERS + NEXT];
    if (next === row) {
      this.first[group] = NO_ROW;
      return;
    }
    this.join(this.integers[row * INTEGERS + PREVIOUS], next);
    if (this.first[group] === row) this.first[group] = next;
  }

  delete(group: string, topic: string, partition: number): void {
    const row = this.find(group, topic, partition);
    if (row === NO_ROW) return;
    const groupNumber = this.index.groupOf(row);
    this.unlink(row, groupNumber);
    this.groups.release(groupNumber);
    this.topics.release(this.index.topicOf(row));
    this.topicIds.release(this.integers[row * INTEGERS + TOPIC_ID]);
    this.metadataLength -= this.metadata[row].length;
    this.metadata[row] = "";
    this.origins.delete(row);
    this.index.remove(row);
    this.free.push(row);
  }

  /** Yields a group's offsets in the order in which their partitions were first committed. */
  *groupOffsets(group: string): Generator<OffsetEntry, void> {
    const number = this.groups.find(group);
    if (number < 0) return;
    const first = this.first[number];
    let row = first;
    do {
      yield this.entryAt(row);
      row = this.integers[row * INTEGERS + NEXT];
    } while (row !== first);
  }

  /** Like `groupOffsets`, but calls `visit` for each offset without allocating. */
  visitGroup(group: string, visit: VisitOffset): void {
    const number = this.groups.find(group);
    if (number < 0) return;
    const first = this.first[number];
    let row = first;
    do {
      const topic = this.topics.nameOf(this.index.topicOf(row));
      const at = row * NUMBERS;
      visit(
        topic,
        this.index.partitionOf(row),
        this.numbers[at + OFFSET],
        this.numbers[at + COMMIT_TIME],
        this.numbers[at + CHANGE_TIME],
      );
      row = this.integers[row * INTEGERS + NEXT];
    } while (row !== first);
  }

  /**
   * Yields the offsets of these topics in all groups, in chunks that may be empty. Changes made
   * between chunks are visible only in rows that have not been scanned yet.
   */
  *scanTopics(names: ReadonlySet<string>): Generator<OffsetEntry[], void> {
    const numbers = new Set(Array.from(names, (name) => this.topics.find(name)));
    numbers.delete(-1);
    if (numbers.size === 0) return;
    for (let from = 0; from < this.end; from += CHUNK_ROWS) {
      const chunk: OffsetEntry[] = [];
      for (let row = from; row < Math.min(this.end, from + CHUNK_ROWS); row++) {
        if (!numbers.has(this.index.topicOf(row)) || !this.index.isUsed(row)) continue;
        const entry = this.entryAt(row);
        if (names.has(entry.topic)) chunk.push(entry); // The number may have been reused.
      }
      yield chunk;
    }
  }

  private entryAt(row: number): OffsetEntry {
    return {
      group: this.groups.nameOf(this.index.groupOf(row)),
      topic: this.topics.nameOf(this.index.topicOf(row)),
      partition: this.index.partitionOf(row),
      offset: this.offsetAt(row),
    };
  }

  private offsetAt(row: number): CommittedOffset {
    const number = row * NUMBERS;
    const integer = row * INTEGERS;
    const origin = this.origins.get(row);
    const committed = {
      offset: this.numbers[number + OFFSET],
      leaderEpoch: this.integers[integer + LEADER_EPOCH],
      metadata: this.metadata[row],
      commitTimeMs: this.numbers[number + COMMIT_TIME],
      expireTimeMs: this.numbers[number + EXPIRE_TIME],
      topicId: this.topicIds.nameOf(this.integers[integer + TOPIC_ID]),
      recordOffset: this.numbers[number + RECORD_OFFSET],
    };
    return origin ? { ...committed, origin } : committed;
  }
}

/** Interns names that many rows share as small integers, with reference counting. */
export class NameInterner {
  private readonly numbers = new Map<string, number>();
  private readonly names: string[] = [];
  private readonly refCounts: number[] = [];
  private readonly free: number[] = [];

  /** The number of interned names. */
  get size(): number {
    return this.numbers.size;
  }

  /** Returns a name's number, or -1 if it is not interned. */
  find(name: string): number {
    return this.numbers.get(name) ?? -1;
  }

  nameOf(number: number): string {
    return this.names[number];
  }

  /**
   * Returns a name's number, allocating one if needed. A caller that stores it must call `retain`.
   */
  numberOf(name: string): number {
    const existing = this.numbers.get(name);
    if (existing !== undefined) return existing;
    const number = this.free.pop() ?? this.names.length;
    this.numbers.set(name, number);
    this.names[number] = name;
    this.refCounts[number] = 0;
    return number;
  }

  retain(number: number): void {
    this.refCounts[number]++;
  }

  release(number: number): void {
    if (--this.refCounts[number] > 0) return;
    this.numbers.delete(this.names[number]);
    this.names[number] = "";
    this.free.push(number);
  }
}
