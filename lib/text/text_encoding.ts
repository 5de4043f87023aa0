/**
 * Decodes text files. UTF-8, UTF-16 and UTF-32 are detected, with or without a byte-order mark. Legacy encodings
 * cannot be told apart with certainty, so they are never guessed: the error shows the likely readings, and the user
 * names the encoding.
 */
import { concatenate } from "../bytes.ts";
import { type ChunkDecoder, chunkDecoder } from "./text_chunk_decoders.ts";

interface EncodingCandidate {
  readonly encoding: string;
  readonly text: string;
}

/** In these, non-ASCII letters mostly appear one at a time. */
const LATIN = ["windows-1252", "macintosh", "windows-1250"];

/** In these, whole words consist of non-ASCII bytes. */
const NON_LATIN = ["gbk", "shift_jis", "windows-1251", "euc-kr", "big5"];

/** Invalid bytes, control characters other than a tab, and private use characters. */
const IMPLAUSIBLE = /[\ufffd\p{Co}]|(?!\t)\p{Cc}/u;

export type { EncodingCandidate };

export interface ByteOrderMark {
  readonly encoding: string;
  readonly length: number;
}

/** UTF-32LE comes first because its mark starts with that of UTF-16LE. */
const MARKS: readonly (readonly [encoding: string, bytes: readonly number[]])[] = [
  ["utf-32le", [0xff, 0xfe, 0, 0]],
  ["utf-32be", [0, 0, 0xfe, 0xff]],
  ["utf-16le", [0xff, 0xfe]],
  ["utf-16be", [0xfe, 0xff]],
  ["utf-8", [0xef, 0xbb, 0xbf]],
  ["gb18030", [0x84, 0x31, 0x95, 0x33]],
];

/** Enough bytes to detect an encoding. */
const HEAD_BYTES = 4;

/** An error quotes this much of the line before and after the invalid byte. */
const CONTEXT_CHARACTERS = 16;
const CONTEXT_BYTES = 24;

/** The number of readings that an error message shows. */
const SHOWN_CANDIDATES_MAX = 3;

/** Names that Windows, Java and Python use and the WHATWG Encoding Standard lacks. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ["cp932", "shift_jis"],
  ["cp936", "gbk"],
  ["cp949", "euc-kr"],
  ["cp950", "big5"],
  ["latin-1", "windows-1252"],
  ["macroman", "macintosh"],
  ["mac-roman", "macintosh"],
  ["utf-8-sig", "utf-8"],
  ["utf16", "utf-16le"],
  ["utf16le", "utf-16le"],
  ["utf16be", "utf-16be"],
  ["utf-32", "utf-32le"],
  ["utf-32le", "utf-32le"],
  ["utf-32be", "utf-32be"],
]);

export class TextEncodingError extends Error {
  override name = "TextEncodingError";

  /** `line` is null if the error is not about one line. `candidates` starts with the most likely reading. */
  constructor(
    message: string,
    readonly line: number | null = null,
    readonly candidates: readonly EncodingCandidate[] = [],
  ) {
    super(message);
  }
}

/** Returns the standard name of an encoding. Throws `TextEncodingError` if it is not supported. */
export function resolveEncoding(label: string): string {
  try {
    return ALIASES.get(label.trim().toLowerCase()) ?? new TextDecoder(label).encoding;
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new TextEncodingError(
      `unknown encoding ${JSON.stringify(label)}; use a name such as utf-8, windows-1252 or gbk`,
    );
  }
}

/** Returns UTF-8 with length 0 if there is no mark. */
export function byteOrderMark(head: Uint8Array): ByteOrderMark {
  const found = MARKS.find(([, mark]) => mark.every((byte, i) => head[i] === byte));
  return { encoding: found?.[0] ?? "utf-8", length: found?.[1].length ?? 0 };
}

