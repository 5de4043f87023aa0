/** Reads a CSV file whose layout is known: skips rows that are not data, and checks the shape of the others. */
import { CsvParser, type CsvRow, CsvSyntaxError } from "../../../lib/text/csv_parser.ts";
import { excerpt, type FormatReader, type ReadContext, RecordProblem } from "./context.ts";
import {
  checkIsData,
  detectPadding,
  type Padding,
  warnAboutCells,
  warnAboutRow,
  withoutPadding,
} from "./csv_cells.ts";
import { checkTableHeader } from "./csv_header.ts";
import { columnName, type CsvLayout, isBlank, isSeparatorLine } from "./csv_layout.ts";
import { CsvRecords, recordColumn } from "./csv_record.ts";
import { CsvTable } from "./table.ts";
import { type ReadItem, RecordFileError } from "../types.ts";

/** A longer cell is not compared with column names. */
const NAME_CHARACTERS_MAX = 1_000;

/** Every header names the value column, so this spares most rows the comparison with all names. */
const MAY_NAME_VALUE = /^[\W_]*v/i;

const KEY_VALUE_HEADER = /^key ?[,;\t|] ?value$/i;
const MARKDOWN_RULE = /^ ?(?::?-{3,}:? ?)?$/;
// deno-lint-ignore no-control-regex
const CONTROL_CHARACTER = /[\0-\x08\x0e-\x1b]/;

/** The `copy` command of Windows appends it when it concatenates files. */
const END_OF_FILE = "\x1a";

export class CsvReader implements FormatReader {
  private readonly parser: CsvParser;
  private readonly padding: Padding | null;
  /** Empty for a column without a name. */
  private names: readonly string[] = [];
  /** The names and the empty string. */
  private nameSet: ReadonlySet<string> = new Set();
  private width = 0;
  private rows: CsvRecords | CsvTable | null = null;
  private title: CsvRow | null = null;
  private readonly strayLines: number[] = [];
  private followsBlankRow = false;

  constructor(private readonly layout: CsvLayout, private readonly context: ReadContext) {
    this.parser = new CsvParser(layout.separator, context.recordCharactersMax);
    this.padding = layout.header === null ? null : detectPadding(layout.header);
  }

  push(text: string): Generator<ReadItem> {
    return this.readAll(this.parser.push(text));
  }

  end(): Generator<ReadItem> {
    return this.readAll(this.parser.end());
  }

  private *readAll(rows: Iterable<CsvRow>): Generator<ReadItem> {
    try {
      for (const row of rows) {
        if (this.rows === null) yield* this.readStart(row);
        else yield* this.readRow(row);
      }
    } catch (error) {
      throw error instanceof CsvSyntaxError
        ? new RecordFileError(error.line, error.message)
        : error;
    }
  }

  private *readStart(row: CsvRow): Generator<ReadItem> {
    const { layout: { header, separator, strayLines, firstRows }, context } = this;
    if (isBlank(row) || isSeparatorLine(row)) return;
    if (header !== null && row.line < header.line) {
      if (strayLines.has(row.line)) this.strayLines.push(row.line);
      else this.title ??= row;
      return;
    }
    const names = (header === null ? context.options.columns! : row.cells).map(columnName);
    if (names.some((name) => CONTROL_CHARACTER.test(name))) {
      throw new RecordFileError(
        row.line,
        "The header has control characters, so this is not a text file, or it is UTF-16 without a " +
          `byte-order mark. Save it as UTF-8 CSV, or name its encoding with ${
            context.option("encoding")
          }.`,
        ["encoding"],
      );
    }
    yield {
      type: "description",
      encoding: context.encoding,
      format: "csv",
      ...(separator === null ? {} : { separator }),
      columns: names.filter((name) => name !== ""),
    };
    if (header !== null && row.problem !== null) throw new RecordFileError(row.line, row.problem);
    this.useColumns(names, row.line);
    if (this.title !== null) {
      const title = excerpt(this.title.cells.filter((cell) => cell !== "").join(" "));
      context.warn(
        "title",
        `Skipped the title ${title} and anything else above the header on line ${row.line}.`,
      );
      yield* context.takeWarnings(this.title.line);
    }
    for (const line of this.strayLines) {
      const fix = "Move it below the header, or remove it if it is a title.";
      yield context.reject(line, `The row is above the header on line ${row.line}. ${fix}`);
    }
    if (header === null) yield* this.readRow(row);
    else if (context.options.table !== undefined) yield* checkTableHeader(row, firstRows, context);
  }

