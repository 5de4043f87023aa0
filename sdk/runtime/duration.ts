import type { Duration } from "../codecs.d.ts";

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** About 1,000 years. Sums of a few durations and a timestamp then stay safe integers. */
const DURATION_MS_MAX = 365_000 * UNIT_MS.d;

/** Returns a duration in milliseconds. Throws `TypeError`, naming `option`, if it is invalid or below `minimumMs`. */
export function toMilliseconds(option: string, duration: Duration, minimumMs = 0): number {
  const parts = typeof duration === "string" && /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(duration);
  // The product of a decimal fraction can be off by a rounding error.
  const ms = parts ? Number((Number(parts[1]) * UNIT_MS[parts[2]]).toFixed(3)) : duration;
  if (typeof ms === "number" && Number.isInteger(ms) && ms >= minimumMs && ms <= DURATION_MS_MAX) {
    return ms;
  }
  const shown = typeof duration === "string" ? `"${duration}"` : String(duration);
  throw new TypeError(
    `Invalid ${option} ${shown}: use an integer number of milliseconds, or a string such as ` +
      `"500ms", "10s", "5m", "1h" or "7d", from ${minimumMs} ms to 365000d`,
  );
}
