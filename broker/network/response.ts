/**
 * Encodes responses into chunks for writing. Several responses can share a chunk, and records are
 * copied from the log directly into it. A large response is sent chunk by chunk, so a slow client
 * holds only one chunk.
 */
import type { Steps } from "../../lib/async/steps.ts";
import { encode, encodeInSteps } from "../../protocol/codec/codec.ts";
import { type RecordsSlot, Writer } from "../../protocol/codec/writer.ts";
import { ResponseHeader } from "../../protocol/headers.ts";
import type {
  Draft,
  Fields,
  Message,
  RecordsSource,
  SendFile,
} from "../../protocol/schema/schema.ts";
import { CloseConnectionError } from "./close_reasons.ts";

/** Records the total time of a request once its response is sent. */
export interface RequestTimes {
  took(ms: number): void;
}

/** An encoded response: its bytes, and the slots where records are inserted. */
interface Encoded {
  readonly bytes: Uint8Array;
  readonly slots: readonly RecordsSlot[];
}

/** The body of a response that its handler has encoded. */
export abstract class EncodedBody {
  /** Lets it stand in for any message. */
  declare readonly unknownTaggedFields?: undefined;
  abstract readonly writer: Writer;
  abstract countErrorCodes(count: (code: number, times: number) => void): void;
}

/** A response, which is encoded when it is about to be sent. */
export interface OutgoingResponse {
  readonly message: Message;
  readonly version: number;
  /** 1 for flexible versions; 0 for other versions and for ApiVersions (KIP-511). */
  readonly headerVersion: number;
  readonly correlationId: number;
  readonly body: Draft<Message>;
  readonly counts?: RequestTimes;
  /** A raw SASL token, sent instead of the header and body after SaslHandshake v0. */
  readonly token?: Uint8Array;
  /** Whether the connection closes after this response. */
  readonly isLast?: boolean;
  /** Set if the response is already encoded (`encodedInSteps`). */
  readonly encoded?: Encoded;
}

/** Each response is prefixed with its size. */
const LENGTH_BYTES = 4;

/** If a chunk has less free space than this, the next response goes into the next chunk. */
const CHUNK_FREE_BYTES_MIN = 256;

/**
 * Records of at least the minimum size are sent with sendfile; below it, the extra system call
 * costs more than a copy.
 */
const FILE_BYTES_MIN = 64 * 1024;

/** The initial size of an encode buffer. */
const WRITER_BYTES = 64 * 1024;

/** Shared by all connections. Bytes that are not sent immediately must be copied out of it. */
const writer = new Writer(WRITER_BYTES);

/** A writer that has grown beyond this size shrinks to it on reset. */
const WRITER_BYTES_MAX = 1024 * 1024;

function encodeMessage({ message, version, headerVersion, correlationId, body }: OutgoingResponse) {
  encode(ResponseHeader, headerVersion, { correlationId }, writer);
  if (body instanceof EncodedBody) writer.takeFrom(body.writer);
  else encode(message as Message<Fields>, version, body, writer);
}

/** Fills in the size prefix and returns the encoded response. */
function finishFrame(writer: Writer): Encoded {
  writer.setInt32(0, writer.pos + writer.slotBytes - LENGTH_BYTES);
  return { bytes: writer.finish(), slots: writer.slots };
}

function encodeResponse(response: OutgoingResponse): Encoded {
  if (response.encoded !== undefined) return response.encoded;
  writer.reset(WRITER_BYTES_MAX);
  writer.int32(0);
  if (response.token !== undefined) writer.raw(response.token);
  else encodeMessage(response);
  return finishFrame(writer);
}

/** A response with this many structs in its arrays takes a few milliseconds to encode. */
const LARGE_RESPONSE_ITEMS = 1000;

/** Returns `max` minus the number of structs nested in the arrays of `struct`, but at least 0. */
function itemsLeft(struct: object, max: number): number {
  let left = max;
  for (const value of Object.values(struct)) {
    if (!Array.isArray(value) || typeof value[0] !== "object") continue;
    for (const item of value) {
      left = itemsLeft(item, left - 1);
      if (left <= 0) return 0;
    }
  }
  return left;
}

