/**
 * A bounds-checked cursor over received bytes, with the primitives that decoders are built from.
 *
 * Every read checks the remaining input, every length is checked before memory is allocated for it,
 * and the number of objects that one frame can decode to is bounded. Random, truncated or malicious
 * input therefore causes a `DecodeError` and nothing worse. See Kafka's protocol guide for the wire
 * types, and KIP-482 for compact types and tagged fields.
 */
import type { RawTaggedField } from "../schema/schema.ts";
import { textFromUtf8 } from "./text.ts";
import { uuidFromBytes } from "./uuid.ts";

/** The input does not match its declaration. `offset` is the position of the error, in bytes. */
export class DecodeError extends Error {
  override name = "DecodeError";
  constructor(problem: string, readonly offset: number) {
    super(`${problem} (at byte ${offset})`);
  }
}

/**
 * The maximum number of objects in one frame: structs and strings in arrays, and unknown tagged
 * fields.
 */
export const DECODED_OBJECTS_MAX = 1 << 20;

/** V8 hashes longer strings by their length alone, so a set of them takes quadratic time to build. */
const HASHED_LENGTH_MAX = 16_383;

/** Decoding 2^8 bytes of a string counts as one unit of work, like one array element. */
const WORK_BYTES_SHIFT = 8;

/** Additional limits for input from clients. */
export interface InputLimits {
  /** The maximum number of numbers and UUIDs in arrays. */
  readonly numbersMax: number;
  /** The maximum number of strings that are longer than `HASHED_LENGTH_MAX`. */
  readonly longStringsMax: number;
  /** The units of work after which `WorkLimitError` is thrown. */
  readonly workMax: number;
}

/** More than any input can reach, but a small integer, which V8 stores without allocating. */
export const NO_LIMIT = 2 ** 30 - 1;

const NO_LIMITS: InputLimits = {
  numbersMax: NO_LIMIT,
  longStringsMax: NO_LIMIT,
  workMax: NO_LIMIT,
};

/** The input may be valid, but is too large to decode in one step. */
export class WorkLimitError extends Error {
  override name = "WorkLimitError";
}

const TWO_32 = 4294967296;
/** A high word at or above this value, or below its negative, is outside the safe integer range. */
const SAFE_HIGH = 2097152;

/**
 * Names repeat across requests, so short strings are interned. A lookup allocates nothing and is
 * three to five times faster than decoding.
 */
const INTERNED_STRINGS = 1024;
const INTERNED_LENGTH_MAX = 64;
const interned: string[] = new Array<string>(INTERNED_STRINGS).fill("");

export class Reader {
  readonly view: DataView;
  /** The index in `bytes` of the next read. */
  pos: number;
  /** The index in `bytes` at which the input ends (exclusive). */
  end: number;
  private objectsLeft: number;
  private numbers = 0;
  private longStrings = 0;
  private work = 0;