  private useColumns(names: readonly string[], line: number): void {
    const { context } = this;
    const isTable = context.options.table !== undefined;
    this.rows = isTable ? new CsvTable(names, line, context) : new CsvRecords(names, line, context);
    const seen = new Set<string | undefined>();
    for (const name of names.filter((name) => name !== "")) {
      const column = isTable ? name : recordColumn(name);
      if (seen.has(column)) {
        throw new RecordFileError(
          line,
          `The column ${excerpt(name)} occurs twice. Rename or remove one.`,
        );
      }
      seen.add(column);
    }
    this.names = names;
    this.nameSet = new Set(["", ...names]);
    this.width = names.findLastIndex((name) => name !== "") + 1;
  }

  private readRow(row: CsvRow): ReadItem[] {
    const { context } = this;
    // In a file with one column, "" is the only way to write an empty value.
    const isEmptyValue = this.names.length === 1 && row.quoted[0] && row.cells.length === 1;
    const { followsBlankRow } = this;
    this.followsBlankRow = isBlank(row) && !isEmptyValue;
    if (this.followsBlankRow) return [];
    if (this.isMarkup(row)) return [];
    if (this.layout.separator === null && !row.quoted[0] && KEY_VALUE_HEADER.test(row.cells[0])) {
      throw new RecordFileError(
        row.line,
        "This looks like a second header row with other columns. Remove the lines above it, or quote it if it is a value.",
      );
    }
    if (this.isRepeatedHeader(row)) {
      this.useColumns(row.cells.map(columnName), row.line);
      context.warn("header", "Skipped a repeated header row.");
      return context.takeWarnings(row.line);
    }
    return context.record(row.line, () => {
      if (row.problem !== null) throw new RecordProblem(row.problem);
      const isExport = this.rows instanceof CsvRecords && this.rows.isExport;
      if (!isExport) checkIsData(row, this.layout.header);
      this.checkWidth(row);
      const unpadded = withoutPadding(row, this.padding, context);
      warnAboutCells(unpadded, this.names, isExport, context);
      if (!isExport && this.width > 1) warnAboutRow(unpadded, followsBlankRow, context);
      return this.rows!.record(unpadded.cells);
    });
  }

  /** Recognizes the `sep=` line and the end of a concatenated file, and the fence and rule of a pasted Markdown table. */
  private isMarkup(row: CsvRow): boolean {
    const { cells } = row;
    if (this.width > 1 && isSeparatorLine(row)) return cells[0].endsWith("=");
    if (cells[0] === END_OF_FILE && cells.length === 1 && !row.isTerminated) return true;
    if (cells[0] === "```") return this.title?.cells[0].startsWith("```") ?? false;
    const { separator, header } = this.layout;
    return separator === "|" && row.line - 1 === header?.line &&
      cells.every((cell) => MARKDOWN_RULE.test(cell));
  }

  /** Concatenated exports repeat the header, and those of different versions have different columns. */
  private isRepeatedHeader({ cells }: CsvRow): boolean {
    if (cells.some((cell) => cell.length > NAME_CHARACTERS_MAX)) return false;
    if (this.rows instanceof CsvTable || this.width === 1) {
      if (!cells.every((cell) => this.nameSet.has(columnName(cell)))) return false;
      return new Set(["", ...cells.map(columnName)]).size === this.nameSet.size;
    }
    if (!cells.some((cell) => MAY_NAME_VALUE.test(cell))) return false;
    const columns = new Set<string>();
    for (const cell of cells) {
      if (cell.trim() === "") continue;
      const column = recordColumn(columnName(cell));
      if (column === undefined || columns.has(column)) return false;
      columns.add(column);
    }
    const hasKey = this.names.some((name) => recordColumn(name) === "key");
    return columns.has("value") && (hasKey ? columns.has("key") : columns.size > 1);
  }

  private checkWidth({ cells, isTerminated }: CsvRow): void {
    const { names, width, rows } = this;
    const extra = cells.findIndex((cell, i) => !names[i] && cell.trim() !== "");
    if (extra >= names.length) {
      throw new RecordProblem(
        `The row has ${cells.length} cells, but the header has ${width}. ` +
          `Put double quotes around a cell that contains ${excerpt(this.layout.separator!)}.`,
      );
    }
    if (extra >= 0) {
      const hint = extra === 0
        ? " To omit a row index, save with index=False (pandas) or row.names=FALSE (R)."
        : "";
      throw new RecordProblem(
        `Column ${extra + 1} has no name, but contains ${
          excerpt(cells[extra])
        }. Name the column or remove it.${hint}`,
      );
    }
    if (cells.length >= width) return;
    // Excel omits trailing empty cells in some rows. In an export, the encodings verify the alignment.
    const isExport = rows instanceof CsvRecords && rows.isExport;
    if (isExport && isTerminated && cells.length >= rows.essentialWidth) return;
    throw new RecordProblem(
      `The row has ${cells.length} of ${width} cells. Add the missing cells, separated by ${
        excerpt(this.layout.separator!)
      }, and put double quotes around a cell that contains a line break.`,
    );
  }
}
