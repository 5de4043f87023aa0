/** The temporal types of Connect and Debezium, and their SQL text in the proleptic Gregorian calendar. */
import { DataError } from "./errors.ts";
import { LogicalType, type Schema } from "./schema.ts";

export interface TemporalType {
  readonly kind: "date" | "time" | "timestamp" | "interval";
  /** The unit of the number. */
  readonly nanoseconds: bigint;
}

export const MICROSECOND = 1_000n;
export const MILLISECOND = 1_000_000n;
const SECOND = 1_000_000_000n;
export const DAY = 86_400n * SECOND;
const DAY_MS = 86_400_000;

/** The calendar repeats after 400 years, which extends the range of `Date` to that of PostgreSQL. */
export const DAYS_PER_CYCLE = 146_097;

/** The numeric temporal types, by schema name. */
export const TEMPORAL_TYPES: ReadonlyMap<string, TemporalType> = new Map([
  [LogicalType.date, { kind: "date", nanoseconds: DAY }],
  [LogicalType.time, { kind: "time", nanoseconds: MILLISECOND }],
  [LogicalType.timestamp, { kind: "timestamp", nanoseconds: MILLISECOND }],
  ["io.debezium.time.Date", { kind: "date", nanoseconds: DAY }],
  ["io.debezium.time.Time", { kind: "time", nanoseconds: MILLISECOND }],
  ["io.debezium.time.MicroTime", { kind: "time", nanoseconds: MICROSECOND }],
  ["io.debezium.time.NanoTime", { kind: "time", nanoseconds: 1n }],
  ["io.debezium.time.Timestamp", { kind: "timestamp", nanoseconds: MILLISECOND }],
  ["io.debezium.time.MicroTimestamp", { kind: "timestamp", nanoseconds: MICROSECOND }],
  ["io.debezium.time.NanoTimestamp", { kind: "timestamp", nanoseconds: 1n }],
  ["io.debezium.time.MicroDuration", { kind: "interval", nanoseconds: MICROSECOND }],
  ["io.debezium.time.NanoDuration", { kind: "interval", nanoseconds: 1n }],
]);

/** Avro's nanosecond types remain numbers, because no timestamp column holds them. */
const AVRO_TYPES: ReadonlyMap<string, TemporalType> = new Map([
  ["time-micros", { kind: "time", nanoseconds: MICROSECOND }],
  ["timestamp-micros", { kind: "timestamp", nanoseconds: MICROSECOND }],
  ["local-timestamp-millis", { kind: "timestamp", nanoseconds: MILLISECOND }],
  ["local-timestamp-micros", { kind: "timestamp", nanoseconds: MICROSECOND }],
]);

export function temporalTypeOf(schema: Schema | null): TemporalType | undefined {
  if (!schema?.type.startsWith("int")) return undefined;
  return TEMPORAL_TYPES.get(schema.name ?? "") ?? AVRO_TYPES.get(schema.avroLogicalType ?? "");
}

/** The limits of int64, and the constants of the JDBC driver, which Debezium sends for milliseconds. */
export const INFINITE_TIMESTAMPS: ReadonlyMap<bigint, string> = new Map([
  [2n ** 63n - 1n, "infinity"],
  [9223372036825200000n, "infinity"],
  [-(2n ** 63n), "-infinity"],
  [-9223372036832400000n, "-infinity"],
]);

/** Debezium's conversion of the driver's constants to days overflows, which gives these values. */
export const INFINITE_DATES: ReadonlyMap<bigint, string> = new Map([
  [2146033979n, "infinity"],
  [-2147472691n, "-infinity"],
]);

/** The same dates and timestamps with `time.precision.mode=isostring`. */
export const INFINITE_TEXTS: ReadonlyMap<string, string> = new Map([
  ["+5877611-06-21Z", "infinity"],
  ["-5877611-06-22Z", "-infinity"],
  ["+292278994-08-16T23:00:00Z", "infinity"],
  ["-292275055-05-16T23:00:00Z", "-infinity"],
]);

const twoDigits = (number: number): string => number < 10 ? `0${number}` : String(number);

/** `year` is astronomical, so 0 is 1 BC. */
function withYear(year: number, rest: string): string {
  const digits = String(year > 0 ? year : 1 - year).padStart(4, "0");
  return `${digits}${rest}${year > 0 ? "" : " BC"}`;
}

function dateText(days: number, time = ""): string {
  const cycles = Math.floor(days / DAYS_PER_CYCLE);
  const date = new Date((days - cycles * DAYS_PER_CYCLE) * DAY_MS);
  const rest = `-${twoDigits(date.getUTCMonth() + 1)}-${twoDigits(date.getUTCDate())}${time}`;
  return withYear(date.getUTCFullYear() + cycles * 400, rest);
}

function timeText(nanoseconds: number): string {
  const seconds = Math.floor(nanoseconds / 1e9);
  const clock = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  const fraction = String(nanoseconds % 1e9).padStart(9, "0").replace(/\.?0+$/, "");
  return clock.map(twoDigits).join(":") + (fraction === "" ? "" : `.${fraction}`);
}

function timestampText(nanoseconds: bigint): string {
  const time = (nanoseconds % DAY + DAY) % DAY;
  return dateText(Number((nanoseconds - time) / DAY), ` ${timeText(Number(time))}`);
}

function intervalText(nanoseconds: bigint): string {
  const [sign, magnitude] = nanoseconds < 0n ? ["-", -nanoseconds] : ["+", nanoseconds];
  return `${sign}${magnitude / DAY} days ${sign}${timeText(Number(magnitude % DAY))}`;
}

/** Throws `DataError`. */
export function temporalText({ kind, nanoseconds }: TemporalType, count: bigint): string {
  switch (kind) {
    case "date":
      return INFINITE_DATES.get(count) ?? dateText(Number(count));
    case "timestamp":
      return INFINITE_TIMESTAMPS.get(count) ?? timestampText(count * nanoseconds);
    case "interval":
      return intervalText(count * nanoseconds);
    case "time":
      if (count < 0n || count * nanoseconds > DAY) throw new DataError("the time is out of range");
      return timeText(Number(count * nanoseconds));
  }
}

/** Rewrites the years of ISO 8601 that PostgreSQL does not parse: zero, and those with a sign. */
export function fromIsoText(text: string): string {
  const match = /^([+-]\d{4,9}|0000)(-\d\d-\d\d.*)$/.exec(text);
  if (match === null) return text;
  return INFINITE_TEXTS.get(text) ?? withYear(Number(match[1]), match[2]);
}
