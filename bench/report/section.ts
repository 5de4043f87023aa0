/** Renders the results of a part as Markdown. */
import { median, TAKHIN } from "../results.ts";
import type { Row, Section, TextSection } from "../result_types.ts";

export const isText = (section: Section | TextSection): section is TextSection => "text" in section;

/** Renders a section for the terminal, with the median, minimum and maximum of every metric. */
export function sectionMarkdown(section: Section | TextSection): string {
  const head = `### ${section.title}\n\n`;
  return head + (isText(section) ? section.text : `${section.note}\n\n${tableOf(section)}`);
}

/** Returns Takhin's median divided by the reference's median, or null if that is undefined. */
export function ratioOf({ values }: Row, reference: string): number | null {
  if (values[TAKHIN] === undefined || values[reference] === undefined) return null;
  const ratio = median(values[TAKHIN]) / median(values[reference]);
  return Number.isFinite(ratio) ? ratio : null;
}

function tableOf({ reference, brokers, rows }: Section): string {
  const compared = brokers.includes(TAKHIN) && brokers.includes(reference);
  const showsTargets = rows.some(({ target }) => target !== undefined);
  const head = [
    "metric",
    "unit",
    ...brokers,
    ...compared ? [`${TAKHIN} / ${reference}`] : [],
    ...showsTargets ? ["target", "met"] : [],
  ];
  const lines = rows.map((row) => {
    const { name, unit, digits, values, target } = row;
    const met = target?.met ?? null;
    return [
      name,
      unit,
      ...brokers.map((broker) => cell(values[broker], digits)),
      ...compared ? [ratioOf(row, reference)?.toFixed(2) ?? ""] : [],
      ...showsTargets ? [target?.text ?? "", met === null ? "" : met ? "yes" : "**missed**"] : [],
    ];
  });
  return table(head, lines);
}

/** Formats the median, followed by the range if there are several values. */
function cell(values: readonly number[] | undefined, digits: number): string {
  if (values === undefined) return "";
  const text = (value: number) => value.toFixed(digits);
  const middle = text(median(values));
  if (values.length === 1) return middle;
  return `${middle} (${text(Math.min(...values))}–${text(Math.max(...values))})`;
}

/** Renders a Markdown table with aligned columns. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = head.map((text, i) => Math.max(text.length, ...rows.map((row) => row[i].length)));
  const line = (cells: readonly string[]) =>
    `| ${cells.map((text, i) => text.padEnd(widths[i])).join(" | ")} |\n`;
  return line(head) + line(widths.map((width) => "-".repeat(width))) + rows.map(line).join("");
}
