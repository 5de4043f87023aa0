/** Removes the padding of CSV cells, and warns about cells that may not be what the user intends. */
import type { CsvRow } from "../../lib/csv_parser.ts";
import { REPLACEMENT_CHARACTER } from "./read_content.ts";
import { excerpt, type ReadContext } from "./read_context.ts";
import { recordColumn } from "./read_csv_record.ts";

/** How a spreadsheet saves a number with more than 11 digits. */
const ROUNDED_NUMBER = /^\d(?:[.,]\d{1,14})?E\+[1-9]\d$/;
const TOTAL_LABEL = /^(?:(?:grand |sub)?totals?|sum|合计|总计):?$/i;
const PADDED = /^[ \t]/;

/** The spaces that the header has around its separators, which the rows are expected to have too. */
export interface Padding {
  readonly leading: RegExp | null;
  readonly hasTrailing: boolean;
}

export function paddingOf({ cells, quoted }: CsvRow): Padding | null {
  const later = cells.filter((cell, i) => i > 0 && !quoted[i] && cell.trim() !== "");
  const hasLeading = later.length > 0 && later.every((cell) => PADDED.test(cell));
  const hasTrailing = cells.slice(0, -1).some((cell, i) => !quoted[i] && /\S +$/.test(cell));
  if (!hasLeading) return hasTrailing ? { leading: null, hasTrailing } : null;
  const isAligned = hasTrailing || later.some((cell) => PADDED.test(cell.slice(1)));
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
    if (!quoted[i] && names[i] && (cell.startsWith(" ") || cell.endsWith(" "))) {
      context.warn(
        "spaces",
        `The spaces around ${excerpt(cell)} are imported as part of the cell.`,
      );
    }
  }
  if (!isExport && cells.length > 1 && TOTAL_LABEL.test(cells[0])) {
    context.warn(
      "total",
      `The row ${excerpt(cells[0])} looks like a sum, but is imported as a record.`,
    );
  }
}
