/** Formats `results.json` with one row per line, so that a diff shows which figures changed. */
import type { Report } from "./report.ts";

/** The arrays whose elements each take one line. */
const TABLES: ReadonlySet<string> = new Set(["environment", "rows", "plots"]);

function block([open, close]: "[]" | "{}", items: readonly string[]): string {
  if (items.length === 0) return open + close;
  return `${open}\n  ${items.join(",\n").replaceAll("\n", "\n  ")}\n${close}`;
}

function formatValue(key: string, value: unknown): string {
  if (!Array.isArray(value)) return JSON.stringify(value);
  if (key === "sections") return block("[]", value.map(formatObject));
  if (TABLES.has(key)) return block("[]", value.map((row) => JSON.stringify(row)));
  return JSON.stringify(value);
}

function formatObject(object: object): string {
  const entries = Object.entries(object).filter(([, value]) => value !== undefined);
  return block("{}", entries.map(([key, value]) => `"${key}": ${formatValue(key, value)}`));
}

export function resultsJson(report: Report): string {
  return `${formatObject(report)}\n`;
}
