/** Decodes the bytes of a record file, in chunks of bounded size. */
import { concatenate } from "../../lib/bytes.ts";
import { encodingNamed, StreamDecoder } from "../../lib/text_encoding.ts";
import { RawUtf8Decoder } from "./read_raw_utf8.ts";
import { type ReadOptions, RecordFileError } from "./types.ts";

/** Bounds the work of one step, however large the caller's chunks are. */
const CHUNK_BYTES_MAX = 64 * 1024;

/** Enough for the start of a kcat record with the longest topic name. */
const HEAD_BYTES = 400;

const KCAT_START = /^\{"topic":"[\w.-]*","partition":\d+,"offset":\d+,"(?:tstype|broker|key)":/;

/** Files that users mistake for record files, by their first bytes in hex. */
const BINARY_FILES: readonly (readonly [signature: string, reason: string])[] = [
  ["504b0304", "This is a ZIP archive or an Excel workbook. Extract it, or save it as CSV."],
  ["d0cf11e0", "This is an Excel workbook. Save it as CSV."],
  ["1f8b08", "The file is compressed with gzip. Decompress it first."],
  ["28b52ffd", "The file is compressed with zstd. Decompress it first."],
  ["4f626a01", "This is an Avro container file. Convert it to JSON Lines."],
  ["5041523115", "This is a Parquet file. Convert it to CSV or JSON Lines."],
];

async function* bounded(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += CHUNK_BYTES_MAX) {
      yield chunk.subarray(at, at + CHUNK_BYTES_MAX);
    }
  }
}

async function* prepended(
  head: Uint8Array,
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  yield head;
  yield* rest;
}

export class TextInput {
  private decoder: StreamDecoder | RawUtf8Decoder | null = null;

  constructor(private readonly options: ReadOptions) {}

  get encoding(): string {
    return this.decoder?.encoding ?? "utf-8";
  }

  /** Throws `TextEncodingError` and `RecordFileError`. */
  async *decode(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
    const input = bounded(chunks);
    try {
      let head: Uint8Array = new Uint8Array(0);
      while (head.length < HEAD_BYTES && !head.includes(0x0a) && !head.includes(0x0d)) {
        const next = await input.next();
        if (next.done) break;
        head = concatenate([head, next.value]).slice();
      }
      this.decoder = this.decoderFor(head.subarray(0, HEAD_BYTES));
      yield* this.decoder.decode(prepended(head, input));
    } finally {
      await input.return(undefined);
    }
  }

  private decoderFor(head: Uint8Array): StreamDecoder | RawUtf8Decoder {
    const hex = head.toHex();
    const binary = BINARY_FILES.find(([signature]) => hex.startsWith(signature));
    if (binary !== undefined) throw new RecordFileError(1, binary[1]);
    const { encoding, format, defaultDialect, table } = this.options;
    const mayBeUtf8 = encoding === undefined || encodingNamed(encoding) === "utf-8";
    const start = String.fromCharCode(...head);
    // kcat prints binary data unescaped, and `produce --json` rejects only the line that is not UTF-8.
    const isRaw = KCAT_START.test(start) ||
      (defaultDialect === "compact" && /^\{[ "]/.test(start));
    return isRaw && mayBeUtf8 && format !== "csv" && table === undefined
      ? new RawUtf8Decoder()
      : new StreamDecoder(encoding);
  }
}
