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

Deno.test("report: a section takes the place of the one before it, a new one comes last", () => {
  const first = withSection(withSection(EMPTY, produce(90)), { title: "Micro", text: "old" });
  const second = withSection(first, produce(150));
  assertEquals(second.sections.map(({ title }) => title), ["Produce", "Micro"]);
  assertMatch(render(second, {}).page, /150\.0/);
});

Deno.test("report: a target that is missed stands with its reason apart from what was measured", () => {
  const explanations = { Produce: { "1 KiB": "The client is the bottleneck." } };
  const missed = withSection(EMPTY, produce(110));
  const [measured, targets] = render(missed, explanations).page.split("## Our own targets");
  assertMatch(measured, /110\.0/);
  assertEquals(measured.includes("1.3"), false);
  assertMatch(
    targets,
    /1 KiB.*1\.1 x, target at least 1\.3 x Kafka's\. The client is the bottleneck\./,
  );
  assertMatch(render(missed, {}).page, /Not looked into yet\./);
  const met = render(withSection(EMPTY, produce(150)), explanations).page;
  assertEquals(met.includes("bottleneck"), false);
});

Deno.test("report: what compares with Kafka comes before what does not", () => {
  const report = withSection(withSection(EMPTY, { title: "Micro", text: "" }), produce(90));
  const titles = [...render(report, {}).page.matchAll(/^## (.*)$/gm)].map(([, title]) => title);
  assertEquals(titles, ["Produce", "Micro", "Our own targets"]);
});

Deno.test("report: every figure of the first table is one that the bench measures", async () => {
  const { sections } = await readReport();
  const lines = headlineTable(sections).split("\n");
  for (const { what } of HEADLINES) {
    assertEquals(lines.filter((line) => line.startsWith(`| ${what} `)).length, 1, what);
  }
});

Deno.test("report: all plots are linked from the page", () => {
  const { page, plots } = render(withSection(EMPTY, produce(90)), {});
  assertEquals([...plots.keys()], ["produce", "overview"]);
  for (const name of plots.keys()) assertMatch(page, new RegExp(`\\(plots/${name}\\.svg\\)`));
  assertMatch(plots.get("produce")!, /By &lt;size&gt;/);
});
