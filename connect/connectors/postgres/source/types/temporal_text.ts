/** Parses and formats PostgreSQL's dates and times (`DateStyle=ISO`, proleptic Gregorian calendar). */

export const DAY_MICROS = 86_400_000_000;

function twoDigits(text: string, at: number): number {
  return text.charCodeAt(at) * 10 + text.charCodeAt(at + 1) - 11 * 0x30;
}

/** Returns the position of the hyphen after the year, which has four to seven digits. */
const yearEnd = (text: string) => text.indexOf("-", 4);

/** Returns the astronomical year, in which 1 BC is 0. */
function yearOf(text: string, end: number): number {
  const year = end === 4 ? twoDigits(text, 0) * 100 + twoDigits(text, 2) : +text.slice(0, end);
  return text.endsWith("C") ? 1 - year : year;
}

/** Returns the epoch day of a date or timestamp. `Date` covers too few years for this. */
export function epochDays(text: string): number {
  const end = yearEnd(text);
  const month = twoDigits(text, end + 1);
  // Years are counted from March, so that the leap day is the last one.
  const year = yearOf(text, end) - (month <= 2 ? 1 : 0);
  const dayOfYear = Math.floor((153 * ((month + 9) % 12) + 2) / 5) + twoDigits(text, end + 4);
  const leapDays = Math.floor(year / 4) - Math.floor(year / 100) + Math.floor(year / 400);
  return year * 365 + leapDays + dayOfYear - 719_469;
}

/** Returns the position of a timestamp's time of day. */
export function timeStart(text: string): number {
  return yearEnd(text) + 7;
}

/** Returns the microseconds of the `HH:MM:SS[.ffffff]` at `start`. */
export function microsOfDay(text: string, start: number): number {
  const minutes = twoDigits(text, start) * 60 + twoDigits(text, start + 3);
  let micros = (minutes * 60 + twoDigits(text, start + 6)) * 1_000_000;
  if (text[start + 8] !== ".") return micros;
  for (let at = start + 9, unit = 100_000; unit >= 1; at++, unit /= 10) {
    const digit = text.charCodeAt(at) - 0x30;
    if (!(digit >= 0 && digit <= 9)) break;
    micros += digit * unit;
  }
  return micros;
}

/** Returns the date of a date or timestamp like Java's `LocalDate`. */
export function isoDate(text: string): string {
  const end = yearEnd(text);
  if (end === 4 && !text.endsWith("C")) return text.slice(0, 10);
  const year = yearOf(text, end);
  const sign = year < 0 ? "-" : year > 9999 ? "+" : "";
  return sign + String(Math.abs(year)).padStart(4, "0") + text.slice(end, end + 6);
}

/** Formats a time of day without trailing zeros. It wraps around at midnight. */
export function isoTime(micros: number): string {
  const wrapped = (micros % DAY_MICROS + DAY_MICROS) % DAY_MICROS;
  const time = new Date(Math.floor(wrapped / 1000)).toISOString().slice(11, 19);
  return time + fractionText(wrapped % 1_000_000);
}

/** Returns microseconds as `.ffffff` without trailing zeros, or nothing for 0. */
export function fractionText(micros: number): string {
  return micros === 0 ? "" : `.${String(micros).padStart(6, "0").replace(/0+$/, "")}`;
}

export interface Interval {
  readonly years: number;
  readonly months: number;
  readonly days: number;
  /** Applies to the hours and to `micros`, which is the rest of the hour. */
  readonly sign: number;
  readonly hours: number;
  readonly micros: number;
}

export const INTERVAL =
  /^(?:([+-]?\d+) years? ?)?(?:([+-]?\d+) mons? ?)?(?:([+-]?\d+) days? ?)?(?:([+-]?)(\d+)(:[\d:.]+))?$/;

/** Parses a finite interval in `IntervalStyle=postgres`. */
export function parseInterval(text: string): Interval {
  const [, years = 0, months = 0, days = 0, sign, hours = 0, rest] = INTERVAL.exec(text)!;
  return {
    years: Number(years),
    months: Number(months),
    days: Number(days),
    sign: sign === "-" ? -1 : 1,
    hours: Number(hours),
    micros: rest === undefined ? 0 : microsOfDay(`00${rest}`, 0),
  };
}
