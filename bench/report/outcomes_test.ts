import { assert, assertEquals } from "../../lib/testing/assert.ts";
import type { Section } from "../result_types.ts";
import { KAFKA, Results, TAKHIN } from "../results.ts";
import { OTHER_TARGETS, STANDING_TARGETS } from "../targets.ts";
import { targetOutcomes, type Verdict } from "./outcomes.ts";
import { readExplanations, readReport } from "./report.ts";
import { kafkaWins } from "./summary.ts";

function produce(ours: readonly number[], theirs: readonly number[] = []): Section[] {
  const results = new Results("Produce", "");
  const figure = { name: "Java, 1 KiB", unit: "MB/s" };
  for (const value of ours) results.record(figure, TAKHIN, value);
  for (const value of theirs) results.record(figure, KAFKA, value);
  return [results.section()];
}

Deno.test("targetOutcomes(): a target is met only if every round meets it", () => {
  const verdicts = (ours: number[], theirs: number[]): Verdict[] =>
    targetOutcomes(produce(ours, theirs), OTHER_TARGETS).map(({ verdict }) => verdict);
  assertEquals(verdicts([18, 30, 20], [10, 11, 12]), ["met"]);
  assertEquals(verdicts([20, 20, 14], [10, 10, 10]), ["inconclusive"]);
  assertEquals(verdicts([20, 20, 30], [10, 10, 14]), ["inconclusive"]);
  assertEquals(verdicts([20, 14, 14], [10, 10, 10]), ["missed"]);
  assertEquals(verdicts([20, 20, 20], []), []);
});

Deno.test("targetOutcomes(): the message rate is the throughput divided by the record size", () => {
  const [{ row, verdict }] = targetOutcomes(produce([128]), STANDING_TARGETS);
  assertEquals([row.values[TAKHIN], row.unit, verdict], [[125_000], "messages/s", "met"]);
});

Deno.test("published targets: each has a stored result, and each miss has a cause", async () => {
  const { sections } = await readReport();
  const outcomes = targetOutcomes(sections);
  const labels = [...STANDING_TARGETS, ...OTHER_TARGETS].map(({ label }) => label);
  assertEquals(outcomes.map(({ label }) => label), labels);
  const explained = Object.keys(await readExplanations());
  const known = [...labels, ...sections.map(({ title }) => title)];
  assertEquals(explained.filter((label) => !known.includes(label)), []);
  for (const { label, verdict } of outcomes) {
    assert(verdict !== "missed" || explained.includes(label), `missed.yaml lacks "${label}"`);
  }
});

Deno.test("published results: each of Kafka's wins has a cause", async () => {
  const { sections } = await readReport();
  const explanations = await readExplanations();
  assertEquals(kafkaWins(sections).filter(({ title }) => !(title in explanations)), []);
});

Deno.test("published targets: each bound is the one that its part recorded", async () => {
  const { sections } = await readReport();
  for (const { label, row, target } of targetOutcomes(sections, OTHER_TARGETS)) {
    assert(row.target?.text.includes(target.text), `${label}: recorded ${row.target?.text}`);
  }
});
