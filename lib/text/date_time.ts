/**
 * Parses dates that people type. `Date.parse` alone finds a date in almost any text with a number,
 * reads 01/12/2026 in the US order, and turns November 31 into December 1.
 */

const MONTHS = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec";
const MONTH_NAME = `(?<month>${MONTHS})[a-z]*\\.?`;
const WEEKDAY = "(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?";
const YEAR = "(?<year>\\d{4})";
const DAY = "(?<day>\\d\\d?)";
const CLOCK = "(?:(?:T|,? )\\d\\d?:[0-5]\\d(?::[0-5]\\d(?:\\.\\d+)?)?(?: [ap]m)?)?";
const ZONE_NAME = "(?:Z|UTC?|GMT|[ECMP][SD]T)";
const ZONE =
  `(?<zone> ?${ZONE_NAME}|(?:(?<=:.*) ?| ?${ZONE_NAME})[+-]\\d\\d?(?::?[0-5]\\d)?(?: \\(.*\\))?)?`;

/** ISO 8601 and its relatives, RFC 2822, and the output of JavaScript and of `date`. */
const FORMATS = [
  `${YEAR}[-/.](?<month>\\d\\d?)(?:[-/.]${DAY})?${CLOCK}${ZONE}`,
  `${WEEKDAY}${DAY}[ -]${MONTH_NAME}[ -]${YEAR}${CLOCK}${ZONE}`,
  `${WEEKDAY}${MONTH_NAME}(?: ${DAY},?)? ${YEAR}${CLOCK}${ZONE}`,
  `${WEEKDAY}${MONTH_NAME} ${DAY}${CLOCK}${ZONE} ${YEAR}`,
  `${WEEKDAY}${DAY} ${MONTH_NAME}${CLOCK}${ZONE} ${YEAR}`,
  `${WEEKDAY}${MONTH_NAME} ${DAY}${CLOCK} ${YEAR}${ZONE}`,
];

export interface DateTime {
  readonly timeMs: number;
  /** Without a given zone, an ISO 8601 date alone is in UTC, and any other text is in local time. */
  readonly zone: "given" | "utc" | "local";
}

/** Returns null if the text is not a date, is ambiguous, or names a day that does not exist. */
export function parseDateTime(text: string): DateTime | null {
  const spaced = text.trim().replace(/\s+/g, " ");
  const fields = FORMATS.map((format) => new RegExp(`^${format}$`, "i").exec(spaced)?.groups)
    .find((groups) => groups !== undefined);
  const timeMs = Date.parse(text);
  if (fields === undefined || Number.isNaN(timeMs)) return null;
  const { year, month, day = "1", zone } = fields;
  const index = /\d/.test(month)
    ? Number(month) - 1
    : MONTHS.split("|").indexOf(month.toLowerCase());
  if (new Date(Date.UTC(Number(year), index, Number(day))).getUTCMonth() !== index) return null;
  if (zone !== undefined) return { timeMs, zone: "given" };
  return { timeMs, zone: /^\d{4}(?:-\d\d){1,2}$/.test(text) ? "utc" : "local" };
}

/** Whether digits look like a date without separators, such as 20261228 or 20261228103000. */
export function isCompactDate(text: string): boolean {
  return /^20\d\d(?:0[1-9]|1[0-2])(?:0[1-9]|[12]\d|3[01])(?:\d\d){0,3}$/.test(text) ||
    /^(?:[0-3]\d){2}20\d\d$/.test(text);
}

/** As seconds, these numbers span 1973 to 2286. As milliseconds, they end in April 1970. */
export function isUnixSeconds(value: number): boolean {
  return value >= 1e8 && value < 1e10;
}
