/** The date arithmetic of Java's `GregorianCalendar`, which is Julian before October 15, 1582. */

/** The first Gregorian day. All day numbers count from 1970-01-01. */
const CUTOVER_DAY = -141_427;

export interface CalendarDate {
  /** 0 is 1 BC. */
  readonly year: number;
  /** 1 to 12. */
  readonly month: number;
  readonly day: number;
}

export function floorMod(dividend: number, divisor: number): number {
  return dividend - Math.floor(dividend / divisor) * divisor;
}

/** Years start in March here, so that the leap day is the last day of a year. */
function dayNumberIn(isJulian: boolean, { year, month, day }: CalendarDate): number {
  const years = year + Math.floor((month - 3) / 12);
  const days = years * 365 + Math.floor(years / 4) +
    Math.floor((153 * floorMod(month - 3, 12) + 2) / 5) + day;
  if (isJulian) return days - 719_471;
  return days - Math.floor(years / 100) + Math.floor(years / 400) - 719_469;
}

/** A month or day that is out of range carries over. */
export function toDayNumber(date: CalendarDate): number {
  const gregorian = dayNumberIn(false, date);
  return gregorian >= CUTOVER_DAY ? gregorian : dayNumberIn(true, date);
}

export function toCalendarDate(dayNumber: number): CalendarDate {
  const isJulian = dayNumber < CUTOVER_DAY;
  const march = (year: number) => dayNumberIn(isJulian, { year, month: 3, day: 1 });
  let year = Math.floor(dayNumber / (isJulian ? 365.25 : 365.2425)) + 1970;
  while (march(year) > dayNumber) year--;
  const days = dayNumber - march(year);
  const months = Math.floor((5 * days + 2) / 153);
  return {
    year: months < 10 ? year : year + 1,
    month: (months + 2) % 12 + 1,
    day: days - Math.floor((153 * months + 2) / 5) + 1,
  };
}

/** 0 is Sunday. */
export function weekday(dayNumber: number): number {
  return floorMod(dayNumber + 4, 7);
}
