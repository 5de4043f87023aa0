/** A record whose key, value and headers are already in their wire format. A batch copies them without allocating. */
import { Reader } from "../codec/reader.ts";
import type { Writer } from "../codec/writer.ts";

export type Headers = readonly (readonly [key: Uint8Array, value: Uint8Array | null])[];

const TIMESTAMP_BYTES = 8;

/** A string must be ASCII. */
export function writeBlob(writer: Writer, bytes: Uint8Array | string | null): void {
  if (bytes === null) return writer.varint(-1);
  writer.varint(bytes.length);
  if (typeof bytes === "string") writer.ascii(bytes);
  else writer.raw(bytes);
}

export function writeHeaders(writer: Writer, headers: Headers): void {
  writer.varint(headers.length);
  for (let i = 0; i < headers.length; i++) {
    writeBlob(writer, headers[i][0]);
    writeBlob(writer, headers[i][1]);
  }
}

function readBlob(reader: Reader): Uint8Array | null {
  const length = reader.varint();
  return length < 0 ? null : reader.bytes.subarray(reader.pos, reader.pos += length);
}

export class EncodedRecord {
  /**
   * The range has the key and the value as `writeBlob` writes them, and then the result of `writeHeaders`. The
   * timestamp precedes it as a float64, because V8 would allocate a separate object for such a large number in a field.
   */
  constructor(
    private readonly reader: Reader,
    private readonly start: number,
    readonly fieldBytes: number,
  ) {}

  get timestamp(): number {
    this.reader.pos = this.start - TIMESTAMP_BYTES;
    return this.reader.float64();
  }

  get key(): Uint8Array | null {
    return readBlob(this.skipBlobs(0));
  }

  get value(): Uint8Array | null {
    return readBlob(this.skipBlobs(1));
  }

  get headers(): Headers {
    const reader = this.skipBlobs(2);
    return Array.from({ length: reader.varint() }, () => [readBlob(reader)!, readBlob(reader)]);
  }

  /** Returns null if the key is null. */
  hashKey(hash: (bytes: Uint8Array, start: number, end: number) => number): number | null {
    const reader = this.skipBlobs(0);
    const length = reader.varint();
    return length < 0 ? null : hash(reader.bytes, reader.pos, reader.pos + length);
  }

  writeFields(writer: Writer): void {
    writer.range(this.reader.bytes, this.start, this.start + this.fieldBytes);
  }

  private skipBlobs(count: number): Reader {
    this.reader.pos = this.start;
    for (let i = 0; i < count; i++) readBlob(this.reader);
    return this.reader;
  }
}
