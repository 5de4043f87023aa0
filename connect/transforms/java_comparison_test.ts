import { assertEquals } from "../../lib/testing/assert.ts";
import { readTestText } from "../../lib/testing/testdata.ts";
import { caseOf } from "../../tests/support/connect/transforms/cases.ts";
import {
  digestOf,
  DIGESTS_FILE,
  outcomesOf,
  RECORDED_CASES,
} from "../../tests/support/connect/transforms/outcomes.ts";
import { TRANSFORM_ENTRIES } from "./entries.ts";

Deno.test("transformations: random configs and records have the outcomes of the Java classes", async () => {
  const digests = (await readTestText(DIGESTS_FILE)).split("\n");
  const untested = new Set(TRANSFORM_ENTRIES.map(({ className }) => className));
  for (let seed = 0; seed < RECORDED_CASES; seed++) {
    const testCase = caseOf(seed);
    const outcomes = await outcomesOf(testCase);
    assertEquals(
      outcomes === null ? "rejected" : digestOf(outcomes),
      digests[seed],
      `${testCase.className} differs with seed ${seed} and ${JSON.stringify(testCase.config)}; ` +
        "tests/compat/connect/transforms/compare.ts shows how",
    );
    untested.delete(testCase.className);
  }
  assertEquals([...untested], []);
});
