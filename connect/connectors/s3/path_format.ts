/** Formats the directory of a time partitioner with a Joda-Time pattern. */
import { InvalidValue } from "../../config/config_def.ts";
import { MONTHS, tokenizeDatePattern, WEEKDAYS } from "../../config/java_date_format.ts";
import { DAY_MS } from "../../data/check_value.ts";

type FieldFormat = (date: Date, count: number) => string;

const padded = (number: number, count: number): string => String(number).padStart(count, "0");
const named = (name: string, count: number): string => count >= 4 ? name : name.slice(0, 3);
const isoWeekday = (date: Date): number => date.getUTCDay() || 7;

function numeric(field: (date: Date) => number): FieldFormat {
  return (date, count) => padded(field(date), count);
}

function year(date: Date, count: number): string {
  return padded(count === 2 ? date.getUTCFullYear() % 100 : date.getUTCFullYear(), count);
}

function dayOfYear(date: Date): number {
  return Math.round((date.getTime() - new Date(date).setUTCMonth(0, 1)) / DAY_MS) + 1;
}

/** An ISO week belongs to the year of its Thursday. */
function thursday(date: Date): Date {
  return new Date(date.getTime() + (4 - isoWeekday(date)) * DAY_MS);
}

const FIELDS: Readonly<Record<string, FieldFormat>> = {
  y: year,
  Y: year,
  x: (date, count) => year(thursday(date), count),
  w: numeric((date) => Math.ceil(dayOfYear(thursday(date)) / 7)),
  M: (date, count) =>
    count >= 3 ? named(MONTHS[date.getUTCMonth()], count) : padded(date.getUTCMonth() + 1, count),
  D: numeric(dayOfYear),
  d: numeric((date) => date.getUTCDate()),
  e: numeric(isoWeekday),
  E: (date, count) => named(WEEKDAYS[date.getUTCDay()], count),
  a: (date) => date.getUTCHours() < 12 ? "AM" : "PM",
  H: numeric((date) => date.getUTCHours()),
  k: numeric((date) => date.getUTCHours() || 24),
  K: numeric((date) => date.getUTCHours() % 12),
  h: numeric((date) => date.getUTCHours() % 12 || 12),
  m: numeric((date) => date.getUTCMinutes()),
  s: numeric((date) => date.getUTCSeconds()),
};

/** The function takes a wall clock time as if it were UTC. Throws `InvalidValue`. */
export function pathFormatter(pattern: string, locale: string): (localMs: number) => string {
  const isEnglish = /^(?:en(?:[-_].*)?|us|)$/i.test(locale);
  const parts = tokenizeDatePattern(pattern).map((token): (date: Date) => string => {
    if (typeof token === "string") return () => token;
    const { letter, count } = token;
    if (!Object.hasOwn(FIELDS, letter)) {
      const letters = Object.keys(FIELDS).join("");
      throw new InvalidValue(`${letter} is not one of the letters ${letters}. Quote literal text.`);
    }
    const isName = letter === "E" || letter === "a" || (letter === "M" && count >= 3);
    if (isName && !isEnglish) throw new InvalidValue("Names are supported only with locale=en.");
    return (date) => FIELDS[letter](date, count);
  });
  return (localMs) => {
    const date = new Date(localMs);
    return parts.map((part) => part(date)).join("");
  };
}
