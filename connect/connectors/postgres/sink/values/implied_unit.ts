/**
 * Finds the unit of a date or time in a change event without a schema. Debezium selects it by the
 * precision of the source's column, which the target's column need not share.
 */
import { DataError } from "../../../../data/errors.ts";
import { TEMPORAL_TYPES, type TemporalType } from "../../../../data/temporal.ts";
import type { ColumnType } from "./literals.ts";

export type TimeUnit = "milliseconds" | "microseconds";

/** In milliseconds, larger numbers are beyond the year 9999, or beyond the end of the day. */
const TIMESTAMP_MS_MAX = 253_402_300_800_000;
const TIME_MS_MAX = 86_400_000;
/** The year 2286 in milliseconds, and April 1970 in microseconds. */
const LIKELY_TIMESTAMP_MS_MAX = 1e13;
/** Larger numbers represent infinity. */
const FINITE_MAX = 9.2233e18;

export class UnknownUnitError extends DataError {
  constructor(readonly likely: TimeUnit) {
    super("the number may be in milliseconds or in microseconds");
  }
}

const debeziumType = (name: string) => TEMPORAL_TYPES.get(`io.debezium.time.${name}`);

/** `configured` applies to a number that is valid in both units. Throws `UnknownUnitError`. */
export function impliedTemporalType(
  value: number | bigint,
  { name, modifier }: ColumnType,
  configured: TimeUnit | null,
): TemporalType | undefined {
  const size = Math.abs(Number(value));
  if (name === "interval") return debeziumType("MicroDuration");
  // A date is an int32, so a larger number shows that the source's column is a timestamp.
  if (name === "date" && size <= 2 ** 31) return debeziumType("Date");
  if (name !== "time" && name !== "timestamp" && name !== "date") return undefined;
  const [kind, msMax] = name === "time" ? ["Time", TIME_MS_MAX] : ["Timestamp", TIMESTAMP_MS_MAX];
  if (size > msMax * 1000 && size < FINITE_MAX) return debeziumType(`Nano${kind}`);
  if (size > msMax || size === 0) return debeziumType(`Micro${kind}`);
  const likely = size < LIKELY_TIMESTAMP_MS_MAX ? "milliseconds" : "microseconds";
  const declared = modifier >= 0 && modifier <= 3 ? "milliseconds" : "microseconds";
  // The last day of 9999 is a common substitute for infinity, and is in 1978 as microseconds.
  const isSentinel = size >= TIMESTAMP_MS_MAX - TIME_MS_MAX;
  const isKnown = declared === "milliseconds" && (likely === declared || isSentinel);
  if (configured === null && !isKnown) {
    throw new UnknownUnitError(isSentinel ? "milliseconds" : likely);
  }
  return debeziumType(configured === "microseconds" && !isKnown ? `Micro${kind}` : kind);
}
