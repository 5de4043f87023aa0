/** Quotes names and strings for SQL. */
import { DataError } from "../../data/errors.ts";

function rejectNul(text: string): void {
  if (text.includes("\0")) throw new DataError("PostgreSQL does not allow the character U+0000");
}

/** Quotes and joins the parts of a name, such as a schema and a table. Throws `DataError`. */
export function quoteIdentifier(...parts: readonly string[]): string {
  parts.forEach(rejectNul);
  return parts.map((part) => `"${part.replaceAll('"', '""')}"`).join(".");
}

/** Relies on `standard_conforming_strings`, which every connection enables. Throws `DataError`. */
export function quoteLiteral(text: string): string {
  rejectNul(text);
  return `'${text.replaceAll("'", "''")}'`;
}
