import { assertThrows } from "../../lib/testing/assert.ts";
import { OtlpError, readMetrics } from "./otlp_metrics.ts";

Deno.test("OTLP metrics: a message with too many fields is rejected", () => {
  // Each pair of bytes is field 1 with the varint 8.
  const withFields = (count: number) => readMetrics(new Uint8Array(2 * count).fill(8), () => {});
  withFields(200_000);
  assertThrows(() => withFields(200_001), OtlpError, "more than 200000 fields");
});
