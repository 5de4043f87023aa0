/** Converts dates, times and intervals for each `time.precision.mode` and `interval.handling.mode`. */
import { DataError } from "../../../../data/errors.ts";
import { DATE, type Schema, TIME, TIMESTAMP } from "../../../../data/schema.ts";
import type { Value } from "../../../../data/value.ts";
import type { SourceConfig } from "../config/source_config.ts";
import { type ColumnType, columnType, debeziumSchema } from "./column_type.ts";
import {
  DAY_MICROS,
  epochDays,
  fractionText,
  isoDate,
  isoTime,
  microsOfDay,
  parseInterval,
  timeStart,
} from "./temporal_text.ts";

type Mode = SourceConfig["time.precision.mode"];
type Infinities = readonly [positive: Value, negative: Value];

const EPOCH = "1970-01-01 00:00:00";
/** A month is 30.4375 days, a twelfth of a Julian year. */
const MONTH_MICROS = 2_629_800_000_000n;

// Debezium represents infinity by these values, most of which come from the JDBC driver.
const INT64_LIMITS: Infinities = [2n ** 63n - 1n, -(2n ** 63n)];
const INFINITE_MILLIS: Infinities = [9223372036825200000n, -9223372036832400000n];
const INFINITE_DAYS: Infinities = [2146033979, -2147472691];
const INFINITE_ISO_DATES: Infinities = ["+5877611-06-21Z", "-5877611-06-22Z"];
const INFINITE_ISO_TIMESTAMPS: Infinities = [
  "+292278994-08-16T23:00:00Z",
  "-292275055-05-16T23:00:00Z",
];
const INFINITE_TEXTS: Infinities = ["infinity", "-infinity"];

function withInfinity(
  schema: Schema,
  [positive, negative]: Infinities,
  parseFinite: ColumnType["parse"],
  zeroText = EPOCH,
): ColumnType {
  const parse = (text: string) =>
    text === "infinity" ? positive : text === "-infinity" ? negative : parseFinite(text);
  return columnType(schema, parse, zeroText);
}

function checkInt64(value: bigint, advice: string): bigint {
  if (BigInt.asIntN(64, value) === value) return value;
  throw new DataError(`the value does not fit 64 bits; set ${advice}`);
}

/** Returns the number of fraction digits of a time or timestamp. */
export const precisionOf = (modifier: number): number => modifier < 0 ? 6 : modifier;

export function dateType(mode: Mode): ColumnType {
  if (mode === "isostring") {
    const schema = debeziumSchema("string", "time.IsoDate");
    return withInfinity(schema, INFINITE_ISO_DATES, (text) => `${isoDate(text)}Z`);
  }
  const schema = mode === "connect" ? DATE : debeziumSchema("int32", "time.Date");
  return withInfinity(schema, INFINITE_DAYS, epochDays);
}

export function timeType(modifier: number, mode: Mode): ColumnType {
  const type = (schema: Schema, convert: (micros: number) => Value) =>
    columnType(schema, (text) => convert(microsOfDay(text, 0)), "00:00:00");
  if (mode === "isostring") {
    return type(debeziumSchema("string", "time.IsoTime"), (micros) => `${isoTime(micros)}Z`);
  }
  if (mode === "nanoseconds") {
    return type(debeziumSchema("int64", "time.NanoTime"), (micros) => BigInt(micros * 1000));
  }
  if (mode === "connect" || (mode === "adaptive" && precisionOf(modifier) <= 3)) {
    const schema = mode === "connect" ? TIME : debeziumSchema("int32", "time.Time");
    return type(schema, (micros) => Math.floor(micros / 1000));
  }
  return type(debeziumSchema("int64", "time.MicroTime"), BigInt);
}

function epochMillis(text: string): bigint {
  const millis = Math.floor(microsOfDay(text, timeStart(text)) / 1000);
  return BigInt(epochDays(text)) * 86_400_000n + BigInt(millis);
}

function epochTime(text: string, unitsPerMicro: bigint): bigint {
  const micros = BigInt(epochDays(text)) * 86_400_000_000n +
    BigInt(microsOfDay(text, timeStart(text)));
  return checkInt64(micros * unitsPerMicro, "time.precision.mode to isostring");
}

export function timestampType(modifier: number, mode: Mode): ColumnType {
  if (mode === "isostring") {
    const parse = (text: string) =>
      `${isoDate(text)}T${text.slice(timeStart(text)).replace(" BC", "")}Z`;
    return withInfinity(
      debeziumSchema("string", "time.IsoTimestamp"),
      INFINITE_ISO_TIMESTAMPS,
      parse,
    );
  }
  if (mode === "connect") return withInfinity(TIMESTAMP, INFINITE_MILLIS, epochMillis);
  if (mode.startsWith("adaptive") && precisionOf(modifier) <= 3) {
    return withInfinity(debeziumSchema("int64", "time.Timestamp"), INFINITE_MILLIS, epochMillis);
  }
  const [name, units] = mode === "nanoseconds" ? ["Nano", 1000n] : ["Micro", 1n];
  const schema = debeziumSchema("int64", `time.${name}Timestamp`);
  return withInfinity(schema, INT64_LIMITS, (text) => epochTime(text, units));
}

/** The session's time zone is UTC, so the text always has the offset `+00`. */
export function zonedTimestampType(modifier: number): ColumnType {
  const precision = precisionOf(modifier);
  const length = precision === 0 ? 8 : 9 + precision;
  const parse = (text: string) => {
    const time = text.slice(timeStart(text), text.lastIndexOf("+"));
    return `${isoDate(text)}T${time.padEnd(length, time.length === 8 ? ".000000" : "0")}Z`;
  };
  const schema = debeziumSchema("string", "time.ZonedTimestamp");
  const type = withInfinity(schema, INFINITE_TEXTS, parse, `${EPOCH}+00`);
  return { ...type, zero: "1970-01-01T00:00:00Z" };
}

export function zonedTimeType(): ColumnType {
  const parse = (text: string) => {
    if (text === "24:00:00+00") return "24:00:00Z";
    const signAt = text.search(/[+-]/);
    const offset = microsOfDay(`${text.slice(signAt + 1)}:00:00`, 0);
    return `${isoTime(microsOfDay(text, 0) + (text[signAt] === "-" ? offset : -offset))}Z`;
  };
  return columnType(debeziumSchema("string", "time.ZonedTime"), parse, "00:00:00+00");
}

function intervalMicros(text: string): bigint {
  const { years, months, days, sign, hours, micros } = parseInterval(text);
  const time = BigInt(sign) * (BigInt(hours) * 3_600_000_000n + BigInt(micros));
  const date = BigInt(years * 12 + months) * MONTH_MICROS + BigInt(days) * BigInt(DAY_MICROS);
  return checkInt64(date + time, "interval.handling.mode to string");
}

function isoInterval(text: string): string {
  const { years, months, days, sign, hours, micros } = parseInterval(text);
  const minutes = Math.floor(micros / 60_000_000);
  const rest = micros % 60_000_000;
  const seconds = `${sign * rest < 0 ? "-" : ""}${Math.floor(rest / 1e6)}${
    fractionText(rest % 1e6)
  }`;
  return `P${years}Y${months}M${days}DT${sign * hours}H${sign * minutes}M${seconds}S`;
}

export function intervalType(mode: SourceConfig["interval.handling.mode"]): ColumnType {
  return mode === "string"
    ? withInfinity(debeziumSchema("string", "time.Interval"), INFINITE_TEXTS, isoInterval, "")
    : withInfinity(debeziumSchema("int64", "time.MicroDuration"), INT64_LIMITS, intervalMicros, "");
}
