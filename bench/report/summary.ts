/** The report's summary: the headline figures, and every figure in which Kafka is better. */
import type { Row, Section, TextSection } from "../result_types.ts";
import { KAFKA, median, TAKHIN } from "../results.ts";
import { headlineTables } from "./headline.ts";
import { isText } from "./section.ts";
import { targetOutcomes } from "./outcomes.ts";
import type { Explanations } from "./targets.ts";

const RATE_UNITS = ["MB/s", "1/s"];

interface Comparison {
  readonly section: string;
  readonly row: Row;
  readonly kafkaWins: boolean;
  /** Whether Takhin's best round is at least as good as Kafka's worst. */
  readonly overlaps: boolean;
}

function compare(section: string, row: Row): Comparison[] {
  const better = row.better ?? (RATE_UNITS.includes(row.unit) ? "higher" : "lower");
  if (better === "neither" || !(TAKHIN in row.values && KAFKA in row.values)) return [];
  const [ours, theirs] = [TAKHIN, KAFKA].map((broker) =>
    row.values[broker].map((value) => better === "higher" ? value : -value)
  );
  const overlaps = Math.max(...ours) >= Math.min(...theirs);
  return [{ section, row, kafkaWins: median(theirs) > median(ours), overlaps }];
}

function line({ section, row: { name, unit, digits, values }, overlaps }: Comparison): string {
  const text = (broker: string) => `${median(values[broker]).toFixed(digits)} ${unit}`;
  const caveat = overlaps ? " (the rounds overlap)" : "";
  return `- ${section}, ${name}: Kafka ${text(KAFKA)}, Takhin ${text(TAKHIN)}${caveat}\n`;
}

function whereKafkaWins(
  sections: readonly (Section | TextSection)[],
  explanations: Explanations,
): string[] {
  const all = sections.flatMap((section) =>
    isText(section) ? [] : section.rows.flatMap((row) => compare(section.title, row))
  );
  if (all.length === 0) return [];
  const wins = all.filter(({ kafkaWins }) => kafkaWins);
  const beyondNoise = new Set(
    wins.filter(({ overlaps }) => !overlaps).map(({ section }) => section),
  );
  const causes = [...beyondNoise].map((section) =>
    `- **${section}.** ${explanations[section] ?? "Not profiled."}\n`
  );
  return [
    "### Where Kafka wins\n",
    `Kafka has the better median in ${wins.length} of the ${all.length} figures on this page that compare the two. [Streams and Connect](EXTRAS.md) are compared separately.\n`,
    ...wins.length === 0 ? [] : [wins.map(line).join("")],
    ...causes.length === 0 ? [] : ["Causes, if the rounds do not overlap:\n", causes.join("")],
  ];
}

export function summaryMarkdown(
  sections: readonly (Section | TextSection)[],
  explanations: Explanations,
): string {
  const targets = targetOutcomes(sections);
  const met = targets.filter(({ verdict }) => verdict === "met");
  return [
    "## Summary\n",
    ...headlineTables(sections),
    `Takhin meets ${met.length} of the ${targets.length} [published targets](TARGETS.md).\n`,
    ...whereKafkaWins(sections, explanations),
  ].filter((text) => text !== "").join("\n");
}