/** Whether more bytes could still complete a byte-order mark. */
export function isPartialMark(head: Uint8Array): boolean {
  return MARKS.some(([, mark]) =>
    head.length < mark.length && head.every((byte, i) => mark[i] === byte)
  );
}

/** A short line typed at a terminal must not wait for more input. */
function isDetectable(head: Uint8Array): boolean {
  if (head.length >= HEAD_BYTES) return true;
  return head.length >= 2 && !head.includes(0) && !isPartialMark(head);
}

/** A mark overrides the named encoding. Without either, the zero bytes of the first character decide. */
function detect(head: Uint8Array, named: string | undefined): ByteOrderMark {
  const mark = byteOrderMark(head);
  if (mark.length > 0) return mark;
  if (named !== undefined) return { encoding: named, length: 0 };
  const [a, b, c, d] = head;
  if (a === 0 && b === 0) return { encoding: "utf-32be", length: 0 };
  if (b === 0 && c === 0 && d === 0) return { encoding: "utf-32le", length: 0 };
  if (a === 0) return { encoding: "utf-16be", length: 0 };
  return b === 0 ? { encoding: "utf-16le", length: 0 } : mark;
}

/** Tracks the current line of text that arrives in chunks. Lines end with LF, CR or CRLF. */
class LinePosition {
  line = 1;
  /** The last characters read, including line breaks. */
  private tail = "";

  advance(text: string): void {
    for (let i = text.indexOf("\r"); i >= 0; i = text.indexOf("\r", i + 1)) this.line++;
    for (let i = text.indexOf("\n"); i >= 0; i = text.indexOf("\n", i + 1)) {
      if ((i > 0 ? text[i - 1] : this.tail.at(-1)) !== "\r") this.line++;
    }
    this.tail = (this.tail + text.slice(-CONTEXT_CHARACTERS)).slice(-CONTEXT_CHARACTERS);
  }

  /** The last characters of the current line. */
  get context(): string {
    return /[^\r\n]*$/.exec(this.tail)![0].replace(/^[\udc00-\udfff]/, "");
  }
}

/** Decodes one file in chunks. The result does not depend on where the chunks end. */
export class StreamDecoder {
  private readonly named: string | undefined;
  private detected: ByteOrderMark | null = null;
  private decoder: ChunkDecoder | null = null;
  private head: Uint8Array = new Uint8Array(0);
  private readonly position = new LinePosition();
  /** The input from the first invalid byte on, as far as the error quotes it. */
  private invalid: Uint8Array | null = null;

  /** Throws `TextEncodingError` for an unknown encoding. */
  constructor(encoding?: string) {
    this.named = encoding === undefined ? undefined : resolveEncoding(encoding);
  }

  /** Final once the first text has been returned. */
  get encoding(): string {
    return this.detected?.encoding ?? this.named ?? "utf-8";
  }

  get hasByteOrderMark(): boolean {
    return (this.detected?.length ?? 0) > 0;
  }

  /** Yields the text up to the first invalid byte, without the byte-order mark, then throws `TextEncodingError`. */
  async *decode(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
    for await (const chunk of chunks) {
      const text = this.push(chunk, false);
      if (text !== "") yield text;
      if (this.invalid !== null && isContextComplete(this.invalid)) throw this.error(this.invalid);
    }
    const text = this.push(new Uint8Array(0), true);
    if (text !== "") yield text;
    if (this.invalid !== null) throw this.error(this.invalid);
  }

  /** Decodes a whole file. Throws `TextEncodingError`. */
  decodeAll(bytes: Uint8Array): string {
    const text = this.push(bytes, true);
    if (this.invalid !== null) throw this.error(this.invalid);
    return text;
  }

