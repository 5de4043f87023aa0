/** Recognizes a whole table in one JSON object with a member per column, which is the default of pandas. */
import type { JsonSource } from "../../../lib/text/json_source.ts";
import { type ReadContext, RecordProblem } from "./context.ts";

const FIX = 'Save one object per row (pandas: orient="records")';

/** Only this many columns and rows are compared. */
const COMPARED_MAX = 20;

/** The row labels of a column, or null if the value cannot be a column. */
function rowLabels(column: JsonSource): string | null {
  if (column.kind === "array") {
    const count = column.elements().take(COMPARED_MAX).toArray().length;
    return count > 1 ? `${count} rows` : null;
  }
  if (column.kind !== "object") return null;
  const labels = column.members().take(COMPARED_MAX).map(([name]) => name).toArray().join();
  return /^\d[\d,]*$/.test(labels) ? labels : null;
}

function isStoredByColumn(object: JsonSource): boolean {
  let first: string | undefined;
  let count = 0;
  for (const [, column] of object.members()) {
    const labels = rowLabels(column);
    if (labels === null || labels !== (first ??= labels)) return false;
    if (++count === COMPARED_MAX) break;
  }
  return count > 1;
}

export function warnIfStoredByColumn(object: JsonSource, context: ReadContext): void {
  if (!isStoredByColumn(object)) return;
  context.warn(
    "columns",
    `The object may be a table that is stored by column, but is imported as one record. ${FIX}.`,
  );
}

/** Throws `RecordProblem`. */
export function rejectIfStoredByColumn(object: JsonSource, context: ReadContext): void {
  if (!isStoredByColumn(object)) return;
  throw new RecordProblem(
    `The object seems to be a table that is stored by column. ${FIX}, or set ${
      context.option("dialect")
    } to "compact" if it is one record.`,
    ["dialect"],
  );
}
