/**
 * Putting answers on the wire: several in one write, record data copied from the log straight to
 * its place, large answers piece by piece, so that a slow reader holds no more than one piece.
 */
import type { Steps } from "../../lib/async/pacer.ts";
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

/** Told how long a request has taken, once its answer is sent. */
export interface RequestTimes {
  took(ms: number): void;
}

/** The bytes of one encoded answer, to be taken in pieces. */
interface Encoded {
  readonly bytes: Uint8Array;
  readonly slots: readonly RecordsSlot[];
}

/** An answer, encoded once it is its turn to be sent. */
export interface OutgoingResponse {
  readonly message: Message;
  readonly version: number;
  /** 1 where the answer is flexible, 0 else and for ApiVersions (KIP-511). */
  readonly headerVersion: number;
  readonly correlationId: number;
  readonly body: Draft<Message>;
  readonly counts?: RequestTimes;
  /** Sent in place of header and body: logins before SaslHandshake 1 have neither. */
  readonly token?: Uint8Array;
  /** The connection ends after it. */
  readonly isLast?: boolean;
  /** Where it was encoded before (`encodedInSteps`). */
  readonly encoded?: Encoded;
}

/** Before each answer stands how long it is. */
const LENGTH_BYTES = 4;

/** Less than this is not worth another round: the next answer waits for the next piece. */
const PIECE_REST_BYTES = 256;

/**
 * Record data of so many bytes and more goes from its file to the connection without a copy; for less
 * the further call costs more. At most so much at one time, since the system may have to read it.
 */
const FILE_BYTES_MIN = 64 * 1024;
const FILE_BYTES_MAX = 1024 * 1024;

/** What encoding begins with, in bytes. */
const WRITER_BYTES = 64 * 1024;

/** All connections encode with it; what does not go out at once is copied. */
const writer = new Writer(WRITER_BYTES);

/** A writer that grew beyond this starts over with so much, in bytes. */
const WRITER_BYTES_MAX = 1024 * 1024;

function encodeMessage({ message, version, headerVersion, correlationId, body }: OutgoingResponse) {
  encode(ResponseHeader, headerVersion, { correlationId }, writer);
  encode(message as Message<Fields>, version, body, writer);
}

/** Puts the length before an answer that stands behind the room for it. */
function finished(writer: Writer): Encoded {
  writer.setInt32(0, writer.pos + writer.slotBytes - LENGTH_BYTES);
  return { bytes: writer.finish(), slots: writer.slots };
}

function encodeResponse(response: OutgoingResponse): Encoded {
  if (response.encoded !== undefined) return response.encoded;
  writer.reset(WRITER_BYTES_MAX);
  writer.int32(0);
  if (response.token !== undefined) writer.raw(response.token);
  else encodeMessage(response);
  return finished(writer);
}

/** An answer with so many structs in its arrays takes a few milliseconds to encode. */
const LONG_ANSWER_ITEMS = 1000;

/** How many more structs there may be after those in the arrays of this one, down to 0. */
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

/** Whether other clients would notice that it is encoded at once. */
export function isLongAnswer(body: Draft<Message>): boolean {
  return itemsLeft(body, LONG_ANSWER_ITEMS) === 0;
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
  return { ...response, encoded: finished(writer) };
}

/** How many bytes a message takes on the wire without its header, its length included. */
export function messageBytes(message: Message, version: number, body: Draft<Message>): number {
  writer.reset(WRITER_BYTES_MAX);
  writer.int32(0);
  encode(message as Message<Fields>, version, body, writer);
  return writer.pos + writer.slotBytes;
}

/** What may send record data from its file without a copy. */
export interface FileSender {
  /** Not there where the system cannot, or what is sent is encrypted. */
  sendFile?(...part: Parameters<SendFile>): ReturnType<SendFile>;
}

/**
 * Answers leave in pieces of these sizes, in bytes: a larger one is taken for what does not fit a
 * small one, while there is memory enough. The small one has room for a batch as producers make them
 * (`batch.size` is 16 KiB) and what is around it.
 */
export const SMALL_PIECE_BYTES = 32 * 1024;
export const LARGE_PIECE_BYTES = 1024 * 1024;

/** The most partitions whose records one call of `fill` copies: each may have to open and read a cold file. */
const SLOTS_PER_FILL_MAX = 32;

