/** The start of the report: the headline figures, and every figure in which Kafka is clearly better. */
import type { Section, TextSection } from "../result_types.ts";
import { KAFKA } from "../results.ts";
import { DIFFERENCE_MIN, winnerOf } from "./figures.ts";
import { targetOutcomes } from "./outcomes.ts";
import { isText } from "./section.ts";
import { selectionTable } from "./selection_table.ts";
import { APACHE_KAFKA, HEADLINES, type SelectedRow } from "./selections.ts";
import type { Explanations } from "./targets.ts";

type Sections = readonly (Section | TextSection)[];

const LEGEND = "Figures are medians, with the range of the rounds in parentheses. Latencies are " +
  "end to end. A difference is a **tie** if the ranges overlap, or if the medians are within " +
  `${Math.round((DIFFERENCE_MIN - 1) * 100)}%.\n`;

/** Extra parts are omitted, because their other column is a library or a single run. */
function comparisons(sections: Sections) {
  return sections.flatMap((section) => {
    if (isText(section) || section.run?.extra) return [];
    return section.rows.flatMap((row) => {
      const winner = winnerOf(row, KAFKA);
      return winner === null ? [] : [{ title: section.title, name: row.name, winner }];
    });
  });
}

export function summaryMarkdown(sections: Sections): string {
  const all = comparisons(sections);
  const count = (wanted: string) => all.filter(({ winner }) => winner === wanted).length;
  const targets = targetOutcomes(sections);
  const met = targets.filter(({ verdict }) => verdict === "met");
  return [
    "## Summary\n",
    ...HEADLINES.flatMap((selection) => selectionTable(selection, sections) ?? []),
    LEGEND,
    `Of all ${all.length} compared figures, Takhin is better in ${count("Takhin")}, Kafka is ` +
    `better in ${count("reference")}, and ${count("tie")} are ties. ` +
    `Takhin meets ${met.length} of its ${targets.length} [targets](TARGETS.md). ` +
    "[Connect, streams and queues](EXTRAS.md) are compared separately.\n",
  ].join("\n");
}

export function kafkaWins(sections: Sections): { title: string; name: string }[] {
  return comparisons(sections).filter(({ winner }) => winner === "reference");
}

/** Returns no text if Kafka wins nowhere. */
export function kafkaWinsMarkdown(sections: Sections, explanations: Explanations): string[] {
  const wins = kafkaWins(sections);
  const rows = wins.map(({ title, name }): SelectedRow => [`${title}, ${name}`, title, name]);
  const selection = { title: "Figure", reference: APACHE_KAFKA, omitsWinner: true, rows } as const;
  const table = selectionTable(selection, sections);
  if (table === null) return [];
  const causes = [...new Set(wins.map(({ title }) => title))]
    .map((title) => `- **${title}.** ${explanations[title] ?? "Not profiled."}\n`);
  return ["## Where Kafka wins\n", table, causes.join("")];
}
