import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { CheckError, Report, Totals } from "./report.ts";

const quiet = () => {};

Deno.test("Report: a part that only omits checks fails", async () => {
  const totals = new Totals();
  const report = new Report("empty", totals, "0", quiet);
  await report.runPart(() => Promise.resolve(report.notSampled("everything")));
  assertEquals(totals.failures, ["empty: the part completes: it ran no check"]);
});

Deno.test("Report: a check that no commit would run must be listed", () => {
  const report = new Report("share_groups", new Totals(), "0", quiet);
  assertEquals(report.sample(["failover"], 0), []);
  assertThrows(() => report.sample(["clients"], 0), CheckError, "not listed");
  assertThrows(() => report.notRun("clients"), CheckError, "not listed");
});

Deno.test("Report: a skipped check is recorded by name", async () => {
  const totals = new Totals();
  const report = new Report("example", totals, undefined, quiet);
  await report.runPart(() => Promise.resolve(report.skip("pages", "no browser")));
  assertEquals([totals.skips, totals.failed], [["example: pages"], 0]);
});

Deno.test("Report: a commit determines the samples, and commits reach every combination", () => {
  const samplesOf = (commit: string) => {
    const report = new Report("part", new Totals(), commit, quiet);
    return [report.sample([..."ab"], 1), report.sample([..."wxyz"], 1)].join("");
  };
  const commits = Array.from({ length: 100 }, (_, i) => i.toString(16));
  assertEquals(commits.map(samplesOf), commits.map(samplesOf));
  assertEquals(new Set(commits.map(samplesOf)).size, 8);
});
