import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { atLeastOfKafka, KAFKA, Results, TAKHIN } from "../results.ts";
import { HEADLINES, headlineTable } from "./headline.ts";
import { readReport, render, withSection } from "./report.ts";

const EMPTY = { environment: [["machine", "2 cores"]], sections: [] };

function produce(takhin: number, title = "Produce") {
  const results = new Results(title, "To one partition.");
  const figure = { name: "1 KiB", unit: "MB/s", target: atLeastOfKafka(1.3) };
  results.record(figure, TAKHIN, takhin);
  results.record(figure, KAFKA, 100);
  const points = [{ x: 1024, figure: "1 KiB" }];
  const axis = { label: "size" };
  results.plot({ name: "produce", title: "By <size>", x: axis, y: axis, lines: [{ points }] });
  return results.section();
}

Deno.test("report: a section replaces one with the same title, and a new section is appended", () => {
  const first = withSection(withSection(EMPTY, produce(90)), { title: "Micro", text: "old" });
  const second = withSection(first, produce(150));
  assertEquals(second.sections.map(({ title }) => title), ["Produce", "Micro"]);
  assertMatch(render(second, {}).page, /150\.0/);
});

Deno.test("report: a missed target is listed with its explanation, separately from the measurements", () => {
  const explanations = { Produce: { "1 KiB": "The client is the bottleneck." } };
  const missed = withSection(EMPTY, produce(110));
  const [measured, targets] = render(missed, explanations).page.split("## Project targets");
  assertMatch(measured, /110\.0/);
  assertEquals(measured.includes("1.3"), false);
  assertMatch(
    targets,
    /1 KiB.*1\.1 x, target at least 1\.3 x Kafka's\. The client is the bottleneck\./,
  );
  assertMatch(render(missed, {}).page, /Not investigated yet\./);
  const met = render(withSection(EMPTY, produce(150)), explanations).page;
  assertEquals(met.includes("bottleneck"), false);
});

Deno.test("report: comparisons with Kafka precede the other sections", () => {
  const report = withSection(withSection(EMPTY, { title: "Micro", text: "" }), produce(90));
  const titles = [...render(report, {}).page.matchAll(/^## (.*)$/gm)].map(([, title]) => title);
  assertEquals(titles, ["Produce", "Micro", "Project targets"]);
});

Deno.test("report: every row of the summary table exists in the stored results", async () => {
  const { sections } = await readReport();
  const lines = headlineTable(sections).split("\n");
  for (const { label } of HEADLINES) {
    assertEquals(lines.filter((line) => line.startsWith(`| ${label} `)).length, 1, label);
  }
});

Deno.test("report: the page links to every plot", () => {
  const { page, plots } = render(withSection(EMPTY, produce(90)), {});
  assertEquals([...plots.keys()], ["produce", "overview"]);
  for (const name of plots.keys()) assertMatch(page, new RegExp(`\\(plots/${name}\\.svg\\)`));
  assertMatch(plots.get("produce")!, /By &lt;size&gt;/);
});