/** Whether encoding the response synchronously would noticeably delay other clients. */
export function isLargeResponse(body: Draft<Message>): boolean {
  return itemsLeft(body, LARGE_RESPONSE_ITEMS) === 0;
}

/** The maximum size of a response without its records. It is below 256 MiB, at which the buffer would double. */
const RESPONSE_BYTES_MAX = 250_000_000;

/** Encodes the response incrementally. Throws `CloseConnectionError` if it exceeds `bytesMax`. */
export function* encodedInSteps(
  response: OutgoingResponse,
  bytesMax = RESPONSE_BYTES_MAX,
): Steps<OutgoingResponse> {
  const { message, version, headerVersion, correlationId, body } = response;
  const writer = new Writer(WRITER_BYTES);
  writer.int32(0);
  encode(ResponseHeader, headerVersion, { correlationId }, writer);
  for (const _ of encodeInSteps(message as Message<Fields>, version, body, writer)) {
    if (writer.pos > bytesMax) {
      throw new CloseConnectionError(
        `${message.name} exceeds ${bytesMax} bytes; request fewer resources at a time`,
      );
    }
    yield;
  }
  return { ...response, encoded: finishFrame(writer) };
}

/** Returns the encoded size of a message, including the size prefix but not the header. */
export function messageBytes(message: Message, version: number, body: Draft<Message>): number {
  if (body instanceof EncodedBody) return LENGTH_BYTES + body.writer.pos + body.writer.slotBytes;
  writer.reset(WRITER_BYTES_MAX);
  writer.int32(0);
  encode(message as Message<Fields>, version, body, writer);
  return writer.pos + writer.slotBytes;
}

/** A transport that may support zero-copy sends. */
export interface FileSender {
  /** Absent if the platform has no sendfile or the connection is encrypted. */
  sendFile?(...part: Parameters<SendFile>): ReturnType<SendFile>;
}

/**
 * The chunk sizes for responses. A large chunk is used if a response does not fit a small one and
 * memory is available. A small chunk fits a default producer batch (`batch.size` is 16 KiB) and the
 * fields around it.
 */
export const SMALL_CHUNK_BYTES = 32 * 1024;
export const LARGE_CHUNK_BYTES = 1024 * 1024;

/**
 * The maximum number of partitions whose records one `fill` call copies, because each may have to
 * open a file.
 */
const SLOTS_PER_FILL_MAX = 32;

const TRUNCATED_MESSAGE = "the log was truncated while its records were being sent";

/** Writes the responses of one connection into chunks. */
export class ResponseStream {
  private current: Encoded | null = null;
  /**
   * The position in the current response: the bytes consumed of its encoding, the current slot, and
   * the bytes consumed of that slot.
   */
  private position = 0;
  private slot = 0;
  private slotPosition = 0;
  private slotsLeft = Infinity;

  constructor(private readonly connection: FileSender = {}) {}

  /**
   * Encodes a response into one buffer without the size prefix, for in-process clients. Returns a
   * promise if records must be read from disk.
   */
  static toBytes(response: OutgoingResponse): Uint8Array | Promise<Uint8Array> {
    const encoded = encodeResponse(response);
    const { bytes } = encoded;
    const length = new DataView(bytes.buffer, bytes.byteOffset).getInt32(0);
    const chunk = new Uint8Array(LENGTH_BYTES + length);
    const stream = new ResponseStream();
    stream.start(encoded);
    const at = stream.copyInto(chunk, 0);
    if (stream.current === null) return chunk.subarray(LENGTH_BYTES);
    stream.detachFromWriter();
    return stream.finishFromDisk(chunk, at);
  }

  private async finishFromDisk(chunk: Uint8Array, from: number): Promise<Uint8Array> {
    for (let at = from; at < chunk.length;) {
      at += await this.fillFromDisk(chunk.subarray(at));
      at = this.copyInto(chunk, at);
    }
    return chunk.subarray(LENGTH_BYTES);
  }

  /** Whether a response is only partially written. */
  get isMidResponse(): boolean {
    return this.current !== null;
  }

  /** Whether the next bytes are records that can be sent with sendfile. */
  get isAtFile(): boolean {
    const slot = this.current?.slots[this.slot];
    return slot !== undefined && this.position === slot.at && this.canSendFile(slot);
  }