  constructor(
    readonly bytes: Uint8Array,
    start = 0,
    end = bytes.length,
    private readonly objectsMax = DECODED_OBJECTS_MAX,
    private readonly limits = NO_LIMITS,
  ) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.pos = start;
    this.end = end;
    this.objectsLeft = objectsMax;
  }

  /** Resets the reader to another range of the same buffer, for decoding many small messages. */
  within(start: number, end: number): this {
    this.pos = start;
    this.end = end;
    this.objectsLeft = this.objectsMax;
    this.numbers = this.longStrings = this.work = 0;
    return this;
  }

  get remaining(): number {
    return this.end - this.pos;
  }

  fail(problem: string): never {
    throw new DecodeError(problem, this.pos);
  }

  private advance(length: number): number {
    const at = this.pos;
    if (length > this.end - at) {
      this.fail(`Unexpected end of input: need ${length} bytes, but only ${this.end - at} remain`);
    }
    this.pos = at + length;
    return at;
  }

  bool(): boolean {
    return this.bytes[this.advance(1)] !== 0;
  }

  int8(): number {
    return this.view.getInt8(this.advance(1));
  }

  int16(): number {
    return this.view.getInt16(this.advance(2));
  }

  uint16(): number {
    return this.view.getUint16(this.advance(2));
  }

  int32(): number {
    return this.view.getInt32(this.advance(4));
  }

  uint32(): number {
    return this.view.getUint32(this.advance(4));
  }

  /**
   * Reads an int64 as a number. Values outside the safe integer range become Infinity or -Infinity.
   */
  int64(): number {
    const at = this.advance(8);
    const high = this.view.getInt32(at);
    const signedLow = this.view.getInt32(at + 4);
    // V8 allocates the result of floating-point arithmetic, even if it is a small integer.
    if (high === signedLow >> 31) return signedLow;
    const low = signedLow >>> 0;
    if (high >= SAFE_HIGH) return Infinity;
    if (high < -SAFE_HIGH || (high === -SAFE_HIGH && low === 0)) return -Infinity;
    return high * TWO_32 + low;
  }

  wideInt64(): bigint {
    return this.view.getBigInt64(this.advance(8));
  }

  float64(): number {
    return this.view.getFloat64(this.advance(8));
  }

  uuid(): string {
    return uuidFromBytes(this.view, this.advance(16));
  }

  /** Reads an unsigned varint of at most 32 bits (five bytes). */
  uvarint(): number {
    const first = this.bytes[this.advance(1)];
    if (first < 0x80) return first;
    let value = first & 0x7f;
    for (let shift = 7; shift < 28; shift += 7) {
      const byte = this.bytes[this.advance(1)];
      if (byte < 0x80) return value | (byte << shift);
      value |= (byte & 0x7f) << shift;
    }
    const last = this.bytes[this.advance(1)];
    if (last > 0x0f) this.fail("Varint is longer than 32 bits");
    return value + last * 268435456;
  }

  /** Reads a zigzag varint of at most 32 bits, as used in records. */
  varint(): number {
    const raw = this.uvarint();
    return (raw >>> 1) ^ -(raw & 1);
  }

  /**
   * Reads a zigzag varint of at most 64 bits. Values outside the safe integer range become Infinity
   * or -Infinity.
   */
  varlong(): number {
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.bytes[this.advance(1)];
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else high |= bits << (shift - 32);
      if (byte < 0x80) {
        if (shift === 63 && byte > 1) this.fail("Varint is longer than 64 bits");
        const negative = low & 1;
        const magnitudeLow = ((low >>> 1) | (high << 31)) >>> 0;
        const magnitudeHigh = high >>> 1;
        if (magnitudeHigh >= SAFE_HIGH) return negative ? -Infinity : Infinity;
        const magnitude = magnitudeHigh * TWO_32 + magnitudeLow;
        return negative ? -magnitude - 1 : magnitude;
      }
    }
    return this.fail("Varint is longer than 64 bits");
  }

  /** Reads the length prefix of a compact value; -1 means null. */
  private compactLength(): number {
    return this.uvarint() - 1;
  }

  private text(length: number, field: string): string {
    if (length < 0) this.fail(`${field} must not be null`);
    if (length > 0x7fff) this.fail(`${field} has invalid length ${length}`);
    const at = this.advance(length);
    if (length === 0) return "";
    const bytes = this.bytes;
    if (length > INTERNED_LENGTH_MAX) return this.longText(at, length);
    const slot = (length * 131 + bytes[at] * 31 + bytes[at + (length >> 1)] * 7 +
      bytes[at + length - 1] * 17) & (INTERNED_STRINGS - 1);
    const cached = interned[slot];
    if (cached.length === length) {
      let i = 0;
      while (i < length && cached.charCodeAt(i) === bytes[at + i]) i++;
      if (i === length) return cached;
    }
    const text = textFromUtf8(bytes.subarray(at, at + length));
    // Only ASCII strings can be compared with their bytes directly.
    if (text.length === length) interned[slot] = text;
    return text;
  }

  private longText(at: number, length: number): string {
    const { longStringsMax } = this.limits;
    if (length > HASHED_LENGTH_MAX && ++this.longStrings > longStringsMax) {
      this.fail(
        `Message has more than ${longStringsMax} strings of over ${HASHED_LENGTH_MAX} bytes`,
      );
    }
    this.countWork(length >> WORK_BYTES_SHIFT);
    return textFromUtf8(this.bytes.subarray(at, at + length));
  }

  string(field: string): string {
    return this.text(this.int16(), field);
  }

  nullableString(field: string): string | null {
    const length = this.int16();
    return length < 0 ? null : this.text(length, field);
  }

  compactString(field: string): string {
    return this.text(this.compactLength(), field);
  }

  nullableCompactString(field: string): string | null {
    const length = this.compactLength();
    return length < 0 ? null : this.text(length, field);
  }

  private blob(length: number, field: string): Uint8Array {
    if (length < 0) this.fail(`${field} must not be null`);
    const at = this.advance(length);
    return this.bytes.subarray(at, at + length);
  }

  /** Reads bytes as a copy. */
  byteArray(field: string): Uint8Array {
    return this.blob(this.int32(), field).slice();
  }

  nullableByteArray(field: string): Uint8Array | null {
    const length = this.int32();
    return length < 0 ? null : this.blob(length, field).slice();
  }

  compactByteArray(field: string): Uint8Array {
    return this.blob(this.compactLength(), field).slice();
  }

  nullableCompactByteArray(field: string): Uint8Array | null {
    const length = this.compactLength();
    return length < 0 ? null : this.blob(length, field).slice();
  }

  /** Reads record batches as a view into the frame. */
  records(field: string): Uint8Array {
    return this.blob(this.int32(), field);
  }

  nullableRecords(field: string): Uint8Array | null {
    const length = this.int32();
    return length < 0 ? null : this.blob(length, field);
  }

  compactRecords(field: string): Uint8Array {
    return this.blob(this.compactLength(), field);
  }

  nullableCompactRecords(field: string): Uint8Array | null {
    const length = this.compactLength();
    return length < 0 ? null : this.blob(length, field);
  }

  private elements(length: number, areObjects: boolean): number {
    if (length > this.end - this.pos) {
      this.fail(`Array length ${length} exceeds the ${this.end - this.pos} bytes remaining`);
    }
    if (areObjects) this.countObjects(length);
    else if (length > 0) this.countNumbers(length);
    return length;
  }

  private countObjects(count: number): void {
    if (count <= 0) return; // A null array must not raise the limit.
    this.objectsLeft -= count;
    if (this.objectsLeft < 0) {
      this.fail(`Message has more than ${this.objectsMax} elements; send fewer per request`);
    }
    this.countWork(count);
  }

  private countNumbers(count: number): void {
    const { numbersMax } = this.limits;
    if ((this.numbers += count) > numbersMax) {
      this.fail(`Message has more than ${numbersMax} numbers in arrays; send fewer per request`);
    }
    this.countWork(count);
  }

  private countWork(units: number): void {
    if ((this.work += units) > this.limits.workMax) throw new WorkLimitError();
  }

  /**
   * Reads an array's length prefix; a negative length means null. `areObjects` is true if the
   * elements are structs or strings.
   */
  arrayLength(areObjects: boolean): number {
    return this.elements(this.int32(), areObjects);
  }

  compactArrayLength(areObjects: boolean): number {
    return this.elements(this.compactLength(), areObjects);
  }

  /**
   * Reads the marker before a nullable struct, and returns whether the struct follows. As in
   * Kafka's generated code, the marker is an int8 (-1 or 1) in a regular field and an unsigned
   * varint (0 or 1) in a tagged field.
   */
  present(tagged: boolean): boolean {
    return tagged ? this.uvarint() > 0 : this.int8() >= 0;
  }

  unknownTaggedField(
    tag: number,
    size: number,
    previous: RawTaggedField[] | undefined,
  ): RawTaggedField[] {
    this.countObjects(1);
    const at = this.advance(size);
    const fields = previous ?? [];
    fields.push({ tag, data: this.bytes.slice(at, at + size) });
    return fields;
  }

  /** Checks that decoding a tagged field consumed exactly its declared size. */
  endTaggedField(tag: number, start: number, size: number): void {
    if (this.pos - start !== size) {
      this.fail(`Tagged field ${tag} declares ${size} bytes, but ${this.pos - start} were read`);
    }
  }
}
