/** Renders the project's performance targets, with explanations for the missed ones. */
import { TAKHIN } from "../results.ts";
import { cell, isText, ratioOf, table } from "./section.ts";
import type { Row, Section, TextSection } from "../result_types.ts";

/** The reasons for missed targets, by section title and row name. */
export type Explanations = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Enough decimals to distinguish a near miss from its target. */
const RATIO_DECIMALS = 3;

export interface TargetOutcome {
  readonly section: string;
  readonly reference: string;
  readonly row: Row;
  readonly text: string;
  readonly met: boolean;
}

export function targetOutcomes(sections: readonly (Section | TextSection)[]): TargetOutcome[] {
  return sections.flatMap((section) =>
    isText(section) ? [] : section.rows.flatMap((row) => {
      const { text, met = null } = row.target ?? {};
      if (text === undefined || met === null) return [];
      return [{ section: section.title, reference: section.reference, row, text, met }];
    })
  );
}

/** Formats the median with its unit, and its ratio to the reference's. */
function formatResult({ row, reference }: TargetOutcome): [value: string, ratio: string] {
  const { unit, digits, values } = row;
  const value = `${cell(values[TAKHIN], digits)} ${unit}`.trimEnd();
  const ratio = ratioOf(row, reference);
  return [value, ratio === null ? "" : `${Number(ratio.toFixed(RATIO_DECIMALS))} x`];
}

/** Lists the missed targets with their explanations, followed by the targets that are met. */
export function targetsMarkdown(
  sections: readonly (Section | TextSection)[],
  explanations: Explanations,
): string {
  const outcomes = targetOutcomes(sections);
  const missed = outcomes.filter(({ met }) => !met);
  const met = outcomes.filter((each) => each.met);
  const reasons = missed.map((each) => {
    const { section, row: { name }, text } = each;
    const reason = explanations[section]?.[name] ?? "Not investigated yet.";
    const [value, ratio] = formatResult(each);
    return `- **${section}: ${name}**: ${
      each.row.target?.ratio ? ratio : value
    }, target ${text}. ${reason}\n`;
  });
  const tables = [...Map.groupBy(met, ({ section }) => section)].map(([section, rows]) => {
    const cells = rows.map((each) => {
      const [value, ratio] = formatResult(each);
      return [each.row.name, each.row.target?.ratio ? ratio : value, each.text];
    });
    return `\n### ${section}\n\n${table(["metric", "result", "target"], cells)}`;
  });
  return [
    "# Project targets\n\n",
    "The targets for the measurements in [RESULTS.md](RESULTS.md). Most require outperforming " +
    `Kafka, not just matching it. ${met.length} of ${outcomes.length} are met.\n`,
    ...reasons.length === 0 ? [] : ["\n## Missed\n\n", ...reasons],
    ...tables.length === 0 ? [] : ["\n## Met\n", ...tables],
  ].join("");
}
