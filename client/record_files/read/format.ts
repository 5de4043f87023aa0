/** Holds back the start of a file until its format is known, then passes everything to that format's reader. */
import type { FormatReader, ReadContext } from "./context.ts";
import { CsvReader } from "./csv.ts";
import { headerlessLayout, recordLayout, type Sample, tableLayout } from "./csv_layout.ts";
import { JsonReader } from "./json.ts";
import { type ReadItem, RecordFileError } from "../types.ts";

/** A fixed size keeps the result independent of chunk boundaries. */
const SAMPLE_CHARACTERS = 64 * 1024;

const JSON_START_CHARACTERS = 256;

/** JSON that follows more lines than this is assumed to be the content of CSV cells. */
const JSON_SEARCH_LINES = 5;

/** It also matches the wrong quotes and lists of scalars, so that they are rejected instead of split at their commas. */
// deno-lint-ignore no-control-regex
const JSON_START = /^[\s\x1e]*(?:\{\s*["'“}]|\[\s*(?:[{[\]"]|-?[\d.]+,))/;
const JSON_LINE = /^\s*(?:(?:\[\s*)?\{\s*"[^"]|[[{]\s*$)/;

/** The number of the first line that starts a JSON record, or Infinity. */
function firstJsonLine(text: string): number {
  let inspected = 0;
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    if (JSON_LINE.test(line)) return index + 1;
    // An open quote means that the following lines belong to a CSV cell.
    const hasOpenQuote = /(?:^|[,;\t|])"[^"]*$/.test(line) && !/[{}]\s*["}]/.test(line);
    if (hasOpenQuote || (line.trim() !== "" && ++inspected === JSON_SEARCH_LINES)) break;
  }
  return Infinity;
}

export class DetectingReader implements FormatReader {
  private reader: FormatReader | null = null;
  private buffered = "";
  private isFirstLineChecked = false;

  constructor(private readonly context: ReadContext) {
    if (context.options.format === "json") this.reader = new JsonReader(context);
  }

  push(text: string): Iterable<ReadItem> {
    if (this.reader !== null) return this.reader.push(text);
    this.buffered += text;
    if (this.buffered.length > SAMPLE_CHARACTERS) return this.start(this.detect(false));
    // The length limit keeps repeated checks of a file that starts with whitespace linear.
    if (this.mayBeJson && JSON_START.test(this.buffered.slice(0, JSON_START_CHARACTERS))) {
      return this.start(new JsonReader(this.context));
    }
    if (this.isFirstLineChecked || !/[\r\n]/.test(text)) return [];
    this.isFirstLineChecked = true;
    const reader = this.detectFromFirstLine(this.buffered);
    return reader === null ? [] : this.start(reader);
  }

  *end(): Generator<ReadItem> {
    if (this.reader === null) {
      if (this.buffered.trim() === "") return;
      yield* this.start(this.detect(true));
    }
    yield* this.reader!.end();
  }

  /** Yields the complete records that are still held back when the input fails. */
  *flush(): Generator<ReadItem> {
    if (this.reader !== null) return;
    try {
      yield* this.start(this.detect(false));
    } catch (error) {
      // The failure of the input is the cause, and the caller reports it.
      if (!(error instanceof RecordFileError)) throw error;
    }
  }

  private start(reader: FormatReader): Iterable<ReadItem> {
    const { buffered } = this;
    this.buffered = "";
    this.reader = reader;
    return reader.push(buffered);
  }

  /** A header on the first line decides early, so that a slow stream is not delayed. */
  private detectFromFirstLine(start: string): FormatReader | null {
    const { context } = this;
    const text = start.slice(0, start.search(/[\r\n]/) + 1);
    if (context.options.table !== undefined || context.options.columns !== undefined) return null;
    if (JSON_LINE.test(text)) return null;
    const layout = recordLayout({ text, isComplete: false }, context);
    return layout === null ? null : new CsvReader(layout, context);
  }

  private get mayBeJson(): boolean {
    const { format, columns } = this.context.options;
    return format !== "csv" && columns === undefined;
  }

  private detect(isComplete: boolean): FormatReader {
    const { context, context: { options } } = this;
    const sample: Sample = { text: this.buffered.slice(0, SAMPLE_CHARACTERS), isComplete };
    if (this.mayBeJson && JSON_START.test(sample.text)) return new JsonReader(context);
    if (options.columns !== undefined) {
      return new CsvReader(headerlessLayout(sample, options.columns.length, context), context);
    }
    const early = this.detectFromFirstLine(sample.text);
    if (early !== null) return early;
    const records = recordLayout(sample, context);
    if (this.mayBeJson) {
      const jsonLine = firstJsonLine(sample.text);
      const isJson = records === null
        ? jsonLine < Infinity || (options.formatHint === "json" && options.table === undefined)
        : jsonLine <= records.header!.line;
      if (isJson) return new JsonReader(context);
    }
    const layout = (options.table === undefined ? records : null) ?? tableLayout(sample, context);
    if (layout !== null) return new CsvReader(layout, context);
    throw new RecordFileError(
      1,
      "The file starts with neither a CSV header row nor a JSON record. Check its quotes and line " +
        `endings, or name the columns with ${context.option("columns")}.`,
      ["columns"],
    );
  }
}
