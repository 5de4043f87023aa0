/** Reads a record file: CSV, JSON Lines, a JSON array or a sequence of JSON objects. */
import { type ReadItem, type ReadOptions, RecordFileError } from "./types.ts";

/** Throws `RecordFileError` if the rest of the file cannot be read. */
// deno-lint-ignore require-yield
export async function* readRecordFile(
  _chunks: AsyncIterable<Uint8Array>,
  _options: ReadOptions = {},
): AsyncGenerator<ReadItem> {
  throw new RecordFileError(1, "This file format is not supported.");
}
