import { assertEquals } from "../../lib/testing/assert.ts";
import { readTestText } from "../../lib/testing/testdata.ts";
import { differencesOf, type RecordedCase } from "../../tests/support/connect/converter_results.ts";

/** `tests/compat/connect/converters/record.ts` regenerates the recording. */
const RECORDED: RecordedCase[] = JSON.parse(await readTestText("connect/converters.json.gz"));

const SUBJECTS = {
  value: "random schemas and values as JSON, Avro, strings and headers",
  avro: "Avro enums, unions, fixed and logical types",
  header: "parsed headers",
  bits: "the texts of doubles and floats",
};

for (const [kind, subject] of Object.entries(SUBJECTS)) {
  Deno.test(`converters: ${subject} match Java's recorded results`, () => {
    const cases = RECORDED.filter((recorded) => recorded.kind === kind);
    assertEquals(cases.length > 50, true);
    assertEquals(cases.flatMap(differencesOf).slice(0, 3), []);
  });
}
