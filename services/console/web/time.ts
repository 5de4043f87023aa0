/** Formats and parses times in the selected time zone. Times are absolute, never "3 hours ago". */
import { parseDateTime } from "../../../lib/text/date_time.ts";

const formatters = new Map<string, Intl.DateTimeFormat>();

/** Formatters are cached, because creating one costs more than using it. */
function formatterOf(zone: string): Intl.DateTimeFormat {
  let formatter = formatters.get(zone);
  if (formatter === undefined) {
    formatter = new Intl.DateTimeFormat("en", {
      timeZone: zone,
      hourCycle: "h23",
      year: "numeric",
      month: "2-digit",
      day: "2-digit",
      hour: "2-digit",
      minute: "2-digit",
      second: "2-digit",
      timeZoneName: "longOffset",
    });
    formatters.set(zone, formatter);
  }
  return formatter;
}

function partsOf(timestamp: number, zone: string): Record<string, string> {
  const parts = formatterOf(zone).formatToParts(timestamp);
  return Object.fromEntries(parts.map(({ type, value }) => [type, value]));
}

/** The range of a JavaScript `Date`. A record's timestamp can be any number. */
const TIMESTAMP_MAX = 8.64e15;

/** Formats as `2026-12-20 21:49:55.123`, or as a plain number if the timestamp is out of range. */
export function formatTime(timestamp: number, zone: string, withMs = true): string {
  if (Math.abs(timestamp) > TIMESTAMP_MAX) return String(timestamp);
  const { year, month, day, hour, minute, second } = partsOf(timestamp, zone);
  const ms = String(((timestamp % 1000) + 1000) % 1000).padStart(3, "0");
  return `${year}-${month}-${day} ${hour}:${minute}:${second}${withMs ? `.${ms}` : ""}`;
}

/** Returns the zone's UTC offset at the given time, in milliseconds. */
function offsetOf(timestamp: number, zone: string): number {
  const { timeZoneName } = partsOf(timestamp, zone);
  const [, sign, hours, minutes, seconds = "0"] =
    /([+-])(\d\d):(\d\d)(?::(\d\d))?/.exec(timeZoneName) ?? ["", "+", "0", "0"];
  const ms = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
  return sign === "-" ? -ms : ms;
}

/** `UTC`, or `Asia/Shanghai, UTC+08:00`. */
export function zoneLabel(zone: string, timestamp = Date.now()): string {
  const { timeZoneName } = partsOf(timestamp, zone);
  const offset = timeZoneName.replace("GMT", "UTC");
  return zone === "UTC" ? zone : `${zone.replaceAll("_", " ")}, ${offset}`;
}

const LOCAL_TIME = /^(\d{4})-(\d\d?)-(\d\d?)(?:[ T](\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d{1,3}))?)?)?$/;

/**
 * Parses a local time in `zone`, or an ISO 8601 time with an offset. Returns null if it is invalid.
 */
export function parseTime(text: string, zone: string): number | null {
  const trimmed = text.trim();
  const match = LOCAL_TIME.exec(trimmed);
  if (match === null) {
    const hasZone = /^\d{4}-.*(?:Z|[+-]\d\d:?\d\d)$/i.test(trimmed);
    return hasZone ? parseDateTime(trimmed)?.timeMs ?? null : null;
  }
  const [year, month, day, hour, minute, second] = match.slice(1, 7)
    .map((part) => Number(part ?? 0));
  const asUtc = Date.UTC(year, month - 1, day, hour, minute, second) +
    Number((match[7] ?? "0").padEnd(3, "0"));
  const date = new Date(asUtc);
  if (date.getUTCMonth() !== month - 1 || date.getUTCDate() !== day) return null;
  if (hour > 23 || minute > 59 || second > 59) return null;
  // The offset depends on the instant, and the first guess may be on the wrong side of a DST
  // change.
  const guess = asUtc - offsetOf(asUtc, zone);
  return asUtc - offsetOf(guess, zone);
}
