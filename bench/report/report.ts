/**
 * Stores the latest results in `bench/results.json`, and generates `bench/RESULTS.md` and the plots
 * from them. This allows an explanation in `bench/missed.yaml` to be added without measuring again.
 */
import { joinPath } from "../../lib/fs/files.ts";
import { parseYaml } from "../../lib/text/yaml.ts";
import { PROJECT } from "../brokers/takhin.ts";
import { KAFKA } from "../results.ts";
import { linePlot } from "./line_plot.ts";
import { headlineTable } from "./headline.ts";
import { overview } from "./overview.ts";
import { isText, sectionMarkdown, table } from "./section.ts";
import type { Section, TextSection } from "../result_types.ts";
import { type Explanations, targetsMarkdown } from "./targets.ts";

const BENCH_DIRECTORY = joinPath(PROJECT, "bench");
const DATA = joinPath(BENCH_DIRECTORY, "results.json");
const PAGE = joinPath(BENCH_DIRECTORY, "RESULTS.md");
const PLOTS = joinPath(BENCH_DIRECTORY, "plots");
const MISSED = joinPath(BENCH_DIRECTORY, "missed.yaml");

const OVERVIEW = "overview";

export interface Report {
  /** The hardware and software versions of the latest run, as table rows. */
  readonly environment: readonly (readonly string[])[];
  readonly sections: readonly (Section | TextSection)[];
}

const EMPTY: Report = { environment: [], sections: [] };

/** Replaces the section with the same title, or appends the section if it is new. */
export function withSection(report: Report, section: Section | TextSection): Report {
  const { sections } = report;
  const at = sections.findIndex(({ title }) => title === section.title);
  return { ...report, sections: at < 0 ? [...sections, section] : sections.with(at, section) };
}

/** Returns the Markdown page and the SVG plots by name. */
export function render(
  report: Report,
  explanations: Explanations,
): { page: string; plots: ReadonlyMap<string, string> } {
  const { environment, sections } = report;
  const plots = new Map<string, string>();
  for (const section of sections) {
    if (isText(section)) continue;
    for (const plot of section.plots) plots.set(plot.name, linePlot(plot));
  }
  const overviewSvg = overview(sections);
  if (overviewSvg !== null) plots.set(OVERVIEW, overviewSvg);
  const comparisons = sections.filter((each) => !isText(each) && each.brokers.includes(KAFKA));
  const standalone = sections.filter((each) => !comparisons.includes(each));
  const page = [
    "# Takhin vs. Apache Kafka\n",
    "Medians of several rounds on one machine, alternating between the two brokers.\n",
    headlineTable(sections),
    "The tables below show the minimum and maximum in parentheses. To repeat all " +
    "measurements and regenerate this page, run `deno task bench --full --write`.\n",
    table(["", ""], environment),
    ...[...comparisons, ...standalone].map((section) =>
      sectionMarkdown(section, { targets: false })
    ),
    targetsMarkdown(sections, explanations),
    ...overviewSvg === null ? [] : [`![Takhin vs. Apache Kafka](plots/${OVERVIEW}.svg)\n`],
  ].join("\n");
  return { page, plots };
}

/** Returns the stored report, or an empty report if the file does not exist. */
export async function readReport(): Promise<Report> {
  try {
    return JSON.parse(await Deno.readTextFile(DATA));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return EMPTY;
    throw error;
  }
}

/** Writes the results, the page and the plots, and deletes obsolete plots. */
export async function writeReport(report: Report): Promise<void> {
  await Deno.writeTextFile(DATA, `${JSON.stringify(report, null, 2)}\n`);
  const explanations = parseYaml(await Deno.readTextFile(MISSED)) ?? {};
  const { page, plots } = render(report, explanations as Explanations);
  await Deno.writeTextFile(PAGE, page);
  await Deno.mkdir(PLOTS, { recursive: true });
  for await (const { name } of Deno.readDir(PLOTS)) {
    if (!plots.has(name.replace(/\.svg$/, ""))) await Deno.remove(joinPath(PLOTS, name));
  }
  for (const [name, svg] of plots) {
    await Deno.writeTextFile(joinPath(PLOTS, `${name}.svg`), svg);
  }
}