/** The answers of one connection on their way into pieces. */
export class ResponseStream {
  private current: Encoded | null = null;
  /** How many bytes of the current answer are taken: of its own, and of the slot it is at. */
  private taken = 0;
  private slot = 0;
  private slotTaken = 0;
  private slotsLeft = Infinity;

  constructor(private readonly connection: FileSender = {}) {}

  /** An answer in one piece, without its length: for whoever asks within this process. */
  static whole(response: OutgoingResponse): Uint8Array {
    const encoded = encodeResponse(response);
    const { bytes } = encoded;
    const length = new DataView(bytes.buffer, bytes.byteOffset).getInt32(0);
    const piece = new Uint8Array(LENGTH_BYTES + length);
    const stream = new ResponseStream();
    stream.begin(encoded);
    stream.take(piece, 0);
    return piece.subarray(LENGTH_BYTES);
  }

  /** Whether an answer is only partly taken. */
  get isMidResponse(): boolean {
    return this.current !== null;
  }

  /** Whether record data is next that may be sent from its file. */
  get isAtFile(): boolean {
    const slot = this.current?.slots[this.slot];
    return slot !== undefined && this.taken === slot.at && this.isOnFile(slot);
  }

  private isOnFile({ source }: RecordsSlot): boolean {
    return this.connection.sendFile !== undefined && source.sendTo !== undefined &&
      source.byteLength - this.slotTaken >= FILE_BYTES_MIN;
  }

  /**
   * Sends record data that is next from its file. Returns how many bytes were taken: 0 where there is
   * none, or where `fill` has to go on with it, since the connection is full or the data elsewhere.
   */
  sendFile(): number {
    if (!this.isAtFile) return 0;
    const { source } = this.current!.slots[this.slot];
    const limited: SendFile = (file, position, length) =>
      this.connection.sendFile!(file, position, Math.min(length, FILE_BYTES_MAX));
    const sent = source.sendTo!(limited, this.slotTaken);
    this.slotTaken += sent;
    this.endSlot(source);
    return sent;
  }

  /**
   * Fills a piece from `at` on with the rest of the current answer, then with what `next` gives.
   * Returns where the piece ends: before record data that `sendFile` is to be asked about, if there is
   * anything else before it. Throws where record data is no longer there.
   */
  fill(piece: Uint8Array, next: () => OutgoingResponse | null): number {
    this.slotsLeft = SLOTS_PER_FILL_MAX;
    let at = this.current === null ? 0 : this.take(piece, 0);
    while (this.current === null && piece.length - at >= PIECE_REST_BYTES) {
      const response = next();
      if (response === null) break;
      this.begin(encodeResponse(response));
      at = this.take(piece, at);
    }
    // The writer is everybody's: what waits for the next piece must be this connection's own.
    const { current } = this;
    if (current !== null && current.bytes.buffer === writer.bytes.buffer) {
      this.current = { bytes: current.bytes.slice(), slots: current.slots.slice() };
    }
    return at;
  }

  private begin(encoded: Encoded): void {
    this.current = encoded;
    this.taken = 0;
    this.slot = 0;
    this.slotTaken = 0;
  }

  private take(piece: Uint8Array, from: number): number {
    const { bytes, slots } = this.current!;
    let at = from;
    while (at < piece.length) {
      const slot = slots[this.slot];
      const until = slot === undefined ? bytes.length : slot.at;
      const length = Math.min(until - this.taken, piece.length - at);
      piece.set(bytes.subarray(this.taken, this.taken + length), at);
      this.taken += length;
      at += length;
      if (this.taken < until) break;
      if (slot === undefined) {
        this.current = null;
        break;
      }
      if (at > 0 && (this.slotsLeft <= 0 || this.isOnFile(slot))) break;
      this.slotsLeft--;
      at = this.takeSlot(slot, piece, at);
    }
    return at;
  }

  private takeSlot({ source }: RecordsSlot, piece: Uint8Array, from: number): number {
    const length = Math.min(source.byteLength - this.slotTaken, piece.length - from);
    const copied = source.copyTo(piece.subarray(from, from + length), this.slotTaken);
    if (copied < length) throw new Error("the log was cut while its records were being sent");
    this.slotTaken += length;
    this.endSlot(source);
    return from + length;
  }

  private endSlot(source: RecordsSource): void {
    if (this.slotTaken < source.byteLength) return;
    this.slot++;
    this.slotTaken = 0;
  }
}
