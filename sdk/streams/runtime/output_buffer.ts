/**
 * The records of the next commit. They are encoded into one reused buffer, because a codec may reuse its bytes, and
 * because objects that live until the commit would be promoted to the old generation.
 */
import type { ProducerRecord } from "../../../client/producer/record_router.ts";
import { Reader } from "../../../protocol/codec/reader.ts";
import { Writer } from "../../../protocol/codec/writer.ts";
import {
  EncodedRecord,
  writeBlob,
  writeHeaders,
} from "../../../protocol/records/encoded_record.ts";
import type { OutputRecord } from "../model/task.ts";
import { writeStamp } from "../time/stamp.ts";

/** The approximate memory that sending a record takes in addition to its bytes. */
const OBJECT_BYTES = 256;

/** A buffer that one large commit has grown beyond this is released. */
const RETAINED_BYTES_MAX = 16 * 1024 * 1024;

const BY_KEY = -1;

class BufferedRecord extends EncodedRecord {
  constructor(
    readonly topic: string,
    readonly partition: number | null,
    reader: Reader,
    fieldBytes: number,
  ) {
    super(reader, reader.pos, fieldBytes);
  }
}

export class OutputBuffer {
  private readonly writer = new Writer();
  /** The topic of each record. */
  private topics: string[] = [];

  /** The estimated memory that committing the records takes. */
  get bytes(): number {
    return this.writer.pos + this.topics.length * OBJECT_BYTES;
  }

  add(record: OutputRecord, partition = BY_KEY): void {
    const lengthAt = this.begin(record, partition);
    writeHeaders(this.writer, record.headers);
    this.end(lengthAt);
  }

  /** Adds a record of an ordered repartition topic. `task` is the partition of its writer. */
  addStamped(record: OutputRecord, task: number, orderTime: number): void {
    const { writer } = this;
    const lengthAt = this.begin(record, BY_KEY);
    writer.varint(record.headers.length + 1);
    for (const [name, value] of record.headers) {
      writeBlob(writer, name);
      writeBlob(writer, value);
    }
    writeStamp(writer, task, orderTime);
    this.end(lengthAt);
  }

  /** Writes all but the headers, and returns the position of the length. */
  private begin({ topic, timestamp, key, value }: OutputRecord, partition: number): number {
    const { writer } = this;
    this.topics.push(topic);
    writer.varint(partition);
    const lengthAt = writer.pos;
    writer.int32(0);
    writer.float64(timestamp);
    writeBlob(writer, key);
    writeBlob(writer, value);
    return lengthAt;
  }

  private end(lengthAt: number): void {
    const start = lengthAt + Int32Array.BYTES_PER_ELEMENT + Float64Array.BYTES_PER_ELEMENT;
    this.writer.setInt32(lengthAt, this.writer.pos - start);
  }

  /** The records refer to the buffer, and are valid until `clear`. */
  records(): ProducerRecord[] {
    const reader = new Reader(this.writer.finish());
    return this.topics.map((topic) => {
      const partition = reader.varint();
      const fieldBytes = reader.int32();
      reader.pos += Float64Array.BYTES_PER_ELEMENT;
      const record = new BufferedRecord(
        topic,
        partition === BY_KEY ? null : partition,
        reader,
        fieldBytes,
      );
      reader.pos += fieldBytes;
      return record;
    });
  }

  clear(): void {
    this.writer.reset(RETAINED_BYTES_MAX);
    this.topics = [];
  }
}
