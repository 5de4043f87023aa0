/** Renders `TARGETS.md`: the published targets, with the cause of each miss. */
import type { Section, TextSection } from "../result_types.ts";
import { KAFKA, TAKHIN } from "../results.ts";
import { OTHER_TARGETS, type PublishedTarget, STANDING_TARGETS } from "../targets.ts";
import { figureOf } from "./figures.ts";
import { describeRun } from "./method.ts";
import { type TargetOutcome, targetOutcomes, type Verdict } from "./outcomes.ts";
import { ratioOf, table } from "./section.ts";

/** The causes of missed targets, by label, and of Kafka's wins, by section title. */
export type Explanations = Readonly<Record<string, string>>;

const LEGEND =
  `A target is met only if Takhin's worst round meets it, compared with Kafka's best. If only the medians meet it, the result is
inconclusive. [The results](RESULTS.md) describe the machine and the method.
`;

function cellsOf({ label, verdict, target, row }: TargetOutcome): string[] {
  return [
    label,
    verdict === "missed" ? "**missed**" : verdict,
    target.text,
    figureOf(row, TAKHIN),
    target.ratio === undefined ? "" : ratioOf(row, KAFKA)?.toFixed(2) ?? "",
  ];
}

function tableOf(outcomes: readonly TargetOutcome[]): string {
  const hasRatios = outcomes.some(({ target }) => target.ratio !== undefined);
  const head = ["metric", "result", "target", "Takhin", ...hasRatios ? ["Takhin / Kafka"] : []];
  return table(head, outcomes.map((each) => cellsOf(each).slice(0, head.length)));
}

function totals(outcomes: readonly TargetOutcome[]): string {
  const count = (wanted: Verdict) => outcomes.filter(({ verdict }) => verdict === wanted).length;
  const runs = new Set(outcomes.map(({ run }) => describeRun(run)));
  const source = runs.size === 0 ? "" : ` All figures come from ${[...runs].join(" and ")}.`;
  return `${count("met")} met, **${count("missed")} missed**, ` +
    `${count("inconclusive")} inconclusive.${source}\n`;
}

export function targetsMarkdown(
  sections: readonly (Section | TextSection)[],
  explanations: Explanations,
): string {
  const group = (title: string, targets: readonly PublishedTarget[]): string[] => {
    const outcomes = targetOutcomes(sections, targets);
    const causes = outcomes.filter(({ verdict }) => verdict === "missed")
      .map(({ label }) => `- **${label}.** ${explanations[label] ?? "Not investigated yet."}\n`);
    const unmeasured = targets.map(({ label }) => label)
      .filter((label) => !outcomes.some((each) => each.label === label));
    return [
      `## ${title}\n`,
      tableOf(outcomes),
      ...unmeasured.length === 0 ? [] : [`**Not measured:** ${unmeasured.join("; ")}.\n`],
      ...causes.length === 0 ? [] : ["Causes of the misses:\n", causes.join("")],
    ];
  };
  return [
    "# Performance targets\n",
    totals(targetOutcomes(sections)),
    LEGEND,
    ...group("Over 100,000 messages/s, and p99 under 10 ms", STANDING_TARGETS),
    ...group("Throughput, latency, memory and startup", OTHER_TARGETS),
  ].join("\n");
}
