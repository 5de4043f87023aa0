import { assertEquals } from "../lib/testing/assert.ts";
import { sectionMarkdown } from "./report/section.ts";
import {
  atLeastOfKafka,
  atMost,
  atMostOfKafka,
  below,
  both,
  inEveryRound,
  KAFKA,
  median,
  RAW,
  Results,
  TAKHIN,
} from "./results.ts";

Deno.test("median(): returns the middle value, or the mean of the two middle values", () => {
  assertEquals(median([3, 1, 2]), 2);
  assertEquals(median([4, 1, 3, 2]), 2.5);
  assertEquals(median([10, 9]), 9.5);
});

function rowsOf(results: Results): string[][] {
  return sectionMarkdown(results.section()).split("\n")
    .filter((line) => line.startsWith("|"))
    .map((line) => line.split("|").slice(1, -1).map((text) => text.trim()));
}

Deno.test("Results: a row shows the median, the range and the ratio to Kafka", () => {
  const results = new Results("Produce", "");
  const figure = { name: "1 KiB", unit: "MB/s", target: atLeastOfKafka(1) };
  for (const value of [60, 90, 70]) results.record(figure, TAKHIN, value);
  for (const value of [40, 35]) results.record(figure, KAFKA, value);
  assertEquals(rowsOf(results).slice(2), [[
    "1 KiB",
    "MB/s",
    "70.0 (60.0–90.0)",
    "37.5 (35.0–40.0)",
    "1.87",
    "at least 1 x Kafka's",
    "yes",
  ]]);
});

Deno.test("Results: the reference can be the raw baseline", () => {
  const results = new Results("Storage", "", RAW);
  results.record({ name: "append", unit: "MB/s" }, TAKHIN, 50);
  results.record({ name: "append", unit: "MB/s" }, RAW, 200);
  results.record({ name: "raw disk", unit: "MB/s" }, RAW, 300);
  const [head, , ...rows] = rowsOf(results);
  assertEquals(head[4], "takhin / raw");
  assertEquals(rows.map((row) => row.slice(2, 5)), [["50.0", "200.0", "0.25"], ["", "300.0", ""]]);
});

Deno.test("Results: missed targets are marked", () => {
  const results = new Results("Memory", "");
  const idleMemory = { name: "idle", unit: "MiB", target: atMostOfKafka(0.3) };
  const start = { name: "start", unit: "ms", digits: 0, target: below(1000, "under 1 s") };
  for (const [broker, memory, ms] of [[TAKHIN, 101, 1000], [KAFKA, 300, 3000]] as const) {
    results.record(idleMemory, broker, memory);
    results.record(start, broker, ms);
  }
  assertEquals(rowsOf(results).slice(2).map((row) => row.at(-1)), [
    "**missed**",
    "**missed**",
  ]);
});

Deno.test("Results: relative targets are not evaluated if Kafka was not measured", () => {
  const results = new Results("Produce", "");
  results.record({ name: "1 KiB", unit: "MB/s", target: atLeastOfKafka(1) }, TAKHIN, 70);
  results.record({ name: "start", unit: "ms", target: below(1000, "under 1 s") }, TAKHIN, 200);
  assertEquals(rowsOf(results).slice(2), [
    ["1 KiB", "MB/s", "70.0", "at least 1 x Kafka's", ""],
    ["start", "ms", "200.0", "under 1 s", "yes"],
  ]);
});

Deno.test("inEveryRound(): one bad round misses the target, although the median meets it", () => {
  const results = new Results("Stalls", "");
  for (const ms of [5, 500, 5]) {
    results.record({ name: "median", unit: "ms", target: atMost(100) }, TAKHIN, ms);
    results.record({ name: "max", unit: "ms", target: inEveryRound(atMost(100)) }, TAKHIN, ms);
  }
  assertEquals(results.section().rows.map(({ target }) => target?.met), [true, false]);
});

Deno.test("Results: a change target adds a row with the ratio to another checkout in each round", () => {
  const results = new Results("Memory", "");
  const figure = { name: "idle", unit: "MiB", change: atMost(1.05) };
  for (const value of [110, 240]) results.record(figure, TAKHIN, value);
  results.record(figure, KAFKA, 400);
  assertEquals(results.section().rows.length, 1);
  for (const value of [100, 200]) results.record(figure, "before", value);
  const { name, values, target } = results.section().rows[1];
  assertEquals([name, values, target?.met], ["idle / before", { [TAKHIN]: [1.1, 1.2] }, false]);
});

Deno.test("both(): requires both targets to be met", () => {
  const target = both(atMostOfKafka(0.5), below(10, "under 10 ms"));
  assertEquals(
    [[4, 10], [6, 10], [11, 30], [4, null], [11, null]].map(([takhin, kafka]) =>
      target.holds(takhin!, kafka)
    ),
    [true, false, false, null, false],
  );
});

Deno.test("Results: the column order does not depend on the measurement order", () => {
  const results = new Results("Produce", "");
  const figure = { name: "1 KiB", unit: "MB/s" };
  for (const broker of [RAW, KAFKA, "before", TAKHIN]) results.record(figure, broker, 1);
  assertEquals(results.section().brokers, [TAKHIN, "before", KAFKA, RAW]);
});

Deno.test("Results: a plot has one line of medians per broker", () => {
  const results = new Results("Sizes", "");
  for (const [size, value] of [[10, 1], [10, 3], [100, 5]]) {
    results.record({ name: `${size} B`, unit: "MB/s" }, TAKHIN, value);
  }
  results.record({ name: "10 B", unit: "MB/s" }, KAFKA, 1);
  const axis = { label: "" };
  const points = [10, 100].map((x) => ({ x, figure: `${x} B` }));
  results.plot({ name: "sizes", title: "", x: axis, y: axis, lines: [{ points }] });
  assertEquals(results.section().plots[0].lines.map(({ broker, points }) => [broker, points]), [
    [TAKHIN, [[10, 2], [100, 5]]],
    [KAFKA, [[10, 1]]],
  ]);
});
