/** The fetched records of one writer of a repartition partition. They stay encoded until they are taken. */
import { RecordCursor } from "../../../protocol/records/record_cursor.ts";
import type { RawHeaders } from "../model/plan.ts";
import type { InputRecord } from "../model/task.ts";
import { Fifo } from "../processing/fifo.ts";
import { stampedTime } from "./stamp.ts";

/** The approximate memory that a run takes in addition to its data. */
const RUN_OVERHEAD_BYTES = 256;

const NO_HEADERS: RawHeaders = [];

/** Consecutive records of one batch. */
export interface Run {
  readonly data: Uint8Array;
  readonly count: number;
  readonly baseOffset: number;
  readonly baseTimestamp: number;
}

export interface MergedRecord extends InputRecord {
  readonly orderTime: number;
  readonly queue: WriterQueue;
}

export class WriterQueue {
  bytes = 0;
  /** The order time of the first record, or `Infinity`. */
  time = Infinity;
  /** The offset after the last record that was taken. */
  takenOffset: number;
  private readonly runs = new Fifo<Run>();
  private readonly cursor = new RecordCursor();

  /**
   * @param writer It is -1 for the records without a stamp.
   * @param fetchOffset All of the writer's earlier records are queued or taken.
   */
  constructor(readonly writer: number, public fetchOffset: number) {
    this.takenOffset = fetchOffset;
  }

  get isEmpty(): boolean {
    return this.bytes === 0;
  }

  /** All of the writer's records before this offset have been taken. */
  get position(): number {
    return this.isEmpty ? this.fetchOffset : this.runs.peek()!.baseOffset + this.cursor.offsetDelta;
  }

  push(run: Run): void {
    this.runs.push(run);
    this.bytes += run.data.length + RUN_OVERHEAD_BYTES;
    if (this.runs.length === 1) this.startRun();
  }

  /** The queue must not be empty. */
  take(): MergedRecord {
    const { cursor } = this;
    const run = this.runs.peek()!;
    const headerCount = cursor.headerCount - (this.writer < 0 ? 0 : 1);
    const record = {
      offset: run.baseOffset + cursor.offsetDelta,
      timestamp: run.baseTimestamp + cursor.timestampDelta,
      key: cursor.key,
      value: cursor.value,
      headers: headerCount === 0 ? NO_HEADERS : cursor.headers().slice(0, headerCount),
      orderTime: this.time,
      queue: this,
    };
    this.takenOffset = record.offset + 1;
    if (cursor.next()) {
      this.time = this.timeIn(run);
    } else {
      this.bytes -= this.runs.shift()!.data.length + RUN_OVERHEAD_BYTES;
      this.startRun();
    }
    return record;
  }

  private startRun(): void {
    const run = this.runs.peek();
    if (run !== undefined) this.cursor.reset(run.data, 0, run.data.length, run.count).next();
    this.time = run === undefined ? Infinity : this.timeIn(run);
  }

  private timeIn({ data, baseTimestamp }: Run): number {
    return this.writer < 0
      ? baseTimestamp + this.cursor.timestampDelta
      : stampedTime(data, this.cursor);
  }
}
