import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import type { Section, TextSection } from "../result_types.ts";
import { atLeastOfKafka, KAFKA, Results, TAKHIN } from "../results.ts";
import { findSection } from "./figures.ts";
import {
  forFullRun,
  readExplanations,
  readReport,
  render,
  type Report,
  withEnvironment,
  withMissing,
  withSection,
} from "./report.ts";
import { resultsJson } from "./results_json.ts";
import { EXTRA_TABLES, HEADLINES } from "./selections.ts";

const EMPTY = { environment: [["machine", "2 cores"]], sections: [] };

function produce(takhin: number, title = "Produce") {
  const results = new Results(title, "To one partition.");
  const figure = { name: "Java, 1 KiB", unit: "MB/s", target: atLeastOfKafka(1.5) };
  results.record(figure, TAKHIN, takhin);
  results.record(figure, KAFKA, 100);
  const points = [{ x: 1024, figure: figure.name }];
  const axis = { label: "size" };
  results.plot({ name: "produce", title: "By <size>", x: axis, y: axis, lines: [{ points }] });
  return results.section();
}

const MICRO = { title: "Micro", text: "" };
const version = "1.0.0";
const ORDER = ["micro", "produce"];

const add = (report: Report, section: Section | TextSection, commit = "abc1234") =>
  withSection(
    report,
    section.title.toLowerCase(),
    { ...section, run: { version, commit, rounds: 3 } },
    ORDER,
  );

Deno.test("report: a part's section replaces its earlier one, and sections are in the order of the parts", () => {
  const report = add(add(add(EMPTY, produce(90)), MICRO), produce(150));
  assertEquals(report.sections.map(({ title }) => title), ["Micro", "Produce"]);
  assertMatch(render(report, {}).targets, /150 MB\/s/);
});

