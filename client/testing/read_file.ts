/** Reads record files in tests, and presents the result as strings. */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { readRecordFile } from "../record_files/read/read.ts";
import {
  type FileContent,
  type ReadItem,
  type ReadOptions,
  RecordFileError,
} from "../record_files/types.ts";

const decoder = new TextDecoder("utf-8", { ignoreBOM: true, fatal: true });

/** Bytes that are not UTF-8 become `0x` and hex. */
export function displayContent(content: FileContent): unknown {
  if (!(content instanceof Uint8Array)) return content;
  try {
    return decoder.decode(content);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return `0x${content.toHex()}`;
  }
}

export async function* chunksOf(file: string | Uint8Array, size = Infinity) {
  const bytes = typeof file === "string" ? new TextEncoder().encode(file) : file;
  for (let at = 0; at < bytes.length; at += size) yield bytes.slice(at, at + size);
}

export async function readChunks(chunks: AsyncIterable<Uint8Array>, options?: ReadOptions) {
  const items: ReadItem[] = [];
  let error: RecordFileError | undefined;
  try {
    for await (const item of readRecordFile(chunks, options)) items.push(item);
  } catch (thrown) {
    if (!(thrown instanceof RecordFileError)) throw thrown;
    error = thrown;
  }
  const records = items.flatMap((item) => item.type === "record" ? [item.record] : []);
  const messages = (type: "rejected" | "warning") =>
    items.flatMap((item) => item.type === type ? [`${item.line}: ${item.message}`] : []);
  return {
    items,
    records,
    pairs: records.map(({ key, value }) => [displayContent(key), displayContent(value)]),
    headers: records.map(({ headers }) => headers.map((header) => header.map(displayContent))),
    rejected: messages("rejected"),
    warnings: messages("warning"),
    error: error?.message,
    errorOptions: error?.options,
  };
}

/** Also checks that the result is the same if the file arrives byte by byte. */
export async function read(file: string | Uint8Array, options?: ReadOptions) {
  const result = await readChunks(chunksOf(file), options);
  assertEquals(await readChunks(chunksOf(file, 1), options), result, `chunked: ${file}`);
  return result;
}

/** Checks that a file yields these keys and values, and nothing is rejected. */
export async function assertPairs(
  file: string | Uint8Array,
  pairs: unknown[][],
  options?: ReadOptions,
) {
  const result = await read(file, options);
  assertEquals([result.error, result.rejected, result.pairs], [undefined, [], pairs], String(file));
  return result;
}

/** Checks that the only record of a file is rejected. */
export async function assertRejected(
  file: string | Uint8Array,
  cause: string,
  options?: ReadOptions,
) {
  const { error, pairs, rejected } = await read(file, options);
  assertEquals([error, pairs, rejected.length], [undefined, [], 1], String(file));
  assert(rejected[0].includes(cause), `${file}: ${rejected[0]}`);
}

/** Checks that the read stops with an error after `count` records. */
export async function assertStops(
  file: string | Uint8Array,
  count: number,
  cause: string,
  options?: ReadOptions,
) {
  const result = await read(file, options);
  assert(result.error?.includes(cause), `${file}: ${result.error}`);
  assertEquals(result.pairs.length, count, String(file));
  return result;
}
