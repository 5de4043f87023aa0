/**
 * Checks the header of a table with arbitrary column names. A title, a header and a row of units are all text,
 * so only the numbers in the rows below can tell them apart.
 */
import type { CsvRow } from "../../../lib/text/csv_parser.ts";
import { excerpt, formatNames, type ReadContext } from "./context.ts";
import { RecordFileError, type WarningItem } from "../types.ts";

const NUMBER_OR_DATE = /^-?\d[\d.,:/T Z-]*$/;
const MISSING_NUMBER = /^(?:|-+|\?|#?n\/?a|nan|null|none|unknown|\\N)$/i;

/** Fewer numbers do not show that a column is numeric. */
const NUMBERS_MIN = 2;

/** The columns that the user has named in the options. They identify the header. */
export function namedColumns({ options: { table } }: ReadContext): string[] {
  const names = [...table?.types?.keys() ?? []];
  return table?.keyColumn === undefined ? names : [table.keyColumn, ...names];
}

function cellAt({ cells }: CsvRow, column: number): string {
  return cells[column]?.trim() ?? "";
}

function hasNumber({ cells }: CsvRow): boolean {
  return cells.some((cell) => NUMBER_OR_DATE.test(cell.trim()));
}

function filledColumns(row: CsvRow): number[] {
  return [...row.cells.keys()].filter((column) => cellAt(row, column) !== "");
}

function isNumeric(rows: readonly CsvRow[], column: number): boolean {
  const cells = rows.map((row) => cellAt(row, column)).filter((cell) => !MISSING_NUMBER.test(cell));
  return cells.length >= NUMBERS_MIN && cells.every((cell) => NUMBER_OR_DATE.test(cell));
}

/** The cells of a row without numbers that are above a numeric column. */
function labelsAboveNumbers(rows: readonly CsvRow[], index: number): string[] {
  if (hasNumber(rows[index])) return [];
  const below = rows.slice(index + 1);
  return filledColumns(rows[index])
    .filter((column) => isNumeric(below, column))
    .map((column) => cellAt(rows[index], column))
    .filter((label) => !label.startsWith("--"));
}

/**
 * Returns the doubts about a header. `rows` are the first rows below it that are not blank.
 * Throws `RecordFileError` if another row is as likely to be the header, or if the header is data.
 */
export function checkTableHeader(
  header: CsvRow,
  rows: readonly CsvRow[],
  context: ReadContext,
): WarningItem[] {
  const warning = (line: number, message: string) => [{ type: "warning" as const, line, message }];
  const names = filledColumns(header).map((column) => cellAt(header, column));
  const addHeader = `If the file has no header row, add one or use ${context.option("columns")}.`;
  const number = names.find((name) => NUMBER_OR_DATE.test(name));
  const looksLikeData = `The column name ${excerpt(number ?? "")} looks like data. ${addHeader}`;
  if (number === names[0]) throw new RecordFileError(header.line, looksLikeData, ["columns"]);

  const isNamed = namedColumns(context).length > 0;
  const index = rows.findIndex((row, i) => {
    const startsBlock = i === 0 || row.line > rows[i - 1].line + 1;
    const isRepeated = names.every((name) => row.cells.some((cell) => cell.includes(name)));
    return startsBlock && !isRepeated && labelsAboveNumbers(rows, i).length > 0;
  });
  if (index >= 0) {
    const { line } = rows[index];
    const labels = labelsAboveNumbers(rows, index);
    const isComplete = filledColumns(rows[index]).length >= names.length;
    // A code such as "SW1A" or a placeholder such as "n/a" is more likely data than a column name.
    const mayBeData = labels.some((label) => /\d/.test(label) || MISSING_NUMBER.test(label));
    if (!isNamed && isComplete && !mayBeData) {
      throw new RecordFileError(
        header.line,
        `Lines ${header.line} and ${line} could each be the header. Remove titles and units, ` +
          `or name a column of the header with ${context.option("keyColumn")} or ${
            context.option("types")
          }.`,
        ["keyColumn", "types"],
      );
    }
    return warning(
      line,
      `The row has ${excerpt(labels[0])} where the next rows have numbers. ` +
        "It is imported as a record, so remove it if it has units or column names.",
    );
  }
  if (number !== undefined) return warning(header.line, looksLikeData);
  if (isNamed || (rows.length > 0 && hasNumber(rows[0]))) return [];
  return warning(
    header.line,
    `This line is read as the header: ${
      formatNames(names)
    }. Remove it if it is a title. ${addHeader}`,
  );
}
