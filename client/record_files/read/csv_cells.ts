/** Removes the padding of CSV cells, and checks for rows and cells that may not be what the user intends. */
import type { CsvRow } from "../../../lib/text/csv_parser.ts";
import { REPLACEMENT_CHARACTER } from "./content.ts";
import { excerpt, type ReadContext, RecordProblem } from "./context.ts";
import { recordColumn } from "./csv_record.ts";

/** How a spreadsheet saves a number with more than 11 digits. */
const ROUNDED_NUMBER = /^\d(?:[.,]\d{1,14})?E\+[1-9]\d$/;
const TOTAL_LABEL =
  /^(?:(?:grand |sub)?total[se]?|sum(?:me|a)?|somme|gesamt(?:ergebnis)?|totaal|итого|[合总小]计|合計|汇总)[:：]?$/i;
/** What R and databases write for a missing value, and spreadsheets for a failed formula. */
const PLACEHOLDER = /^(?:NA|NULL|\\N|#N\/A|#NAME\?|#(?:REF|VALUE|NUM|DIV\/0)!)$/;
// deno-lint-ignore no-control-regex
const INVISIBLE = /[\x1a\x1b\ufeff]/;
/** UTF-16 that is read as UTF-8 has NULs. In the opposite case, a CRLF becomes the unassigned U+0A0D. */
const OTHER_ENCODING = /[\0\u0a0d]/;
const RULE = /^ ?[-+]*--[-+ ]*$/;
const ROW_COUNT = /^\(\d+ rows?(?: affected)?\)$/;
const PADDED = /^[ \t]/;

/** The spaces that the header has around its separators, which the rows are expected to have too. */
export interface Padding {
  readonly leading: RegExp | null;
  readonly hasTrailing: boolean;
}

export function detectPadding({ cells, quoted }: CsvRow): Padding | null {
  const laterCells = cells.filter((cell, i) => i > 0 && !quoted[i] && cell.trim() !== "");
  const hasLeading = laterCells.length > 0 && laterCells.every((cell) => PADDED.test(cell));
  const hasTrailing = cells.slice(0, -1).some((cell, i) => !quoted[i] && /\S +$/.test(cell));
  if (!hasLeading) return hasTrailing ? { leading: null, hasTrailing } : null;
  const isAligned = hasTrailing || laterCells.some((cell) => PADDED.test(cell.slice(1)));
  return { leading: isAligned ? /^[ \t]+/ : PADDED, hasTrailing };
}

export function withoutPadding(row: CsvRow, padding: Padding | null, context: ReadContext): CsvRow {
  if (padding === null) return row;
  const { leading, hasTrailing } = padding;
  const isPadded = (cell: string, i: number) =>
    i === 0 || row.quoted[i] || cell === "" || PADDED.test(cell);
  if (leading !== null && !row.cells.every(isPadded)) return row;
  const cells = row.cells.map((cell, i) => {
    if (row.quoted[i]) return cell;
    if (leading === null) return cell.trimEnd();
    return hasTrailing ? cell.trim() : i === 0 ? cell : cell.replace(leading, "");
  });
  if (cells.some((cell, i) => cell !== row.cells[i])) {
    context.warn(
      "padding",
      "Spaces next to separators are removed, because the header has them too. Quote a cell to keep them.",
    );
  }
  return { ...row, cells };
}

/** The text of an export is known to be exact unless a spreadsheet has rounded it. */
export function warnAboutCells(
  { cells, quoted }: CsvRow,
  names: readonly string[],
  isExport: boolean,
  context: ReadContext,
): void {
  for (let i = 0; i < cells.length; i++) {
    const cell = cells[i];
    if (ROUNDED_NUMBER.test(cell) && recordColumn(names[i]) !== "timestamp") {
      context.warn(
        "rounded",
        `${
          excerpt(cell)
        } looks like a long number that a spreadsheet has rounded. It is imported as it is.`,
      );
    }
    if (isExport) continue;
    if (cell.includes(REPLACEMENT_CHARACTER)) {
      context.warn(
        "replacement",
        "The row contains U+FFFD, which may have replaced other characters.",
      );
    }
    if (!quoted[i] && PLACEHOLDER.test(cell)) {
      context.warn(
        "placeholder",
        `${excerpt(cell)} may be a placeholder for a missing value, but is imported as text.`,
      );
    }
    const invisible = INVISIBLE.exec(cell)?.[0].charCodeAt(0);
    if (invisible !== undefined) {
      const code = invisible.toString(16).toUpperCase().padStart(4, "0");
      context.warn(
        "invisible",
        `The row contains the invisible character U+${code}, which is imported too.`,
      );
    }
    if (!quoted[i] && names[i] && (cell.startsWith(" ") || cell.endsWith(" "))) {
      context.warn(
        "spaces",
        `The spaces around ${excerpt(cell)} are imported as part of the cell.`,
      );
    }
  }
}

/** Recognizes the totals and notes below a table with several columns. */
export function warnAboutRow(
  { cells }: CsvRow,
  followsBlankRow: boolean,
  context: ReadContext,
): void {
  const first = cells.findIndex((cell) => cell !== "");
  const label = cells[first];
  if (TOTAL_LABEL.test(label)) {
    context.warn(
      "total",
      `The row ${excerpt(label)} looks like a sum, but is imported as a record.`,
    );
  } else if (followsBlankRow && cells.findLastIndex((cell) => cell !== "") === first) {
    context.warn(
      "note",
      `The row ${excerpt(label)} looks like a note, but is imported as a record.`,
    );
  }
}

/** Throws `RecordProblem` for a row that is not data. An export may contain any text, so it is not checked. */
export function checkIsData({ line, cells, quoted }: CsvRow, header: CsvRow | null): void {
  if (cells.some((cell) => OTHER_ENCODING.test(cell))) {
    throw new RecordProblem(
      "The row has binary data, or the file mixes UTF-8 and UTF-16. Save the whole file " +
        "as UTF-8, and write binary data as hex or base64.",
    );
  }
  if (quoted[0]) return;
  const isRule = line - 1 === header?.line && cells.every((cell) => RULE.test(cell));
  if (isRule || (cells.length === 1 && ROW_COUNT.test(cells[0]))) {
    throw new RecordProblem(
      `${
        excerpt(cells[0])
      } looks like the formatting of a query tool. Remove the line, or quote it if it is data.`,
    );
  }
}
