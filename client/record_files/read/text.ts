/** Decodes the bytes of a record file, in chunks of bounded size. */
import { concatenate } from "../../../lib/bytes.ts";
import { resolveEncoding, StreamDecoder } from "../../../lib/text/text_encoding.ts";
import { GbkCheck, Utf8Check } from "./encoding_checks.ts";
import { RawUtf8Decoder } from "./raw_utf8.ts";
import { type ReadOptions, RecordFileError } from "../types.ts";

/** Bounds the work of one step, however large the caller's chunks are. */
const CHUNK_BYTES_MAX = 64 * 1024;

/** Enough for the start of a kcat record with the longest topic name. */
const HEAD_BYTES = 400;

const KCAT_START = /^\{"topic":"[\w.-]*","partition":\d+,"offset":\d+,"(?:tstype|broker|key)":/;

/** Files that users mistake for record files, by their first bytes. */
const UNSUPPORTED_SIGNATURES: readonly (readonly [signature: string, reason: string])[] = [
  [
    "PK\x03\x04",
    "This is a ZIP archive, or an Excel workbook or another spreadsheet. Extract it, or save it as CSV.",
  ],
  ["\xd0\xcf\x11\xe0", "This is an Excel workbook. Save it as CSV."],
  ["\x1f\x8b\x08", "The file is compressed with gzip. Decompress it first."],
  ["\x28\xb5\x2f\xfd", "The file is compressed with zstd. Decompress it first."],
  ["BZh91AY&SY", "The file is compressed with bzip2. Decompress it first."],
  ["\xfd7zXZ", "The file is compressed with xz. Decompress it first."],
  ["7z\xbc\xaf", "This is a 7-Zip archive. Extract it first."],
  ["Obj\x01", "This is an Avro container file. Convert it to JSON Lines."],
  ["PAR1\x15", "This is a Parquet file. Convert it to CSV or JSON Lines."],
  ["%PDF-", "This is a PDF document. Save the data as CSV."],
  ["{\\rtf", "This is rich text (RTF). Save it as plain text."],
  ["<?xml ", "This is an XML document. Save the data as CSV or JSON."],
  ["<!DOCTYPE html", "This is an HTML page. Save the data as CSV or JSON."],
];

async function* splitLargeChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += CHUNK_BYTES_MAX) {
      yield chunk.subarray(at, at + CHUNK_BYTES_MAX);
    }
  }
}

async function* prependChunks(
  head: Uint8Array,
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  yield head;
  yield* rest;
}

export class TextInput {
  private decoder: StreamDecoder | RawUtf8Decoder | null = null;
  private readonly utf8Check = new Utf8Check();
  private readonly gbkCheck = new GbkCheck();

  constructor(private readonly options: ReadOptions) {}

  get encoding(): string {
    return this.decoder?.encoding ?? "utf-8";
  }

  /** Another encoding that fits the file better than the one it was read in. Final at the end of the file. */
  get likelyEncoding(): string | null {
    const { decoder, encoding } = this;
    if (!encoding.startsWith("utf-")) return this.utf8Check.isUtf8 ? "utf-8" : null;
    const isAssumed = encoding === "utf-8" && this.options.encoding === undefined &&
      !(decoder instanceof StreamDecoder && decoder.hasByteOrderMark);
    return isAssumed && this.gbkCheck.mayBeGbk ? "gbk" : null;
  }

  /** Throws `TextEncodingError` and `RecordFileError`. */
  async *decode(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
    const input = splitLargeChunks(chunks);
    try {
      let head: Uint8Array = new Uint8Array(0);
      while (head.length < HEAD_BYTES && !head.includes(0x0a) && !head.includes(0x0d)) {
        const next = await input.next();
        if (next.done) break;
        head = concatenate([head, next.value]).slice();
      }
      this.decoder = this.decoderFor(head.subarray(0, HEAD_BYTES));
      const bytes = prependChunks(head, input);
      const watched = this.encoding === "utf-8" ? bytes : this.utf8Check.watch(bytes);
      for await (const text of this.decoder.decode(watched)) {
        this.gbkCheck.add(text);
        yield text;
      }
    } finally {
      await input.return(undefined);
    }
  }

  private decoderFor(head: Uint8Array): StreamDecoder | RawUtf8Decoder {
    const start = String.fromCharCode(...head);
    const other = UNSUPPORTED_SIGNATURES.find(([signature]) => start.startsWith(signature));
    if (other !== undefined) throw new RecordFileError(1, other[1]);
    const { encoding, format, defaultDialect, table } = this.options;
    const mayBeUtf8 = encoding === undefined || resolveEncoding(encoding) === "utf-8";
    // kcat prints binary data unescaped, and `produce --json` rejects only the line that is not UTF-8.
    const isRaw = KCAT_START.test(start) ||
      (defaultDialect === "compact" && /^\{[ "]/.test(start));
    return isRaw && mayBeUtf8 && format !== "csv" && table === undefined
      ? new RawUtf8Decoder()
      : new StreamDecoder(encoding);
  }
}
