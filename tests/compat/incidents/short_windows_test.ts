import { assertEquals } from "../../../lib/testing/assert.ts";
import { shortExpression } from "./short_windows.ts";

Deno.test("shortExpression() shortens ranges, offsets and the thresholds of group times", () => {
  const cases = {
    "rate(a[2m] offset 1m) > 600": "rate(a[8s] offset 4s) > 600",
    "max_over_time(a[10m:1m])": "max_over_time(a[18s:4s])",
    'takhin:group_idle_seconds{a="b"} >= 600 < 24 * 3600 and a > 600':
      'takhin:group_idle_seconds{a="b"} >= 18 < 94 and a > 600',
    "max_over_time(takhin_consumergroup_stalled_seconds[3m]) > 300":
      "max_over_time(takhin_consumergroup_stalled_seconds[12s]) > 14",
    "takhin_certificate_remaining_seconds < 86400": "takhin_certificate_remaining_seconds < 86400",
  };
  assertEquals(Object.keys(cases).map(shortExpression), Object.values(cases));
});