  private canSendFile({ source }: RecordsSlot): boolean {
    return this.connection.sendFile !== undefined && source.sendTo !== undefined &&
      source.byteLength - this.slotPosition >= FILE_BYTES_MIN;
  }

  /**
   * Sends the next records with sendfile and returns the number of bytes sent. Returns 0 if no such
   * records are next, or if `fill` must copy them because the socket is full or they are not in
   * the page cache.
   */
  sendFile(): number {
    if (!this.isAtFile) return 0;
    const { source } = this.current!.slots[this.slot];
    const send: SendFile = (file, position, length) =>
      this.connection.sendFile!(file, position, length);
    const sent = source.sendTo!(send, this.slotPosition);
    this.slotPosition += sent;
    this.endSlot(source);
    return sent;
  }

  /**
   * Fills a chunk with the rest of the current response, then with the responses that `next`
   * returns. Returns the number of bytes written. Stops before records that `sendFile` can send,
   * unless the chunk is still empty, and before uncached records: if it returns 0 in the middle of
   * a response, call `fillFromDisk`. Throws if the records have been truncated.
   */
  fill(chunk: Uint8Array, next: () => OutgoingResponse | null): number {
    this.slotsLeft = SLOTS_PER_FILL_MAX;
    let at = this.current === null ? 0 : this.copyInto(chunk, 0);
    while (this.current === null && chunk.length - at >= CHUNK_FREE_BYTES_MIN) {
      const response = next();
      if (response === null) break;
      this.start(encodeResponse(response));
      at = this.copyInto(chunk, at);
    }
    this.detachFromWriter();
    return at;
  }

  /**
   * Reads the uncached records at which `fill` has stopped into a chunk, off the event loop, and
   * returns the number of bytes. Rejects if the records have been truncated.
   */
  async fillFromDisk(chunk: Uint8Array): Promise<number> {
    const { source } = this.current!.slots[this.slot];
    const copied = await source.copyInBackground!(chunk, this.slotPosition);
    if (copied === 0) throw new Error(TRUNCATED_MESSAGE);
    this.slotPosition += copied;
    this.endSlot(source);
    return copied;
  }

  /** The writer is shared, so a response that continues later must be copied. */
  private detachFromWriter(): void {
    const { current } = this;
    if (current !== null && current.bytes.buffer === writer.bytes.buffer) {
      this.current = { bytes: current.bytes.slice(), slots: current.slots.slice() };
    }
  }

  private start(encoded: Encoded): void {
    this.current = encoded;
    this.position = 0;
    this.slot = 0;
    this.slotPosition = 0;
  }

  private copyInto(chunk: Uint8Array, from: number): number {
    const { bytes, slots } = this.current!;
    let at = from;
    while (at < chunk.length) {
      const slot = slots[this.slot];
      const until = slot === undefined ? bytes.length : slot.at;
      const length = Math.min(until - this.position, chunk.length - at);
      const isWhole = length === bytes.length;
      chunk.set(isWhole ? bytes : bytes.subarray(this.position, this.position + length), at);
      this.position += length;
      at += length;
      if (this.position < until) break;
      if (slot === undefined) {
        this.current = null;
        break;
      }
      if (at > 0 && (this.slotsLeft <= 0 || this.canSendFile(slot))) break;
      const wanted = Math.min(slot.source.byteLength - this.slotPosition, chunk.length - at);
      if (slot.source.isCached?.(this.slotPosition, wanted) === false) break;
      this.slotsLeft--;
      at = this.copySlotInto(slot, chunk, at);
    }
    return at;
  }

  private copySlotInto({ source }: RecordsSlot, chunk: Uint8Array, from: number): number {
    const length = Math.min(source.byteLength - this.slotPosition, chunk.length - from);
    const copied = source.copyTo(chunk.subarray(from, from + length), this.slotPosition);
    if (copied < length) throw new Error(TRUNCATED_MESSAGE);
    this.slotPosition += length;
    this.endSlot(source);
    return from + length;
  }

  private endSlot(source: RecordsSource): void {
    if (this.slotPosition < source.byteLength) return;
    this.slot++;
    this.slotPosition = 0;
  }
}
