import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { RecordsQuery } from "./records.ts";
import { Time } from "./searches.ts";

Deno.test("time inputs: Unix seconds are rejected instead of being read as January 1970", () => {
  for (
    const result of [Time.safeParse(1798000000), RecordsQuery.safeParse({ time: "1798000000" })]
  ) {
    assertStringIncludes(result.error?.issues[0].message ?? "", "milliseconds");
  }
  for (const time of [0, 5000, 1798000000000, "1970-01-21T00:00:00Z"]) {
    const expected = new Date(time).getTime();
    assertEquals(Time.parse(time), expected);
    assertEquals(RecordsQuery.parse({ time: String(time) }).time, expected);
  }
});
