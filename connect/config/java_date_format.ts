/** Formats times like Java's `SimpleDateFormat` in UTC and the US locale. */
import { DAY_MS } from "../data/check_value.ts";
import { InvalidValue } from "./config_def.ts";
import { type CalendarDate, toCalendarDate, toDayNumber, weekday } from "./java_calendar.ts";

/** A run of one pattern letter, such as `yyyy`. */
export interface DateField {
  readonly letter: string;
  readonly count: number;
}

/** A string is literal text. */
export type DateToken = string | DateField;

export const MONTHS: readonly string[] =
  "January February March April May June July August September October November December".split(
    " ",
  );
export const WEEKDAYS: readonly string[] =
  "Sunday Monday Tuesday Wednesday Thursday Friday Saturday"
    .split(" ");

/** Splits a pattern of `SimpleDateFormat` or Joda-Time. Throws `InvalidValue` for an unclosed quote. */
export function tokenizeDatePattern(pattern: string): DateToken[] {
  const matches = pattern.matchAll(/''|'((?:[^']|'')*)'(?!')|([a-zA-Z])\2*|[^a-zA-Z']+|'/g);
  return [...matches].map(([text, quoted, letter]) => {
    if (text === "'") throw new InvalidValue("Unterminated quote");
    if (letter !== undefined) return { letter, count: text.length };
    return (quoted ?? text).replaceAll("''", "'");
  });
}

interface Moment extends CalendarDate {
  readonly dayNumber: number;
  /** Milliseconds since midnight. */
  readonly time: number;
}

type FieldFormat = (moment: Moment, count: number) => string;

function padded(number: number, count: number): string {
  return (number < 0 ? "-" : "") + String(Math.abs(number)).padStart(count, "0");
}

function numeric(field: (moment: Moment) => number): FieldFormat {
  return (moment, count) => padded(field(moment), count);
}

function formatYear(year: number, count: number): string {
  return padded(count === 2 ? year % 100 : year, count);
}

function formatName(name: string, count: number): string {
  return count >= 4 ? name : name.slice(0, 3);
}

function formatMonth({ month }: Moment, count: number): string {
  return count >= 3 ? formatName(MONTHS[month - 1], count) : padded(month, count);
}

const hour = ({ time }: Moment): number => Math.floor(time / 3_600_000);
const newYear = (year: number): number => toDayNumber({ year, month: 1, day: 1 });
const saturday = (dayNumber: number): number => dayNumber + 6 - weekday(dayNumber);

/** Weeks start on Sunday, and the first week of a year contains January 1. */
const weekYear = ({ dayNumber }: Moment): number => toCalendarDate(saturday(dayNumber)).year;

function weekSince(firstDay: number, { dayNumber }: Moment): number {
  return (saturday(dayNumber) - saturday(firstDay)) / 7 + 1;
}

const FIELDS: Readonly<Record<string, FieldFormat>> = {
  G: ({ year }) => year > 0 ? "AD" : "BC",
  y: ({ year }, count) => formatYear(year > 0 ? year : 1 - year, count),
  Y: (moment, count) => formatYear(weekYear(moment), count),
  M: formatMonth,
  L: formatMonth,
  w: numeric((moment) => weekSince(newYear(weekYear(moment)), moment)),
  W: numeric((moment) => weekSince(toDayNumber({ ...moment, day: 1 }), moment)),
  D: numeric(({ dayNumber, year }) => dayNumber - newYear(year) + 1),
  d: numeric(({ day }) => day),
  F: numeric((moment) =>
    Math.floor((moment.dayNumber - toDayNumber({ ...moment, day: 1 })) / 7) + 1
  ),
  E: ({ dayNumber }, count) => formatName(WEEKDAYS[weekday(dayNumber)], count),
  u: numeric(({ dayNumber }) => weekday(dayNumber) || 7),
  a: (moment) => hour(moment) < 12 ? "AM" : "PM",
  H: numeric(hour),
  k: numeric((moment) => hour(moment) || 24),
  K: numeric((moment) => hour(moment) % 12),
  h: numeric((moment) => hour(moment) % 12 || 12),
  m: numeric(({ time }) => Math.floor(time / 60_000) % 60),
  s: numeric(({ time }) => Math.floor(time / 1000) % 60),
  S: numeric(({ time }) => time % 1000),
  z: (_, count) => count >= 4 ? "Coordinated Universal Time" : "UTC",
  Z: () => "+0000",
  X: () => "Z",
};

/** Splits and checks a pattern of `SimpleDateFormat`. Throws `InvalidValue`. */
export function parseDatePattern(pattern: string): DateToken[] {
  const tokens = tokenizeDatePattern(pattern);
  for (const token of tokens) {
    if (typeof token === "string") continue;
    if (!(token.letter in FIELDS)) {
      throw new InvalidValue(`Illegal pattern character '${token.letter}'`);
    }
    if (token.letter === "X" && token.count > 3) {
      throw new InvalidValue(`invalid ISO 8601 format: length=${token.count}`);
    }
  }
  return tokens;
}

/** Returns a function that formats a Unix time in milliseconds. Throws `InvalidValue`. */
export function dateFormatter(pattern: string): (timeMs: number | bigint) => string {
  const tokens = parseDatePattern(pattern);
  const dayMs = BigInt(DAY_MS);
  return (timeMs) => {
    const time = (BigInt(timeMs) % dayMs + dayMs) % dayMs;
    const dayNumber = Number((BigInt(timeMs) - time) / dayMs);
    const { year, month, day } = toCalendarDate(dayNumber);
    const moment = { year, month, day, dayNumber, time: Number(time) };
    let text = "";
    for (const token of tokens) {
      text += typeof token === "string" ? token : FIELDS[token.letter](moment, token.count);
    }
    return text;
  };
}
