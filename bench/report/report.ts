/**
 * Stores the latest results in `bench/results.json`, and generates the pages and plots from them.
 * This allows an explanation in `bench/missed.yaml` to be added without measuring again.
 */
import { joinPath } from "../../lib/fs/files.ts";
import { parseYaml } from "../../lib/text/yaml.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import { findSection } from "./figures.ts";
import { linePlot } from "./line_plot.ts";
import { describeRun, methodMarkdown } from "./method.ts";
import { overview } from "./overview.ts";
import { resultsJson } from "./results_json.ts";
import { isText } from "./section.ts";
import { selectionTable } from "./selection_table.ts";
import { EXTRA_TABLES } from "./selections.ts";
import type { Environment, Section, TextSection } from "../result_types.ts";
import { kafkaWinsMarkdown, summaryMarkdown } from "./summary.ts";
import { type Explanations, targetsMarkdown } from "./targets.ts";

const BENCH_DIRECTORY = joinPath(PROJECT, "bench");
const DATA = joinPath(BENCH_DIRECTORY, "results.json");
const PAGE = joinPath(BENCH_DIRECTORY, "RESULTS.md");
const TARGETS = joinPath(BENCH_DIRECTORY, "TARGETS.md");
const EXTRAS = joinPath(BENCH_DIRECTORY, "EXTRAS.md");
const PLOTS = joinPath(BENCH_DIRECTORY, "plots");
const MISSED = joinPath(BENCH_DIRECTORY, "missed.yaml");

const OVERVIEW = "overview";

export interface Report {
  /** The environment of the run that created the report. Later runs record their differences. */
  readonly environment: Environment;
  readonly sections: readonly (Section | TextSection)[];
  /** The parts that produced no results, and whether they failed or were skipped. */
  readonly missing?: Readonly<Record<string, string>>;
}

export const EMPTY_REPORT: Report = { environment: [], sections: [] };

/** Returns the report to which a run in `current` adds its sections, and that run's `environment`. */
export function withEnvironment(
  report: Report,
  current: Environment,
): [report: Report, differences: Environment | undefined] {
  if (report.sections.length === 0) return [{ ...report, environment: current }, undefined];
  const recorded = new Map(report.environment.map(([name, value]) => [name, value]));
  const differences = current.filter(([name, value]) => recorded.get(name) !== value);
  return [report, differences.length === 0 ? undefined : differences];
}

/** Returns the report that a full run starts from. It keeps only the extra parts of that version. */
export function forFullRun(report: Report, current: Environment, version: string): Report {
  const values = new Map(current.map(([name, value]) => [name, value]));
  const sections = report.sections.flatMap((section) => {
    const { run } = section;
    if (!run?.extra || run.version !== version) return [];
    const rows = [...report.environment, ...run.environment ?? []];
    const environment = [...new Map(rows.map(([name, value]) => [name, value]))]
      .filter(([name, value]) => values.get(name) !== value);
    return [{ ...section, run: { ...run, environment } }];
  });
  return { environment: current, sections };
}

/** Adds or replaces the section of a part. `order` lists the names of all parts. */
export function withSection(
  report: Report,
  part: string,
  section: Section | TextSection,
  order: readonly string[],
): Report {
  const { [part]: _, ...missing } = report.missing ?? {};
  const rank = ({ part }: Section | TextSection) => order.indexOf(part ?? "");
  const sections = [...report.sections.filter((each) => each.part !== part), { ...section, part }];
  return { ...report, missing, sections: sections.sort((a, b) => rank(a) - rank(b)) };
}

/** Records that a part produced no results, unless the report has earlier ones. */
export function withMissing(report: Report, part: string, outcome: string): Report {
  if (report.sections.some((each) => each.part === part)) return report;
  return { ...report, missing: { ...report.missing, [part]: outcome } };
}

function extrasMarkdown({ sections }: Report): string {
  const tables = EXTRA_TABLES.flatMap((selection) => {
    const section = findSection(sections, selection.title);
    if (section === undefined) return [];
    const [introduction] = section.note.split("\n");
    return [
      `## ${section.title}\n`,
      `${introduction} Measured with ${describeRun(section.run)}.\n`,
      selectionTable(selection, sections, "Figure") ?? [],
    ].flat();
  });
  return [
    "# Additional benchmarks\n",
    "These parts run separately from the [main comparison](RESULTS.md), with the same method. " +
    "The machine's speed varies between runs, so compare figures only within a table. " +
    "`deno task bench --show` prints their complete workloads and figures.\n",
    ...tables,
  ].join("\n");
}

/** Returns the Markdown pages and the SVG plots by name. */
export function render(
  report: Report,
  explanations: Explanations,
): { page: string; targets: string; extras: string; plots: ReadonlyMap<string, string> } {
  const sections = report.sections.filter(({ run }) => !run?.extra);
  const linePlots = sections.flatMap((section) => isText(section) ? [] : section.plots);
  const plots = new Map(linePlots.map((plot) => [plot.name, linePlot(plot)]));
  const overviewSvg = overview(sections);
  if (overviewSvg !== null) plots.set(OVERVIEW, overviewSvg);
  const images = linePlots.map(({ name, title }) => `![${title}](plots/${name}.svg)\n`);
  const page = [
    "# Benchmark results\n",
    summaryMarkdown(report.sections),
    ...kafkaWinsMarkdown(sections, explanations),
    ...images.length === 0 ? [] : ["## Plots\n", ...images],
    methodMarkdown(report),
  ].join("\n");
  const chart = overviewSvg === null ? "" : `\n![Takhin vs. Apache Kafka](plots/${OVERVIEW}.svg)\n`;
  return {
    page,
    targets: targetsMarkdown(sections, explanations) + chart,
    extras: extrasMarkdown(report),
    plots,
  };
}

/** Returns the stored report, or an empty report if the file does not exist. */
export async function readReport(): Promise<Report> {
  try {
    return JSON.parse(await Deno.readTextFile(DATA));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return EMPTY_REPORT;
    throw error;
  }
}

export async function readExplanations(): Promise<Explanations> {
  return (parseYaml(await Deno.readTextFile(MISSED)) ?? {}) as Explanations;
}

/** Writes the results, the page and the plots, and deletes obsolete plots. */
export async function writeReport(report: Report): Promise<void> {
  await Deno.writeTextFile(DATA, resultsJson(report));
  const { page, targets, extras, plots } = render(report, await readExplanations());
  await Deno.writeTextFile(PAGE, page);
  await Deno.writeTextFile(TARGETS, targets);
  await Deno.writeTextFile(EXTRAS, extras);
  await Deno.mkdir(PLOTS, { recursive: true });
  for await (const { name } of Deno.readDir(PLOTS)) {
    if (!plots.has(name.replace(/\.svg$/, ""))) await Deno.remove(joinPath(PLOTS, name));
  }
  for (const [name, svg] of plots) {
    await Deno.writeTextFile(joinPath(PLOTS, `${name}.svg`), svg);
  }
}
