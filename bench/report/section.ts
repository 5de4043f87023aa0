/** Renders the results of a part as Markdown. */
import { median, TAKHIN } from "../results.ts";
import type { Row, Section, TextSection } from "../result_types.ts";

export const isText = (section: Section | TextSection): section is TextSection => "text" in section;

/**
 * Renders a section with one row per metric, showing the median, minimum and maximum. A
 * published section omits the targets and the ratios, which mislead if a broker was overloaded.
 */
export function sectionMarkdown(
  section: Section | TextSection,
  { isPublished = false } = {},
): string {
  const head = `### ${section.title}\n\n`;
  if (isText(section)) return head + section.text;
  const { note, plots } = section;
  return [
    `${head}${note}\n\n${tableOf(section, isPublished)}`,
    ...plots.map(({ name, title }) => `\n![${title}](plots/${name}.svg)\n`),
  ].join("");
}

/** Returns Takhin's median divided by the reference's median, or null if that is undefined. */
export function ratioOf({ values }: Row, reference: string): number | null {
  if (values[TAKHIN] === undefined || values[reference] === undefined) return null;
  const ratio = median(values[TAKHIN]) / median(values[reference]);
  return Number.isFinite(ratio) ? ratio : null;
}

function tableOf({ reference, brokers, rows }: Section, isPublished: boolean): string {
  const compared = !isPublished && brokers.includes(TAKHIN) && brokers.includes(reference);
  const showsTargets = !isPublished && rows.some(({ target }) => target !== undefined);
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
export function cell(values: readonly number[] | undefined, digits: number): string {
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
