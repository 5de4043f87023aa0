/** Formats human-readable tables with aligned columns. */
import { displayWidth } from "../../lib/text/display_width.ts";
import { printable } from "../../lib/text/printable.ts";

/** Null is shown as a dash. */
export type Cell = string | number | null;

const GAP = "  ";

/** Returns the lines of a table, header first. Numeric columns are right-aligned. */
export function table(
  header: readonly string[],
  rows: readonly (readonly Cell[])[],
): string[] {
  const texts = [header, ...rows.map((row) => row.map((cell) => printable(String(cell ?? "-"))))];
  const columns = header.map((_, i) => ({
    width: texts.reduce((max, row) => Math.max(max, displayWidth(row[i])), 0),
    isNumeric: rows.some((row) => typeof row[i] === "number"),
  }));
  return texts.map((row) =>
    row
      .map((text, i) => {
        const { width, isNumeric } = columns[i];
        const padding = " ".repeat(width - displayWidth(text));
        return isNumeric ? padding + text : text + padding;
      })
      .join(GAP)
      .trimEnd()
  );
}
