/** Builds record batches for the metadata log, for rewriting existing batches, and for clients. */
import { Writer } from "../codec/writer.ts";
import {
  BATCH_HEADER_BYTES,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  NO_SEQUENCE,
  NO_TIMESTAMP,
  writeBatchHeader,
} from "./batch.ts";
import {
  compress,
  Compression,
  type CompressionId,
  type CompressionLevels,
  DEFAULT_LEVELS,
} from "./compression/compression.ts";
import { EncodedRecord, type Headers, writeBlob, writeHeaders } from "./encoded_record.ts";

/** One record to be written. */
export interface RecordInput {
  readonly key?: Uint8Array | null;
  readonly value?: Uint8Array | null;
  /** These replace `key`, `value` and `headers`, and save encoding a string into a separate array. */
  readonly asciiKey?: string;
  readonly asciiValue?: string;
  /** Names and values alternate. */
  readonly asciiHeaders?: readonly string[];
  /** They must not change while a batch is being built. */
  readonly headers?: Headers;
  /** Unix time in milliseconds, or -1 for none. */
  readonly timestamp: number;
}

/** A record with every field set, and its key and value as bytes. */
export type CompleteRecord = Required<Omit<RecordInput, `ascii${string}`>>;

export interface BatchOptions {
  readonly baseOffset?: number;
  readonly leaderEpoch?: number;
  readonly compression?: CompressionId;
  readonly levels?: CompressionLevels;
  /** If set, the batch uses LogAppendTime with this timestamp for all records. */
  readonly logAppendTime?: number;
  readonly transactional?: boolean;
  readonly control?: boolean;
  readonly producerId?: number;
  readonly producerEpoch?: number;
  readonly baseSequence?: number;
}

/** Returns an array of exactly this length, with any contents. */
export type Allocator = (length: number) => Uint8Array;

const NONE: readonly string[] = [];

/** Includes the length prefix, whose zigzag encoding adds one bit. */
const blobSize = (length: number): number => length + Math.ceil((33 - Math.clz32(length)) / 7);

/** Collects records into one batch with consecutive offsets. */
export class BatchBuilder {
  private readonly record = new Writer(1024);
  private count = 0;
  private baseTimestamp = NO_TIMESTAMP;
  private maxTimestamp = NO_TIMESTAMP;
  private lastHeaders: Headers | null = null;
  private lastHeaderBytes: Uint8Array | null = null;

  /** `writer` must be empty. */
  constructor(
    private readonly options: BatchOptions = {},
    private readonly writer = new Writer(4096),
  ) {}

  get recordCount(): number {
    return this.count;
  }

  /** The uncompressed size of the records so far, in bytes. */
  get recordBytes(): number {
    return this.writer.pos;
  }

  append(input: RecordInput): void {
    const { timestamp } = input;
    if (this.count === 0) this.baseTimestamp = timestamp;
    if (timestamp > this.maxTimestamp) this.maxTimestamp = timestamp;
    const r = this.record;
    r.reset();
    r.int8(0);
    r.varlong(timestamp - this.baseTimestamp);
    r.varint(this.count);
    if (input instanceof EncodedRecord) {
      this.writer.varint(r.pos + input.fieldBytes);
      this.writer.range(r.bytes, 0, r.pos);
      input.writeFields(this.writer);
    } else this.finishRecord(input);
    this.count++;
  }

  /** The value and ASCII headers bypass `record`, so that they are copied only once. */
  private finishRecord(input: RecordInput): void {
    const { key = null, asciiKey, value, asciiValue, headers, asciiHeaders = NONE } = input;
    const { record: r, writer } = this;
    const valueBytes = asciiValue?.length ?? value?.length ?? -1;
    writeBlob(r, asciiKey ?? key);
    r.varint(valueBytes);
    const valueStart = r.pos;
    if (headers == null || asciiHeaders !== NONE) r.varint(asciiHeaders.length / 2);
    else this.headers(headers);
    let size = r.pos + Math.max(0, valueBytes);
    for (let i = 0; i < asciiHeaders.length; i++) size += blobSize(asciiHeaders[i].length);
    writer.varint(size);
    writer.range(r.bytes, 0, valueStart);
    if (asciiValue !== undefined) writer.ascii(asciiValue);
    else if (value != null) writer.raw(value);
    writer.range(r.bytes, valueStart, r.pos);
    for (let i = 0; i < asciiHeaders.length; i++) writeBlob(writer, asciiHeaders[i]);
  }

  /** Consecutive records often share one array of headers, which is then encoded only twice. */
  private headers(headers: Headers): void {
    const r = this.record;
    const isRepeated = headers === this.lastHeaders;
    if (isRepeated && this.lastHeaderBytes !== null) return r.raw(this.lastHeaderBytes);
    const start = r.pos;
    writeHeaders(r, headers);
    this.lastHeaders = headers;
    this.lastHeaderBytes = isRepeated ? r.bytes.slice(start, r.pos) : null;
  }

  /** Returns the finished batch, in a buffer from `allocate` (default: a new one). */
  build(allocate?: Allocator): Uint8Array {
    const { count, baseTimestamp, maxTimestamp } = this;
    const data = this.writer.finish();
    return buildEncodedBatch({ data, count, baseTimestamp, maxTimestamp }, this.options, allocate);
  }
}

/** Uncompressed records in their wire format, with offset deltas that start at 0. */
export interface EncodedRecords {
  readonly data: Uint8Array;
  readonly count: number;
  /** Needed only if the offsets have gaps. */
  readonly lastOffsetDelta?: number;
  readonly baseTimestamp: number;
  readonly maxTimestamp: number;
}

/** Compresses the records and adds a header, by default in a new buffer. */
export function buildEncodedBatch(
  { data, count, baseTimestamp, maxTimestamp, lastOffsetDelta = count - 1 }: EncodedRecords,
  options: BatchOptions,
  allocate: Allocator = (length) => new Uint8Array(length),
): Uint8Array {
  const compression = options.compression ?? Compression.NONE;
  const records = compress(compression, data, options.levels ?? DEFAULT_LEVELS);
  const bytes = allocate(BATCH_HEADER_BYTES + records.length);
  bytes.set(records, BATCH_HEADER_BYTES);
  writeBatchHeader(bytes, {
    baseOffset: options.baseOffset ?? 0,
    leaderEpoch: options.leaderEpoch ?? -1,
    compression,
    logAppendTime: options.logAppendTime !== undefined,
    transactional: options.transactional ?? false,
    control: options.control ?? false,
    lastOffsetDelta,
    baseTimestamp,
    maxTimestamp: options.logAppendTime ?? maxTimestamp,
    producerId: options.producerId ?? NO_PRODUCER_ID,
    producerEpoch: options.producerEpoch ?? NO_PRODUCER_EPOCH,
    baseSequence: options.baseSequence ?? NO_SEQUENCE,
    recordCount: count,
  });
  return bytes;
}

/** Builds one batch from the given records. An empty `scratch` saves growing a new buffer. */
export function buildBatch(
  records: readonly RecordInput[],
  options: BatchOptions = {},
  scratch?: Writer,
  allocate?: Allocator,
): Uint8Array {
  const builder = new BatchBuilder(options, scratch);
  for (const record of records) builder.append(record);
  return builder.build(allocate);
}