  private push(chunk: Uint8Array, isLast: boolean): string {
    if (this.invalid !== null) {
      this.invalid = concatenate([this.invalid, chunk.slice(0, CONTEXT_BYTES)]);
      return "";
    }
    let bytes = chunk;
    if (this.decoder === null) {
      bytes = this.head.length === 0 ? chunk : concatenate([this.head, chunk]);
      if (!isLast && !isDetectable(bytes)) {
        this.head = bytes.slice();
        return "";
      }
      this.detected = detect(bytes, this.named);
      this.decoder = chunkDecoder(this.detected.encoding);
      bytes = bytes.subarray(this.detected.length);
    }
    const { text, invalid } = this.decoder.decode(bytes, isLast);
    this.position.advance(text);
    this.invalid = invalid?.slice(0, CONTEXT_BYTES) ?? null;
    return text;
  }

  private error(invalid: Uint8Array): TextEncodingError {
    const { line, context } = this.position;
    const problem = `line ${line} is not valid ${this.encoding.toUpperCase()}`;
    if (this.encoding !== "utf-8" || this.hasByteOrderMark) {
      return new TextEncodingError(`${problem}; save the file as UTF-8`, line);
    }
    const end = invalid.findIndex(isLineBreak);
    const candidates = encodingCandidates(concatenate([
      new TextEncoder().encode(context),
      invalid.subarray(0, Math.min(CONTEXT_BYTES, end < 0 ? invalid.length : end)),
    ]));
    const readings = candidates.slice(0, SHOWN_CANDIDATES_MAX)
      .map(({ encoding, text }) => `${JSON.stringify(text)} in ${encoding}`).join(", ");
    const hint = readings === "" ? "" : ` (it reads ${readings})`;
    return new TextEncodingError(`${problem}${hint}; save the file as UTF-8`, line, candidates);
  }
}

function isLineBreak(byte: number): boolean {
  return byte === 0x0a || byte === 0x0d;
}

function isContextComplete(invalid: Uint8Array): boolean {
  return invalid.length >= CONTEXT_BYTES || invalid.some(isLineBreak);
}

/** Returns the text of a whole file, without its byte-order mark. Throws `TextEncodingError`. */
export function decodeText(bytes: Uint8Array, encoding?: string): string {
  return new StreamDecoder(encoding).decodeAll(bytes);
}

/**
 * Like `decodeText`, but reads invalid text as UTF-8 with replacement characters. Use it for credentials, which
 * an error must not quote, and for files that may be binary.
 */
export function decodeTextLeniently(bytes: Uint8Array): string {
  const { encoding, length } = detect(bytes, undefined);
  const decoded = encoding === "utf-8"
    ? null
    : chunkDecoder(encoding).decode(bytes.subarray(length), true);
  return decoded?.invalid === null ? decoded.text : new TextDecoder().decode(bytes);
}

/** Returns the `charset` parameter of a Content-Type header. */
export function charsetOf(contentType: string | null | undefined): string | undefined {
  return /;\s*charset\s*=\s*"?([^";\s]+)/i.exec(contentType ?? "")?.[1];
}

/**
 * Shows how bytes that are not UTF-8 read in common legacy encodings, so that the user can recognize the
 * right one. Returns the distinct plausible readings of part of a line, the most likely one first.
 */
function encodingCandidates(bytes: Uint8Array): EncodingCandidate[] {
  const isHigh = (i: number) => bytes[i] >= 0x80;
  const high = bytes.filter((_, i) => isHigh(i)).length;
  const isolated = bytes.filter((_, i) => isHigh(i) && !isHigh(i - 1) && !isHigh(i + 1)).length;
  const encodings = isolated * 2 >= high ? [...LATIN, ...NON_LATIN] : [...NON_LATIN, ...LATIN];
  const candidates: EncodingCandidate[] = [];
  for (const encoding of encodings) {
    // A streaming decoder omits an incomplete character at the end of the excerpt.
    const text = new TextDecoder(encoding).decode(bytes, { stream: true });
    if (IMPLAUSIBLE.test(text) || candidates.some((other) => other.text === text)) continue;
    candidates.push({ encoding, text });
  }
  return candidates;
}
