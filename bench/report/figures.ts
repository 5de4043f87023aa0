/** Rounds published figures, and decides whether a difference exceeds the noise. */
import type { Row, Section, TextSection } from "../result_types.ts";
import { median, TAKHIN } from "../results.ts";
import { isText } from "./section.ts";

const SIGNIFICANT_DIGITS = 3;
const RATE_UNITS = ["MB/s", "1/s"];

/** A few rounds often fail to overlap by chance, so the medians must also differ by this factor. */
export const DIFFERENCE_MIN = 1.1;

export type Winner = "Takhin" | "reference" | "tie";

/** Percentages keep their decimals, because 99.96% is not 100%. */
export function rounded(value: number, { unit, digits }: Pick<Row, "unit" | "digits">): string {
  if (unit === "%") return value.toFixed(digits);
  const significant = Number(value.toPrecision(SIGNIFICANT_DIGITS));
  const integerDigits = String(Math.trunc(Math.abs(significant))).length;
  const decimals = Math.max(0, Math.min(digits, SIGNIFICANT_DIGITS - integerDigits));
  // Rounding twice would turn 9.249 into 9.3.
  return (integerDigits > SIGNIFICANT_DIGITS ? significant : value).toLocaleString("en-US", {
    minimumFractionDigits: decimals,
    maximumFractionDigits: decimals,
  });
}

/** Formats a broker's median and unit, followed by the range if there are several rounds. */
export function figureOf(row: Row, broker: string): string {
  const values = row.values[broker];
  if (values === undefined) return "";
  const unit = row.unit === "1/s" ? "/s" : row.unit === "%" ? "%" : ` ${row.unit}`;
  const middle = rounded(median(values), row) + unit;
  if (values.length === 1) return middle;
  return `${middle} (${rounded(Math.min(...values), row)}–${rounded(Math.max(...values), row)})`;
}

/** Returns null if the row has no better direction, or lacks one of the two. */
export function winnerOf(row: Row, reference: string): Winner | null {
  const better = row.better ?? (RATE_UNITS.includes(row.unit) ? "higher" : "lower");
  if (better === "neither" || !(TAKHIN in row.values && reference in row.values)) return null;
  const isClearlyAbove = (upper: readonly number[], lower: readonly number[]) =>
    Math.min(...upper) > Math.max(...lower) && median(upper) >= median(lower) * DIFFERENCE_MIN;
  const ours = row.values[TAKHIN];
  const theirs = row.values[reference];
  if (rounded(median(ours), row) === rounded(median(theirs), row)) return "tie";
  if (isClearlyAbove(ours, theirs)) return better === "higher" ? "Takhin" : "reference";
  if (isClearlyAbove(theirs, ours)) return better === "higher" ? "reference" : "Takhin";
  return "tie";
}

export function findSection(
  sections: readonly (Section | TextSection)[],
  title: string,
): Section | undefined {
  const section = sections.find((each) => each.title === title);
  return section === undefined || isText(section) ? undefined : section;
}
