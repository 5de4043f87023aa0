/** Converts dates, times and timestamps to days or microseconds. */
import { DAY_MS, typeName } from "../data/check_value.ts";
import { DataError } from "../data/errors.ts";
import type { Schema } from "../data/schema.ts";
import {
  DAY,
  DAYS_PER_CYCLE,
  INFINITE_DATES,
  INFINITE_TEXTS,
  INFINITE_TIMESTAMPS,
  MICROSECOND,
  MILLISECOND,
  temporalTypeOf,
} from "../data/temporal.ts";
import type { Value } from "../data/value.ts";
import type { Cell } from "./columns.ts";

type Kind = "date" | "time" | "timestamp" | "timestamptz";

const DATE = /(\d{4}|[+-]\d{4,9})-(\d\d)-(\d\d)/.source;
const CLOCK = /([01]\d|2[0-4]):([0-5]\d)(?::([0-5]\d)(?:\.(\d{1,9}))?)?/.source;
const OFFSET = /Z|([+-])([01]\d)(?::?([0-5]\d))?/.source;
const ISO_8601 = new RegExp(`^${DATE}(?:[T ]${CLOCK})?(?:${OFFSET})?$`, "i");

/** The year 10000. A larger number without a unit is more likely in microseconds. */
const PLAIN_MS_MAX = 253_402_300_800_000;

const needsString = (what: string) => new DataError(`only a string column can hold ${what}`);

function parseNanoseconds(text: string, kind: Kind): bigint {
  if (text.endsWith("infinity") || INFINITE_TEXTS.has(text)) throw needsString("infinity");
  const match = ISO_8601.exec(kind === "time" ? `1970-01-01T${text}` : text);
  if (match === null) throw new DataError("the string is not in ISO 8601 format");
  const [, year, month, day, hours = 0, minutes = 0, seconds = 0, fraction = ""] = match;
  const [sign, offsetHours = 0, offsetMinutes = 0] = match.slice(8);
  const offset = (sign === "-" ? -1 : 1) * (+offsetHours * 60 + +offsetMinutes);
  if (offset !== 0 && kind !== "timestamptz") throw new DataError("the UTC offset would be lost");
  const cycles = Math.floor((+year - 2000) / 400);
  const date = new Date(Date.UTC(+year - cycles * 400, +month - 1, +day));
  const clock = ((+hours * 60 + +minutes) * 60 + +seconds) * 1e9 + +fraction.padEnd(9, "0");
  if (date.getUTCMonth() !== +month - 1 || clock > DAY) {
    throw new DataError("the date or time does not exist");
  }
  const days = date.getTime() / DAY_MS + cycles * DAYS_PER_CYCLE;
  return BigInt(days) * DAY + BigInt(clock - offset * 60e9);
}

function nanosecondsOf(value: Value, kind: Kind, schema: Schema | null): bigint {
  if (typeof value === "string") return parseNanoseconds(value, kind);
  const number = value instanceof Date ? value.getTime() : value;
  if (typeof number !== "bigint" && !Number.isSafeInteger(number)) {
    throw new DataError(`expected an integer or a string, but found ${typeName(value)}`);
  }
  const count = BigInt(number as number | bigint);
  if (value instanceof Date) return count * MILLISECOND;
  const infinities = kind === "date" ? INFINITE_DATES : INFINITE_TIMESTAMPS;
  if (infinities.has(count)) throw needsString("infinity");
  const source = temporalTypeOf(schema);
  if (source !== undefined) return count * source.nanoseconds;
  if (schema !== null) throw new DataError("the number's schema has no unit");
  if (kind === "date") return count * DAY;
  if (Math.abs(Number(count)) < PLAIN_MS_MAX) return count * MILLISECOND;
  throw new DataError("a number without a unit must be in milliseconds, before the year 10000");
}

/**
 * As in Apache Iceberg's connector, a number without a schema is in days or milliseconds,
 * and a timestamp without an offset is in UTC. Throws `DataError`.
 */
export function timeCell(value: Value, kind: Kind, schema: Schema | null): Cell {
  const nanoseconds = nanosecondsOf(value, kind, schema);
  const isDate = kind === "date";
  const unit = isDate ? DAY : MICROSECOND;
  if (nanoseconds % unit !== 0n) {
    throw isDate ? new DataError("the time of day would be lost") : needsString("nanoseconds");
  }
  if (kind === "time" && (nanoseconds < 0n || nanoseconds >= DAY)) {
    throw new DataError("the time must be at least 00:00 and before 24:00");
  }
  const count = nanoseconds / unit;
  if (BigInt.asIntN(isDate ? 32 : 64, count) !== count) throw needsString("such a distant year");
  return isDate ? Number(count) : count;
}
