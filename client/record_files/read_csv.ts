/** Reads a CSV file whose layout is known: skips rows that are not data, and checks the shape of the others. */
import { CsvParser, type CsvRow, CsvSyntaxError } from "../../lib/csv_parser.ts";
import { REPLACEMENT_CHARACTER } from "./read_content.ts";
import {
  excerpt,
  type FormatReader,
  type ReadContext,
  RECORD_CHARACTERS_MAX,
  RecordProblem,
} from "./read_context.ts";
import { columnName, type CsvLayout, isBlank, isSeparatorLine } from "./read_csv_layout.ts";
import { CsvRecords, recordColumn } from "./read_csv_record.ts";
import { CsvTable } from "./read_table.ts";
import { type ReadItem, RecordFileError } from "./types.ts";

/** A longer cell is not compared with column names. */
const NAME_CHARACTERS_MAX = 1_000;

/** How a spreadsheet saves a number with more than 11 digits. */
const ROUNDED_NUMBER = /^\d(?:[.,]\d{1,14})?E\+[1-9]\d$/;
const NUMBER_OR_DATE = /^-?\d[\d.,:/T Z-]*$/;

/** The spaces that the header has around its separators, which the rows are expected to have too. */
interface Padding {
  readonly leading: RegExp;
  readonly hasTrailing: boolean;
}

function paddingOf({ cells, quoted }: CsvRow): Padding | null {
  const later = cells.filter((cell, i) => i > 0 && !quoted[i] && cell.trim() !== "");
  if (later.length === 0 || !later.every((cell) => cell.startsWith(" "))) return null;
  const hasTrailing = cells.slice(0, -1).some((cell) => cell.endsWith(" "));
  const isAligned = hasTrailing || later.some((cell) => cell.startsWith("  "));
  return { leading: isAligned ? /^ +/ : /^ /, hasTrailing };
}

export class CsvReader implements FormatReader {
  private readonly parser: CsvParser;
  private readonly padding: Padding | null;
  /** Empty for a column without a name. */
  private names: readonly string[] = [];
  private width = 0;
  private rows: CsvRecords | CsvTable | null = null;
  private title: CsvRow | null = null;
  private readonly strayLines: number[] = [];

  constructor(private readonly layout: CsvLayout, private readonly context: ReadContext) {
    this.parser = new CsvParser(layout.separator, RECORD_CHARACTERS_MAX);
    this.padding = layout.header === null ? null : paddingOf(layout.header);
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
    const { layout: { header, separator, strayLines }, context } = this;
    if (isBlank(row) || isSeparatorLine(row)) return;
    if (header !== null && row.line < header.line) {
      if (strayLines.has(row.line)) this.strayLines.push(row.line);
      else this.title ??= row;
      return;
    }
    const names = (header === null ? context.options.columns! : row.cells).map(columnName);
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
      context.warn("title", `Skipped ${title} as a title. The header is on line ${row.line}.`);
      yield* context.takeWarnings(this.title.line);
    }
    for (const line of this.strayLines) {
      const fix = "Move it below the header, or remove it if it is a title.";
      yield context.reject(line, `The row is above the header on line ${row.line}. ${fix}`);
    }
    if (header === null) yield* this.readRow(row);
    else if (context.options.table !== undefined) yield* this.checkTableHeader(row.line);
  }

  private *checkTableHeader(line: number): Generator<ReadItem> {
    const { context } = this;
    const names = this.names.filter((name) => name !== "");
    const number = names.find((name) => NUMBER_OR_DATE.test(name));
    if (number === undefined) return;
    const reason =
      `The column name ${excerpt(number)} looks like data. If the file has no header row, ` +
      `add one or use ${context.option("columns")}.`;
    if (number === names[0]) throw new RecordFileError(line, reason, ["columns"]);
    yield { type: "warning", line, message: reason };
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
    this.width = names.findLastIndex((name) => name !== "") + 1;
  }

  private readRow(row: CsvRow): ReadItem[] {
    const { context } = this;
    // In a file with one column, "" is the only way to write an empty value.
    const isEmptyValue = this.names.length === 1 && row.quoted[0] && row.cells.length === 1;
    if (isBlank(row) && !isEmptyValue) return [];
    if (this.width > 1 && isSeparatorLine(row)) return [];
    if (this.isRepeatedHeader(row)) {
      this.useColumns(row.cells.map(columnName), row.line);
      context.warn("header", "Skipped a repeated header row.");
      return context.takeWarnings(row.line);
    }
    return context.record(row.line, () => {
      if (row.problem !== null) throw new RecordProblem(row.problem);
      this.checkWidth(row);
      const cells = this.withoutPadding(row);
      const isExport = this.rows instanceof CsvRecords && this.rows.isExport;
      this.checkDamage(cells, isExport);
      return this.rows!.record(cells);
    });
  }

  /** Concatenated exports repeat the header, and those of different versions have different columns. */
  private isRepeatedHeader({ cells }: CsvRow): boolean {
    if (cells.some((cell) => cell.length > NAME_CHARACTERS_MAX)) return false;
    if (this.rows instanceof CsvTable || this.width === 1) {
      return cells.length >= this.width &&
        cells.every((cell, i) => columnName(cell) === (this.names[i] ?? ""));
    }
    const columns = new Set<string>();
    for (const cell of cells) {
      if (cell === "") continue;
      const column = recordColumn(columnName(cell));
      if (column === undefined || columns.has(column)) return false;
      columns.add(column);
    }
    return columns.has("value") && columns.has("key");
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
      throw new RecordProblem(
        `Column ${extra + 1} has no name, but contains ${
          excerpt(cells[extra])
        }. Name the column or remove it.`,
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

  private withoutPadding({ cells, quoted }: CsvRow): readonly string[] {
    const { padding } = this;
    if (padding === null) return cells;
    const isPadded = (cell: string, i: number) =>
      i === 0 || quoted[i] || cell === "" || cell.startsWith(" ");
    if (!cells.every(isPadded)) return cells;
    const result = cells.map((cell, i) => {
      if (quoted[i]) return cell;
      return padding.hasTrailing ? cell.trim() : i === 0 ? cell : cell.replace(padding.leading, "");
    });
    if (result.some((cell, i) => cell !== cells[i])) {
      this.context.warn(
        "padding",
        "Spaces next to separators are removed, because the header has them too. Quote a cell to keep them.",
      );
    }
    return result;
  }

  /** Warns about data that another program may have changed before the import. */
  private checkDamage(cells: readonly string[], isExport: boolean): void {
    for (const [i, cell] of cells.entries()) {
      if (ROUNDED_NUMBER.test(cell) && recordColumn(this.names[i]) !== "timestamp") {
        this.context.warn(
          "rounded",
          `${
            excerpt(cell)
          } looks like a long number that a spreadsheet has rounded. It is imported as it is.`,
        );
      }
      if (!isExport && cell.includes(REPLACEMENT_CHARACTER)) {
        this.context.warn(
          "replacement",
          "The row contains U+FFFD, which may have replaced other characters.",
        );
      }
    }
  }
}
