/** Finds the separator and the header row of a CSV file in a sample of its start. */
import { CsvParser, type CsvRow, CsvSyntaxError } from "../../../lib/text/csv_parser.ts";
import { excerpt, type ReadContext } from "./context.ts";
import { namedColumns } from "./csv_header.ts";
import { recordColumn } from "./csv_record.ts";
import { RecordFileError, SEPARATORS } from "../types.ts";

/** The header is among this many rows that are not blank. */
const HEADER_SEARCH_ROWS = 20;
const TITLE_ROWS_MAX = 3;
const SAMPLE_ROWS_MAX = 100;

/** Excel's way to declare the separator. Saving the file again may quote or pad the line. */
const SEPARATOR_LINE = /^\ufeff?"?sep=([^\r\n"])"?[,;\t| ]*(?:[\r\n]|$)/i;

const COMMENT = /^\s*(?:# \S|#TYPE |\/\/)/;

export interface Sample {
  readonly text: string;
  /** Whether the file ends here, so that the last row is complete. */
  readonly isComplete: boolean;
}

export interface CsvLayout {
  /** Null if the file has one column. */
  readonly separator: string | null;
  /** Null if the caller names the columns. */
  readonly header: CsvRow | null;
  /** Rows above the header that look like data. The other rows above it are titles. */
  readonly strayLines: ReadonlySet<number>;
  /** The first rows below the header that are not blank, as far as the sample has them. */
  readonly firstRows: readonly CsvRow[];
}

interface Candidate {
  readonly separator: string | null;
  readonly rows: readonly CsvRow[];
  /** The index of the header in `rows`, or -1. */
  readonly index: number;
}

export function isBlank({ cells, quoted }: CsvRow): boolean {
  return cells.every((cell, i) => cell === "" || (!quoted[i] && cell.trim() === ""));
}

export function isSeparatorLine({ cells }: CsvRow): boolean {
  return cells[0].length <= 6 && /^\ufeff?sep=/i.test(cells[0]) && cells.join("").length <= 6;
}

/** A byte-order mark from a concatenated file hides the quotes of the first cell from the parser. */
export function columnName(cell: string): string {
  return (cell.startsWith("\ufeff") ? cell.slice(1).replace(/^"(.*)"$/s, "$1") : cell).trim();
}

function filledCount({ cells }: CsvRow): number {
  return cells.filter((cell) => cell.trim() !== "").length;
}

/** The number of cells without trailing empty ones. */
function width({ cells }: CsvRow): number {
  return cells.findLastIndex((cell) => cell.trim() !== "") + 1;
}

function sampleRows({ text, isComplete }: Sample, separator: string | null): CsvRow[] {
  const parser = new CsvParser(separator, Infinity);
  const rows: CsvRow[] = [];
  try {
    for (const row of parser.push(text)) {
      if (!isBlank(row) && rows.push(row) === SAMPLE_ROWS_MAX) break;
    }
    if (isComplete && rows.length < SAMPLE_ROWS_MAX) rows.push(...parser.end());
  } catch (error) {
    // With the correct separator, the error recurs when the file is read.
    if (!(error instanceof CsvSyntaxError)) throw error;
  }
  return rows.filter((row) => !isBlank(row) && !isSeparatorLine(row));
}

function declaredSeparator({ text }: Sample, context: ReadContext): string | undefined {
  return context.options.separator ?? SEPARATOR_LINE.exec(text)?.[1];
}

function candidates(
  sample: Sample,
  context: ReadContext,
  findHeader: (rows: readonly CsvRow[]) => number,
): Candidate[] {
  const declared = declaredSeparator(sample, context);
  return (declared === undefined ? SEPARATORS : [declared]).map((separator) => {
    const rows = sampleRows(sample, separator);
    return { separator, rows, index: findHeader(rows.slice(0, HEADER_SEARCH_ROWS)) };
  }).filter(({ index }) => index >= 0);
}

function headerLine({ rows, index }: Candidate): number {
  return rows[index].line;
}

/** Whether a row is a comment, or a label such as "Exported:" with its value. */
function isAnnotation({ cells }: CsvRow): boolean {
  const first = cells.find((cell) => cell.trim() !== "") ?? "";
  return COMMENT.test(first) || /[:：]$/.test(first.trimEnd());
}

/** Whether a row was split at the commas of a sentence. */
function isSentence({ cells }: CsvRow): boolean {
  return cells.slice(1).every((cell) => cell.startsWith(" "));
}

function toLayout({ separator, rows, index }: Candidate): CsvLayout {
  const header = rows[index];
  const strayLines = new Set<number>();
  // A blank line sets a title block apart. Without one, sorting may have moved the header down.
  for (let i = index - 1; i >= 0 && rows[i].line === header.line - (index - i); i--) {
    const looksLikeData = filledCount(rows[i]) > 1 && width(rows[i]) * 2 > width(header) &&
      rows[i].cells.length >= width(header) && !isAnnotation(rows[i]);
    if (looksLikeData) strayLines.add(rows[i].line);
  }
  return { separator, header, strayLines, firstRows: rows.slice(index + 1, HEADER_SEARCH_ROWS) };
}

/** The first row with a `value` column is the header. Returns null if there is none. */
export function recordLayout(sample: Sample, context: ReadContext): CsvLayout | null {
  const isHeader = (row: CsvRow) =>
    row.problem === null && !COMMENT.test(row.cells[0]) &&
    row.cells.some((cell) => recordColumn(columnName(cell)) === "value");
  const [best] = candidates(sample, context, (rows) => rows.findIndex(isHeader))
    .sort((a, b) =>
      headerLine(a) - headerLine(b) || b.rows[b.index].cells.length - a.rows[a.index].cells.length
    );
  if (best === undefined) return null;
  const isOneColumn = best.rows[best.index].cells.length === 1;
  const hasSeparator = !isOneColumn || declaredSeparator(sample, context) !== undefined;
  return toLayout(hasSeparator ? best : { ...best, separator: null });
}

/** The index of the first row that has all columns that the user has named, or -1. */
function findNamedHeader(rows: readonly CsvRow[], context: ReadContext): number {
  const names = namedColumns(context).map((name) => name.trim().toLowerCase());
  if (names.length === 0) return -1;
  return rows.slice(0, HEADER_SEARCH_ROWS).findIndex(({ cells }) =>
    names.every((name) => cells.some((cell) => columnName(cell).toLowerCase() === name))
  );
}

/** Skips titles, annotations, and a narrower block of rows that ends with a blank line. */
function findTableHeader(rows: readonly CsvRow[], context: ReadContext): number {
  const widest = Math.max(...rows.map(width));
  const medianWidth = rows.map(width).sort((a, b) => a - b)[rows.length >> 1];
  // Column names can end with a colon too, but a header is as wide as the table.
  const isTitle = (row: CsvRow) =>
    width(row) < 2 || COMMENT.test(row.cells[0]) ||
    (width(row) < medianWidth && (filledCount(row) < 2 || isAnnotation(row) || isSentence(row)));
  const first = rows.findIndex((row) => !isTitle(row));
  if (first < 0) return -1;
  const named = findNamedHeader(rows.slice(first), context);
  if (named > 0) return first + named;
  const gap = rows.findIndex((row, i) => i > first && row.line > rows[i - 1].line + 1);
  const isTitleBlock = gap >= 0 && filledCount(rows[gap]) === widest &&
    rows.slice(first, gap).every((row) => width(row) < widest);
  return isTitleBlock ? gap : first;
}

/** The number of rows from the header on that have its number of cells. */
function matchingRows({ rows, index }: Candidate): number {
  const header = rows[index];
  return rows.slice(index).filter((row) =>
    row.problem === null && row.cells.length >= width(header) && width(row) <= header.cells.length
  ).length;
}

function oneColumnLayout(sample: Sample, context: ReadContext): CsvLayout | null {
  const hasEmptyColumns = (separator: string) =>
    sampleRows(sample, separator).every((row) => row.cells.length > 1 && width(row) === 1);
  const separator = declaredSeparator(sample, context) ?? SEPARATORS.find(hasEmptyColumns) ?? null;
  const rows = sampleRows(sample, separator);
  if (rows.length === 0) return null;
  const named = findNamedHeader(rows, context);
  if (named >= 0) return toLayout({ separator, rows, index: named });
  const first = rows.findIndex(({ cells: [cell] }) =>
    !COMMENT.test(cell) && !cell.startsWith("```")
  );
  if (first > 0) return toLayout({ separator, rows, index: first });
  // Only a blank line tells a title from the header, and only if the title is not a single word.
  const gap = rows.findIndex((row, i) => i > 0 && row.line > rows[i - 1].line + 1);
  const hasTitle = gap > 0 && gap <= TITLE_ROWS_MAX && rows[gap + 1]?.line === rows[gap].line + 1 &&
    rows.slice(0, gap).every((row) => row.cells[0].trim().includes(" "));
  return toLayout({ separator, rows, index: hasTitle ? gap : 0 });
}

function ambiguousSeparator(tied: readonly Candidate[], context: ReadContext): RecordFileError {
  const names = tied.map(({ separator }) => excerpt(separator!)).join(" or ");
  return new RecordFileError(
    Math.min(...tied.map(headerLine)),
    `The separator could be ${names}. Specify it with ${context.option("separator")}.`,
    ["separator"],
  );
}

/**
 * The layout of a table with any column names, or null if the sample has no rows.
 * Throws `RecordFileError` if several separators fit equally well.
 */
export function tableLayout(sample: Sample, context: ReadContext): CsvLayout | null {
  const all = candidates(sample, context, (rows) => findTableHeader(rows, context))
    .sort((a, b) => matchingRows(b) - matchingRows(a) || headerLine(a) - headerLine(b));
  const plausible = all.filter((each) =>
    matchingRows(each) * 2 > each.rows.length - each.index &&
    (each.index === 0 || matchingRows(each) > 1 || declaredSeparator(sample, context) !== undefined)
  );
  const [best, ...others] = plausible;
  if (best === undefined) {
    const split = all.find((each) => each.index === 0 || matchingRows(each) > 1);
    return split === undefined ? oneColumnLayout(sample, context) : toLayout(split);
  }
  const alternatives = others.filter((other) =>
    headerLine(other) < headerLine(best) ||
    (headerLine(other) === headerLine(best) && matchingRows(other) === matchingRows(best))
  );
  if (alternatives.length > 0) throw ambiguousSeparator([best, ...alternatives], context);
  return toLayout(best);
}

/** The layout of a file without a header row. Throws `RecordFileError` if several separators fit. */
export function headerlessLayout(sample: Sample, count: number, context: ReadContext): CsvLayout {
  const layout = { header: null, strayLines: new Set<number>(), firstRows: [] };
  const declared = declaredSeparator(sample, context);
  if (declared !== undefined || count === 1) return { ...layout, separator: declared ?? null };
  const fits = (row: CsvRow) => row.cells.length >= count && width(row) <= count;
  const all = candidates(sample, context, (rows) => rows.findIndex(fits));
  const score = ({ rows }: Candidate) => rows.filter(fits).length;
  const top = Math.max(...all.map(score));
  const best = all.filter((each) => score(each) === top);
  if (best.length > 1) throw ambiguousSeparator(best, context);
  return { ...layout, separator: best[0]?.separator ?? "," };
}
