/** Resolves the value of a TIME option to an instant. */
import { isCompactDate, isUnixSeconds, parseDateTime } from "../lib/text/date_time.ts";
import { parseDurationMs } from "../lib/text/units.ts";

/** Unix seconds this close to now are accepted even if their digits also spell a date. */
const NEAR_MS_MAX = 366 * 86_400_000;

export interface ResolvedTime {
  readonly timeMs: number;
  /** The time zone or unit that was used. */
  readonly reading: string;
}

function resolveNumber(text: string, nowMs: number): ResolvedTime | null {
  const value = Number(text);
  const isMicroseconds = /^[12]\d{15}$/.test(text);
  if (isMicroseconds || (isCompactDate(text) && Math.abs(value * 1000 - nowMs) > NEAR_MS_MAX)) {
    return null;
  }
  return isUnixSeconds(value)
    ? { timeMs: value * 1000, reading: "UTC; read as Unix seconds" }
    : { timeMs: value, reading: "UTC; read as Unix milliseconds" };
}

function localZone(timeMs: number): string {
  const format = new Intl.DateTimeFormat("en-US", { timeZoneName: "longOffset" });
  const offset = format.formatToParts(timeMs).find(({ type }) => type === "timeZoneName")!.value;
  return `local time, ${format.resolvedOptions().timeZone}, ${offset.replace("GMT", "UTC")}`;
}

/** Returns null if the text is invalid or ambiguous. */
export function resolveTime(text: string, nowMs: number): ResolvedTime | null {
  if (text === "now") return { timeMs: nowMs, reading: "UTC" };
  if (/^\d+$/.test(text)) return resolveNumber(text, nowMs);
  const sign = { "-": -1, "+": 1 }[text[0]];
  if (sign !== undefined) {
    const durationMs = parseDurationMs(text.slice(1));
    return durationMs === null ? null : { timeMs: nowMs + sign * durationMs, reading: "UTC" };
  }
  const date = parseDateTime(text);
  if (date === null) return null;
  const { timeMs, zone } = date;
  if (zone === "given") return { timeMs, reading: "UTC" };
  const used = zone === "utc" ? "UTC" : localZone(timeMs);
  return { timeMs, reading: `no time zone given; read as ${used}` };
}
