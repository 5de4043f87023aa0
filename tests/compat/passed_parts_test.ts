import { assertEquals } from "../../lib/testing/assert.ts";
import { PassedParts } from "./passed_parts.ts";
import { Report, Totals } from "./report.ts";

Deno.test("PassedParts: only a part that passed every check at full size is not repeated", async () => {
  const directory = await Deno.makeTempDir();
  const path = `${directory}/passed.json`;
  const names = ["passed", "failed", "skipped", "small"];
  const totals = new Totals();
  try {
    for (const name of names) {
      const report = new Report(name, totals, name === "small" ? "0" : undefined, () => {});
      await report.check("first", () => {});
      if (name === "failed") await report.runPart(() => Promise.reject(new Error("crashed")));
      if (name === "skipped") report.skip("second", "no browser");
      new PassedParts(path).record(name, report);
    }
    const resumed = new PassedParts(path);
    assertEquals(names.map((it) => resumed.checkCount(it)), [1, undefined, undefined, undefined]);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});
