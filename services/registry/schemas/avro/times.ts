/** Avro's dates, times and timestamps as ISO 8601 strings, for the years 0000 to 9999. */
import type { LogicalCodec } from "./logical_codec.ts";

const DAY_MS = 86_400_000;
const DAY_SECONDS = 86_400n;

/** 0000-01-01 and 9999-12-31, in days since the Unix epoch. */
const FIRST_DAY = -719_528n;
const LAST_DAY = 2_932_896n;

const DATE_PATTERN = /^\d{4}-\d\d-\d\d$/;
const TIME_PATTERN = /^([01]\d|2[0-3]):([0-5]\d)(?::([0-5]\d)(?:\.(\d+))?)?$/;
const TIMESTAMP_PATTERN = /^(.{10})[T ]([\d:.]+)(Z|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)?$/i;

export const DATE: LogicalCodec<bigint> = {
  format(days) {
    const date = formatDate(days);
    return date && `"${date}"`;
  },
  parse(json, reject) {
    if (typeof json !== "string") return null;
    return parseDate(json) ?? reject('a date such as "2025-12-31"');
  },
};

/** `digits` is the number of fractional digits: 3 for milliseconds. */
export function timeCodec(digits: number): LogicalCodec<bigint> {
  const day = DAY_SECONDS * 10n ** BigInt(digits);
  const expected = `a time such as "23:59:59" with at most ${digits} fractional digits`;
  return {
    format: (time) => time < 0n || time >= day ? null : `"${formatTime(time, digits)}"`,
    parse: (json, reject) =>
      typeof json === "string" ? parseTime(json, digits) ?? reject(expected) : null,
  };
}

/** A UTC timestamp needs a zone offset and a local one must not have any, so that no time zone is guessed. */
export function timestampCodec(digits: number, zone: "utc" | "local"): LogicalCodec<bigint> {
  const second = 10n ** BigInt(digits);
  const day = DAY_SECONDS * second;
  const suffix = zone === "utc" ? "Z" : "";
  const expected = `a timestamp such as "2025-12-31T23:59:59${suffix}", ` +
    `${
      zone === "utc" ? "with" : "without"
    } a zone offset and with at most ${digits} fractional digits`;
  return {
    format(timestamp) {
      const time = (timestamp % day + day) % day;
      const date = formatDate((timestamp - time) / day);
      return date && `"${date}T${formatTime(time, digits)}${suffix}"`;
    },
    parse(json, reject) {
      if (typeof json !== "string") return null;
      const [, date = "", clock = "", offset, sign, hours = "0", minutes = "0"] =
        TIMESTAMP_PATTERN.exec(json) ?? [];
      const days = parseDate(date);
      const time = parseTime(clock, digits);
      if (days === null || time === null || (offset === undefined) !== (zone === "local")) {
        return reject(expected);
      }
      const utcOffset = (BigInt(hours) * 3600n + BigInt(minutes) * 60n) * second;
      const timestamp = days * day + time + (sign === "-" ? utcOffset : -utcOffset);
      // Only nanoseconds can overflow.
      return BigInt.asIntN(64, timestamp) === timestamp
        ? timestamp
        : reject("a timestamp between 1677-09-21 and 2262-04-11");
    },
  };
}

function formatDate(days: bigint): string | null {
  if (days < FIRST_DAY || days > LAST_DAY) return null;
  return new Date(Number(days) * DAY_MS).toISOString().slice(0, 10);
}

function parseDate(text: string): bigint | null {
  const ms = DATE_PATTERN.test(text) ? Date.parse(text) : NaN;
  if (Number.isNaN(ms)) return null;
  const days = BigInt(ms / DAY_MS);
  // `Date.parse` turns February 30 into a day in March.
  return formatDate(days) === text ? days : null;
}

function formatTime(time: bigint, digits: number): string {
  const second = 10n ** BigInt(digits);
  const clock = new Date(Number(time / second) * 1000).toISOString().slice(11, 19);
  return `${clock}.${String(time % second).padStart(digits, "0")}`;
}

function parseTime(text: string, digits: number): bigint | null {
  const parts = TIME_PATTERN.exec(text);
  if (parts === null) return null;
  const [, hours, minutes, seconds = "0", fraction = ""] = parts;
  if (/[^0]/.test(fraction.slice(digits))) return null;
  const total = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
  return BigInt(total + fraction.slice(0, digits).padEnd(digits, "0"));
}
