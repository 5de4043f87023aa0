import { assertEquals } from "../testing/assert.ts";
import { parseBytes, parseDurationMs } from "./units.ts";

Deno.test("parseDurationMs() accepts units, fractions and several terms", () => {
  const cases = {
    "3d": 259_200_000,
    " 3 Days ": 259_200_000,
    "3 天": 259_200_000,
    "1h30m": 5_400_000,
    "1 h 30 min": 5_400_000,
    "1.1s": 1_100,
    "250MS": 250,
    "0s": 0,
  };
  for (const [text, ms] of Object.entries(cases)) assertEquals(parseDurationMs(text), ms, text);
});

Deno.test("parseDurationMs() rejects ambiguous, incomplete and oversized input", () => {
  for (const text of ["", "3600", "3M", "1mo", "1h30", "-1h", "1,5h", "d", "99999999999w"]) {
    assertEquals(parseDurationMs(text), null, text);
  }
});

Deno.test("parseBytes() distinguishes decimal and binary units", () => {
  const cases = { "1024": 1024, "1.5 GB": 1_500_000_000, "512MiB": 2 ** 29, "50m": 50_000_000 };
  for (const [text, bytes] of Object.entries(cases)) assertEquals(parseBytes(text), bytes, text);
});

Deno.test("parseBytes() rejects invalid and oversized input", () => {
  for (const text of ["", "1.5", "-1", "1GB 2MB", "1,000", "3d", "10PB", "1".repeat(100)]) {
    assertEquals(parseBytes(text), null, text);
  }
});
