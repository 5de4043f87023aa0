/** Renders selected rows with rounded figures. */
import type { Row, Section, TextSection } from "../result_types.ts";
import { TAKHIN } from "../results.ts";
import { figureOf, findSection, winnerOf } from "./figures.ts";
import { table } from "./section.ts";
import type { Selection } from "./selections.ts";

interface Column {
  readonly heading: string;
  cell(row: Row): string;
}

function columnsOf({ reference, omitsWinner }: Selection): Column[] {
  const columns: Column[] = [{ heading: "Takhin", cell: (row) => figureOf(row, TAKHIN) }];
  if (reference === undefined) return columns;
  columns.push({ heading: reference.name, cell: (row) => figureOf(row, reference.column) });
  if (omitsWinner) return columns;
  const better = (row: Row) => {
    const winner = winnerOf(row, reference.column);
    return winner === "reference" ? reference.name : winner ?? "";
  };
  return [...columns, { heading: "Better", cell: better }];
}

/** Omits the rows that have no results, and returns null if none has. */
export function selectionTable(
  selection: Selection,
  sections: readonly (Section | TextSection)[],
  heading = selection.title,
): string | null {
  const columns = columnsOf(selection);
  const { variant } = selection;
  if (variant) {
    columns.push({
      heading: variant.name,
      cell: (row) => figureOf(row, variant.column),
    });
  }
  const lines = selection.rows.flatMap(([label, title, name]) => {
    const row = findSection(sections, title)?.rows.find((each) => each.name === name);
    return row === undefined ? [] : [[label, ...columns.map(({ cell }) => cell(row))]];
  });
  if (lines.length === 0) return null;
  return table([heading, ...columns.map((column) => column.heading)], lines);
}
