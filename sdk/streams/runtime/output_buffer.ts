/**
 * The records that the tasks have emitted since the last commit. They are copied into one reused buffer, because a
 * codec may reuse its bytes, and because objects that live until the commit would be promoted to the old generation.
 */
import type { ProducerRecord } from "../../../client/producer/record_router.ts";
import { Reader } from "../../../protocol/codec/reader.ts";
import { Writer } from "../../../protocol/codec/writer.ts";
import type { RawHeaders } from "../model/plan.ts";
import type { OutputRecord } from "../model/task.ts";

/** The approximate size of the objects that `records` creates for a record or a header. */
const OBJECT_BYTES = 256;

/** A buffer that one large commit has grown beyond this is released. */
const RETAINED_BYTES_MAX = 16 * 1024 * 1024;

const NO_HEADERS: RawHeaders = [];

export class OutputBuffer {
  private readonly writer = new Writer();
  /** The topic of each record. */
  private topics: string[] = [];
  private objects = 0;

  /** The estimated memory that committing the records takes. */
  get bytes(): number {
    return this.writer.pos + this.objects * OBJECT_BYTES;
  }

  add({ topic, timestamp, key, value, headers }: OutputRecord): void {
    const { writer } = this;
    this.topics.push(topic);
    this.objects += 1 + headers.length;
    writer.float64(timestamp);
    writer.nullableCompactByteArray(key, "key");
    writer.nullableCompactByteArray(value, "value");
    writer.uvarint(headers.length);
    for (const header of headers) {
      writer.compactByteArray(header[0], "header key");
      writer.nullableCompactByteArray(header[1], "header value");
    }
  }

  /** The records are views into the buffer, and are valid until `clear`. */
  records(): ProducerRecord[] {
    const reader = new Reader(this.writer.finish());
    return this.topics.map((topic) => ({
      topic,
      partition: null,
      timestamp: reader.float64(),
      key: reader.nullableCompactByteArray("key"),
      value: reader.nullableCompactByteArray("value"),
      headers: readHeaders(reader),
    }));
  }

  clear(): void {
    this.writer.reset(RETAINED_BYTES_MAX);
    this.topics = [];
    this.objects = 0;
  }
}

function readHeaders(reader: Reader): RawHeaders {
  const count = reader.uvarint();
  if (count === 0) return NO_HEADERS;
  const headers: RawHeaders[number][] = [];
  while (headers.length < count) {
    headers.push([
      reader.compactByteArray("header key"),
      reader.nullableCompactByteArray("header value"),
    ]);
  }
  return headers;
}
