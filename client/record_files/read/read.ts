/** Reads a record file: CSV, JSON Lines, a JSON array or a sequence of JSON objects. See docs/develop/record-files.md. */
import { TextEncodingError } from "../../../lib/text/text_encoding.ts";
import { excerpt, ReadContext } from "./context.ts";
import { DetectingReader } from "./format.ts";
import { TextInput } from "./text.ts";
import { type ReadItem, type ReadOptions, RecordFileError } from "../types.ts";

function checkSeparator(context: ReadContext): void {
  const { separator } = context.options;
  if (separator === undefined || /^[^"\r\n]$/.test(separator)) return;
  throw new RecordFileError(
    1,
    `The separator ${excerpt(separator)} is invalid. Set ${
      context.option("separator")
    } to one character other than a quote or a line break.`,
    ["separator"],
  );
}

function encodingProblem(cause: TextEncodingError, context: ReadContext): RecordFileError {
  const problem = cause.message.replace(/^line \d+/, "The text");
  const reason = cause.line === null
    ? `Cannot read the file: ${problem}.`
    : `${problem}, or name its encoding with ${context.option("encoding")}.`;
  return new RecordFileError(cause.line ?? 1, reason, ["encoding"], { cause });
}

/**
 * Yields a description of the file, then its records, problems and warnings in their order.
 * Throws `RecordFileError` if the rest of the file cannot be read. An error from `chunks` passes through
 * unchanged, and the incomplete record before it is not yielded.
 */
export async function* readRecordFile(
  chunks: AsyncIterable<Uint8Array>,
  options: ReadOptions = {},
): AsyncGenerator<ReadItem> {
  const input = new TextInput(options);
  const context = new ReadContext(options, input);
  checkSeparator(context);
  const reader = new DetectingReader(context);
  try {
    for await (const text of input.decode(chunks)) {
      for (const item of reader.push(text)) yield item;
    }
  } catch (error) {
    if (!(error instanceof RecordFileError)) yield* reader.flush();
    throw error instanceof TextEncodingError ? encodingProblem(error, context) : error;
  }
  yield* reader.end();
  const { encoding, likelyEncoding } = input;
  if (likelyEncoding !== null) {
    const message =
      `The file was read as ${encoding}, but may be ${likelyEncoding.toUpperCase()}. ` +
      `If its text is garbled, set ${context.option("encoding")} to ${likelyEncoding}.`;
    yield { type: "warning", line: 1, message };
  }
}
