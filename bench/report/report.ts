/**
 * What was measured last, kept in `bench/results.json`. `bench/RESULTS.md` and the plots are made of it,
 * so that an explanation (`bench/missed.yaml`) can be added without measuring again.
 */
import { joinPath } from "../../lib/fs/files.ts";
import { parseYaml } from "../../lib/text/yaml.ts";
import { PROJECT } from "../brokers/takhin.ts";
import { KAFKA } from "../results.ts";
import { linePlot } from "./line_plot.ts";
import { headlineTable } from "./headline.ts";
import { overview } from "./overview.ts";
import { isText, type Section, sectionMarkdown, table, type TextSection } from "./section.ts";
import { type Explanations, targetsMarkdown } from "./targets.ts";

const FOLDER = joinPath(PROJECT, "bench");
const DATA = joinPath(FOLDER, "results.json");
const PAGE = joinPath(FOLDER, "RESULTS.md");
const PLOTS = joinPath(FOLDER, "plots");
const MISSED = joinPath(FOLDER, "missed.yaml");

const OVERVIEW = "overview";

export interface Report {
  /** Machine and versions of the last run, as rows of a table. */
  readonly environment: readonly (readonly string[])[];
  readonly sections: readonly (Section | TextSection)[];
}

const EMPTY: Report = { environment: [], sections: [] };

/** Takes a section in, where the one of the same title stood or at the end. */
export function withSection(report: Report, section: Section | TextSection): Report {
  const { sections } = report;
  const at = sections.findIndex(({ title }) => title === section.title);
  return { ...report, sections: at < 0 ? [...sections, section] : sections.with(at, section) };
}

/** The page, and the plots by their names. */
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
  const all = overview(sections);
  if (all !== null) plots.set(OVERVIEW, all);
  const besideKafka = sections.filter((each) => !isText(each) && each.brokers.includes(KAFKA));
  const alone = sections.filter((each) => !besideKafka.includes(each));
  const page = [
    "# Takhin beside Apache Kafka\n",
    "Medians of several rounds on one machine, in which the two brokers took turns.\n",
    headlineTable(sections),
    "The sections have the smallest and the largest value in brackets. `deno task bench --full --write` " +
    "measures everything again and writes this page.\n",
    table(["", ""], environment),
    ...[...besideKafka, ...alone].map((section) => sectionMarkdown(section, { targets: false })),
    targetsMarkdown(sections, explanations),
    ...all === null ? [] : [`![Takhin beside Kafka](plots/${OVERVIEW}.svg)\n`],
  ].join("\n");
  return { page, plots };
}

/** The report as it was last written; empty where there is none. */
export async function readReport(): Promise<Report> {
  try {
    return JSON.parse(await Deno.readTextFile(DATA));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return EMPTY;
    throw error;
  }
}

/** Writes data, page and plots; plots that are no more are removed. */
export async function writeReport(report: Report): Promise<void> {
  await Deno.writeTextFile(DATA, `${JSON.stringify(report, null, 2)}\n`);
  const explanations = parseYaml(await Deno.readTextFile(MISSED)) ?? {};
  const { page, plots } = render(report, explanations as Explanations);
  await Deno.writeTextFile(PAGE, page);
  await Deno.mkdir(PLOTS, { recursive: true });
  for await (const { name } of Deno.readDir(PLOTS)) {
    if (!plots.has(name.replace(/\.svg$/, ""))) await Deno.remove(joinPath(PLOTS, name));
  }
  for (const [name, picture] of plots) {
    await Deno.writeTextFile(joinPath(PLOTS, `${name}.svg`), picture);
  }
}
