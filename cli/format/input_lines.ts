/**
 * Splits a stream into lines. A line ends with LF or CRLF, or with CR if the input has no LF. A leading
 * byte-order mark is removed. Lines stay bytes, so binary data is preserved.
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
    // The extra byte may be the CR of a CRLF.
    if (this.length > this.bytesMax + 1) this.chunks = [];
    else if (chunk.length > 0) this.chunks.push(chunk);
  }

  /** Returns the line, or null if it is too long, and starts the next one. */
  take(): Uint8Array | null {
    const line = concatenate(this.chunks);
    const content = line.at(-1) === CARRIAGE_RETURN ? line.subarray(0, -1) : line;
    const bytes = line.length < this.length || content.length > this.bytesMax ? null : content;
    this.chunks = [];
    this.length = 0;
    return bytes;
  }
}

/** Converts CR to LF if the input has CRs, but no LF within the maximum length of a line. */
async function* withLineFeeds(
  stream: AsyncIterable<Uint8Array>,
  bytesMax: number,
): AsyncGenerator<Uint8Array> {
  const convert = (chunk: Uint8Array) =>
    chunk.map((byte) => byte === CARRIAGE_RETURN ? LINE_FEED : byte);
  const held: Uint8Array[] = [];
  let heldBytes = 0;
  let usesReturns: boolean | undefined;
  for await (const chunk of stream) {
    held.push(chunk);
    if (usesReturns === undefined) {
      heldBytes += chunk.length;
      if (chunk.includes(LINE_FEED)) usesReturns = false;
      else if (heldBytes <= bytesMax + 1) continue;
      // A final CR may be the start of a CRLF.
      else usesReturns = concatenate(held).subarray(0, -1).includes(CARRIAGE_RETURN);
    }
    for (const each of held.splice(0)) yield usesReturns ? convert(each) : each;
  }
  for (const each of held) yield convert(each);
}

export async function* inputLines(
  stream: AsyncIterable<Uint8Array>,
  bytesMax = LINE_BYTES_MAX,
): AsyncGenerator<InputLine> {
  const line = new PartialLine(bytesMax);
  let number = 0;
  for await (const bytes of withLineFeeds(stripByteOrderMark(stream), bytesMax)) {
    let start = 0;
    for (let end = bytes.indexOf(LINE_FEED); end >= 0; end = bytes.indexOf(LINE_FEED, start)) {
      line.add(bytes.subarray(start, end));
      start = end + 1;
      yield { number: ++number, bytes: line.take() };
    }
    line.add(bytes.subarray(start));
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
