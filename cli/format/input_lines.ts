/**
 * Splits a stream into lines as kafka-console-producer does: a line ends with LF, CR or CRLF, and a
 * leading byte-order mark is removed. Lines stay bytes, so binary data is preserved.
 */
import { concatenate } from "../../lib/bytes.ts";
import { chunkDecoder } from "../../lib/text/text_chunk_decoders.ts";
import { byteOrderMark, isPartialMark } from "../../lib/text/text_encoding.ts";
import { InputError } from "../command.ts";

/** The maximum length of a line, and therefore of a record. */
export const LINE_BYTES_MAX = 64 * 1024 * 1024;

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;

export interface InputLine {
  /** 1-based. */
  readonly number: number;
  /** The line without its terminator, or null if it is too long. */
  readonly bytes: Uint8Array | null;
}

/** Accumulates the chunks of an incomplete line. */
class PartialLine {
  private chunks: Uint8Array[] = [];
  private length = 0;

  constructor(private readonly bytesMax: number) {}

  get isEmpty(): boolean {
    return this.length === 0;
  }

  add(chunk: Uint8Array): void {
    this.length += chunk.length;
    if (this.length > this.bytesMax) this.chunks = [];
    else if (chunk.length > 0) this.chunks.push(chunk);
  }

  /** Returns the line, or null if it is too long, and starts the next one. */
  take(): Uint8Array | null {
    const bytes = this.length > this.bytesMax ? null : concatenate(this.chunks);
    this.chunks = [];
    this.length = 0;
    return bytes;
  }
}

/** Returns the index of `byte` at or after `from`, or the length if it is not found. */
function find(bytes: Uint8Array, byte: number, from: number): number {
  const at = bytes.indexOf(byte, from);
  return at < 0 ? bytes.length : at;
}

export async function* inputLines(
  stream: AsyncIterable<Uint8Array>,
  bytesMax = LINE_BYTES_MAX,
): AsyncGenerator<InputLine> {
  const line = new PartialLine(bytesMax);
  let number = 0;
  /** An LF after a CR is part of the same terminator, even if it arrives in the next chunk. */
  let endsWithReturn = false;
  for await (const bytes of stripByteOrderMark(stream)) {
    let start = 0;
    let feed = find(bytes, LINE_FEED, 0);
    let carriage = find(bytes, CARRIAGE_RETURN, 0);
    while (start < bytes.length) {
      if (endsWithReturn && feed === start) {
        feed = find(bytes, LINE_FEED, ++start);
        endsWithReturn = false;
        continue;
      }
      const end = Math.min(feed, carriage);
      line.add(bytes.subarray(start, end));
      start = end + 1;
      endsWithReturn = end === carriage && end < bytes.length;
      if (end === bytes.length) break;
      yield { number: ++number, bytes: line.take() };
      if (end === feed) feed = find(bytes, LINE_FEED, start);
      else carriage = find(bytes, CARRIAGE_RETURN, start);
    }
  }
  if (!line.isEmpty) yield { number: ++number, bytes: line.take() };
}

/** Removes a byte-order mark, and converts the encoding that it names to UTF-8. Other input is left as it is. */
async function* stripByteOrderMark(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const encoder = new TextEncoder();
  let head: Uint8Array | null = new Uint8Array(0);
  let convert = (bytes: Uint8Array, _isLast: boolean) => bytes;
  const start = (bytes: Uint8Array) => {
    const { encoding, length } = byteOrderMark(bytes);
    if (encoding === "utf-8") return bytes.subarray(length);
    const decoder = chunkDecoder(encoding);
    convert = (chunk, isLast) => {
      const { text, invalid } = decoder.decode(chunk, isLast);
      if (invalid === null) return encoder.encode(text);
      throw new InputError(`the input is not valid ${encoding.toUpperCase()}; save it as UTF-8`);
    };
    return bytes.subarray(length);
  };
  for await (const chunk of stream) {
    let bytes = chunk;
    if (head !== null) {
      head = concatenate([head, chunk]);
      // A line typed at a terminal must not wait for more input.
      if (isPartialMark(head)) continue;
      bytes = start(head);
      head = null;
    }
    yield convert(bytes, false);
  }
  const rest = head === null ? new Uint8Array(0) : start(head);
  yield convert(rest, true);
}