Deno.test("report: a missed target is listed with its explanation", () => {
  const explanations = { "Produce throughput, Java, 1 KiB": "The client is the bottleneck." };
  const missed = add(EMPTY, produce(110));
  const { targets } = render(missed, explanations);
  assertMatch(targets, /1 KiB.*\*\*missed\*\*.*at least 1\.5 x Kafka's.*110 MB.*1\.10/);
  assertMatch(targets, /1 KiB\.\*\* The client is the bottleneck\./);
  assertMatch(render(missed, {}).targets, /Not investigated yet\./);
  assertEquals(
    render(add(EMPTY, produce(150)), explanations).targets.includes("bottleneck"),
    false,
  );
});

Deno.test("report: the summary is first, and the method is last", () => {
  const { page } = render(add(add(EMPTY, MICRO), produce(50)), {});
  assertEquals(
    [...page.matchAll(/^## (.*)$/gm)].map(([, title]) => title),
    ["Summary", "Where Kafka wins", "Plots", "Method"],
  );
});

Deno.test("report: the commit is stated once, unless the sections come from different commits", () => {
  const first = add(EMPTY, produce(90));
  assertEquals(render(add(first, MICRO), {}).page.match(/abc1234/g)?.length, 1);
  const mixed = render(add(first, MICRO, "def5678"), {}).page;
  assertMatch(mixed, /come from .*def5678.*except for these:\n\n- Produce: .*abc1234/);
});

Deno.test("report: a run in another environment records its differences, and other sections keep theirs", () => {
  const original = [["machine", "2 cores"], ["Kafka", "4.3.1"]];
  const first = add(withEnvironment(EMPTY, original)[0], produce(90));
  assertEquals(withEnvironment(first, original), [first, undefined]);
  const [report, environment] = withEnvironment(first, [original[0], ["Kafka", "4.4.0"]]);
  assertEquals(report.environment, original);
  const run = { version, commit: "abc1234", rounds: 3, environment };
  const { page } = render(withSection(report, "micro", { ...MICRO, run }, ORDER), {});
  assertMatch(page, /3 rounds; Kafka: 4\.4\.0\), except[^]*- Produce: .*3 rounds\)\n/);
});

Deno.test("report: a full run keeps only its version's extra parts, on their own page and with their machine", () => {
  const run = { version, commit: "def5678", rounds: 3, extra: true } as const;
  const queue = produce(90, "Job queue");
  const old = withSection(add(EMPTY, produce(90)), "bullmq", { ...queue, run }, ORDER);
  const kept = forFullRun(old, [["machine", "8 cores"]], version);
  assertEquals(forFullRun(old, [], "2.0.0").sections, []);
  assertEquals(kept.sections.map(({ title }) => title), ["Job queue"]);
  const { page, extras } = render(add(kept, produce(150)), {});
  assertMatch(page, /All figures come from Takhin 1\.0\.0 \(commit abc1234[^]*8 cores/);
  assertMatch(extras, /## Job queue[^]*def5678, 3 rounds; machine: 2 cores\)/);
});

Deno.test("report: a failed part is named until it has been run again", () => {
  const failed = withMissing(EMPTY, "produce", "failed");
  assertMatch(render(failed, {}).page, /without results.*`produce` \(failed\)/);
  assertEquals(render(add(failed, produce(90)), {}).page.includes("without results"), false);
});

Deno.test("report: only clear losses are listed as Kafka's wins, with their cause", () => {
  const results = new Results("Produce", "");
  for (
    const [figure, ours] of [
      [{ name: "slower", unit: "MB/s" }, [1, 2, 3]],
      [{ name: "faster", unit: "MB/s" }, [20]],
      [{ name: "overlapping", unit: "ms" }, [9, 20, 30]],
      [{ name: "sooner", unit: "ms" }, [1]],
      [{ name: "unranked", unit: "ms", better: "neither" }, [20]],
    ] as const
  ) {
    for (const value of ours) results.record(figure, TAKHIN, value);
    results.record(figure, KAFKA, 10);
  }
  const { page } = render(add(EMPTY, results.section()), { Produce: "It copies twice." });
  assertEquals(page.match(/^\| Produce.*$/gm), [
    "| Produce, slower | 2.0 MB/s (1.0–3.0) | 10.0 MB/s |",
  ]);
  assertMatch(page, /Takhin is better in 2, Kafka is better in 1, and 1 are ties/);
  assertMatch(page, /\*\*Produce\.\*\* It copies twice\./);
});

Deno.test("report: every row that the pages select exists in the stored results", async () => {
  const { sections } = await readReport();
  const missing = [...HEADLINES, ...EXTRA_TABLES].flatMap(({ rows }) => rows).filter((
    [, title, name],
  ) => !findSection(sections, title)?.rows.some((row) => row.name === name));
  assertEquals(missing, []);
});

Deno.test("report: the pages link to every plot", () => {
  const { page, targets, plots } = render(add(EMPTY, produce(90)), {});
  assertEquals([...plots.keys()], ["produce", "overview"]);
  for (const name of plots.keys()) {
    assertMatch(page + targets, new RegExp(`\\(plots/${name}\\.svg\\)`));
  }
  assertMatch(plots.get("produce")!, /By &lt;size&gt;/);
});

Deno.test("report: the committed pages match the stored results", async () => {
  const { page, targets, extras } = render(await readReport(), await readExplanations());
  for (
    const [file, text] of [["RESULTS.md", page], ["TARGETS.md", targets], ["EXTRAS.md", extras]]
  ) {
    const committed = await Deno.readTextFile(new URL(`../${file}`, import.meta.url));
    assertEquals(committed, text, "run `deno task bench --render`");
  }
});

Deno.test("resultsJson(): writes each row on one line, and loses nothing", () => {
  const section = produce(90);
  const report = add(add(EMPTY, MICRO), section);
  const text = resultsJson({ ...report, missing: undefined });
  assertEquals(JSON.parse(text), JSON.parse(JSON.stringify({ ...report, missing: undefined })));
  assertEquals(
    text.split("\n").filter((line) => line.includes('"values"')).map((line) => line.trim()),
    [JSON.stringify(section.rows[0])],
  );
});
