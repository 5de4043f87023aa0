import { assertEquals } from "../../lib/testing/assert.ts";
import { parseTime } from "../../services/console/web/time.ts";

Deno.test("parseTime() rejects impossible times instead of rolling them over", () => {
  const dates = ["2026-11-31", "2026-02-29", "2026-13-01", "2026-01-00"];
  const times = ["25:00:00", "10:60:00", "10:00:61"];
  const impossible = [
    ...dates.map((date) => `${date}T10:00:00`),
    ...times.map((time) => `2026-11-30T${time}`),
  ];
  for (const offset of ["", "Z", "+08:00"]) {
    for (const text of impossible) {
      assertEquals(parseTime(text + offset, "UTC"), null, text + offset);
    }
    const valid = "2028-02-29T23:59:59";
    assertEquals(parseTime(valid + offset, "UTC"), Date.parse(valid + (offset || "Z")));
  }
});
