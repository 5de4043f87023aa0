import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { ArgumentError } from "../lib/text/args.ts";
import { timestamp } from "./command.ts";

const NOW_MS = 1_700_000_000_000;

Deno.test("timestamp() accepts absolute times and times relative to now", () => {
  const cases = [
    ["0", 0],
    ["2023-11-14T22:13:20Z", NOW_MS],
    ["now", NOW_MS],
    ["-1h30m", NOW_MS - 5_400_000],
    ["+10s", NOW_MS + 10_000],
  ] as const;
  for (const [text, expected] of cases) assertEquals(timestamp(text, "time", NOW_MS), expected);
});

Deno.test("timestamp() rejects text that is not a time instead of guessing a date", () => {
  for (const text of ["-5", "1h", "5 min", "1.5", "2000 ms", "-9999w", "1969-01-01", "yesterday"]) {
    assertThrows(() => timestamp(text, "time", NOW_MS), ArgumentError, "not a valid time");
  }
});

Deno.test("timestamp() reads Unix seconds, and keeps the meaning of unambiguous dates", () => {
  assertEquals(timestamp("1700000000", "time", NOW_MS), NOW_MS);
  const texts = [
    ["2023-11", "2023-11-14", "2023-11-14T22:13", "2023-11-14 22:13:20.123456", "2023/11/14"],
    ["2023-11-14T22:13:20+0530", "2023-11-14 22:13:20 UTC", "2023-11-14 22:13:20+01", "2024-02-29"],
    ["Tue Nov 14 22:13:20 PST 2023", "Tue, 14 Nov 2023 22:13:20 +0000", "14-Nov-2023"],
    ["November 14, 2023 10:13 PM", "Tue Nov  7 10:13:20 PM UTC 2023", String(new Date(NOW_MS))],
  ];
  for (const text of texts.flat()) assertEquals(timestamp(text, "time"), Date.parse(text), text);
});

Deno.test("timestamp() rejects ambiguous and impossible dates, and other units", () => {
  const texts = [
    ["20261228", "2026122810", "202612281030", "20261228103000", "20261131", "28122026"],
    ["01/12/2026", "1.12.2026", "12-01-2026", "release 2026", "offset 5 2026", "2026-13-01"],
    ["2026-11-31T00:00:00Z", "2026-02-29", "2026/4/31", "Feb 30 2026", "2026-01-01T10:75"],
    ["1700000000000000", "1700000000000000000", "2026-01-01 10:00 Europe/Paris"],
  ];
  for (const text of texts.flat()) {
    assertThrows(() => timestamp(text, "time", NOW_MS), ArgumentError, `"${text}" is not`);
  }
});
