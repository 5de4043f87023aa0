/** Parses the timestamp, partition and transaction state of a record. All functions throw `RecordProblem`. */
import { excerpt, type ReadContext, RecordProblem } from "./context.ts";
import type { FileRecord, SkipReason } from "../types.ts";

/** Kafka's value for a record without a timestamp. */
export const NO_TIMESTAMP = -1;

const PARTITION_MAX = 0x7fffffff;
/** Kafka's clients use this value for a record whose partition is still to be chosen. */
const UNASSIGNED_PARTITION = -1;

/** Spreadsheets and data frames add a zero fraction to integers. */
const INTEGER = /^(-?\d{1,16})(?:[.,]0{1,2}|\.0{4,9})?$/;
/** With at least two separators, the groups cannot be a fraction. */
const GROUPED_INTEGER = /^\d{1,3}([,.' \u00a0\u202f\u2019])\d{3}(?:\1\d{3}){1,4}$/;
const SCIENTIFIC = /^\d(?:[.,]\d{1,20})?E\+?\d{1,3}$/i;
const ISO_TIME =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d)?(?:[.,](\d{1,9}))? ?(?:(Z|UTC|GMT)|([+-]\d\d)(?::?(\d\d))?)?$/i;

/** Whether a spreadsheet has rounded a long number, as in `1.798E+12`. */
export function isScientific(text: string): boolean {
  return SCIENTIFIC.test(text);
}

/** As milliseconds, ten digits are in the first months of 1970. As seconds, they are after 2001. */
function looksLikeSeconds(timestamp: number | undefined): boolean {
  return timestamp !== undefined && timestamp >= 1e9 && timestamp < 1e10;
}

/** Outside 1973 to 2286, a number is more likely a spreadsheet's serial date, a date without dashes or another unit. */
function warnIfImplausible(timestamp: number | undefined, context: ReadContext): void {
  if (timestamp === undefined || timestamp <= 0 || (timestamp >= 1e11 && timestamp < 1e13)) return;
  const period = timestamp < 1e11 ? "before 1974" : "after 2285";
  context.warn(
    "implausibleTime",
    `The timestamp ${timestamp} is read as milliseconds, which is ${period}. ` +
      "Write Unix time in milliseconds, or ISO 8601 with a zone.",
  );
}

/** Checks a timestamp that was not read from a topic. `text` is its form in the file. */
export function checkTimestampUnit(
  timestamp: number | undefined,
  text: string,
  context: ReadContext,
): void {
  if (looksLikeSeconds(timestamp)) {
    throw timestampProblem(text, "seems to be in seconds", "Multiply it by 1000", context);
  }
  warnIfImplausible(timestamp, context);
}

function timestampProblem(
  text: string,
  cause: string,
  fix: string,
  context: ReadContext,
): RecordProblem {
  return new RecordProblem(
    `The timestamp ${excerpt(text)} ${cause}. ${fix}, or use the current time with ${
      context.option("discardTimestamps")
    }.`,
    ["discardTimestamps"],
  );
}

function parseIsoTime(match: RegExpExecArray, context: ReadContext): number {
  const [text, date, time, seconds = ":00", fraction = "", utc, hours, minutes = "00"] = match;
  if (utc === undefined && hours === undefined) {
    throw timestampProblem(
      text,
      "has no time zone",
      "Append Z or an offset such as +01:00",
      context,
    );
  }
  const zone = hours === undefined ? "Z" : `${hours}:${minutes}`;
  const timestamp = Date.parse(
    `${date}T${time}${seconds}.${fraction.padEnd(3, "0").slice(0, 3)}${zone}`,
  );
  // Date.parse rolls February 30 over into March.
  if (Number.isNaN(timestamp) || !new Date(date).toISOString().startsWith(date)) {
    throw timestampProblem(text, "is not a valid date and time", "Correct it", context);
  }
  if (/[1-9]/.test(fraction.slice(3))) {
    context.warn("precision", "Timestamps are truncated to milliseconds, which Kafka stores.");
  }
  return timestamp;
}

/** Accepts Unix time in milliseconds and ISO 8601 with a time zone. Returns undefined for empty text. */
export function parseTimestamp(cell: string, context: ReadContext): number | undefined {
  const text = cell.trim();
  if (text === "") return undefined;
  const digits = INTEGER.exec(text)?.[1] ??
    (GROUPED_INTEGER.test(text) ? text.replace(/\D/g, "") : undefined);
  if (Number.isSafeInteger(Number(digits))) return Number(digits);
  const iso = ISO_TIME.exec(text);
  if (iso !== null) return parseIsoTime(iso, context);
  if (isScientific(text)) {
    const fix = "Open the original file with this column formatted as text";
    throw timestampProblem(text, "was rounded by a spreadsheet", fix, context);
  }
  const fix = "Write Unix time in milliseconds or ISO 8601 with a zone (2026-01-31T09:30:00Z)";
  throw timestampProblem(text, "is not in a supported format", fix, context);
}

function parsePartition(cell: string, context: ReadContext): number | undefined {
  const text = cell.trim();
  if (text === "") return undefined;
  const partition = Number(INTEGER.exec(text)?.[1]);
  if (partition >= 0 && partition <= PARTITION_MAX) return partition;
  if (partition === UNASSIGNED_PARTITION) return undefined;
  throw new RecordProblem(
    `The partition ${excerpt(text)} is invalid. Use an integer from 0, omit it, or use ${
      context.option("discardPartitions")
    }.`,
    ["discardPartitions"],
  );
}

function parsePartitionCount(cell: string): number | undefined {
  const text = cell.trim();
  if (text === "") return undefined;
  const count = Number(INTEGER.exec(text)?.[1]);
  if (count > 0 && count <= PARTITION_MAX) return count;
  throw new RecordProblem(
    `The partition count ${excerpt(text)} is invalid. Use an integer from 1, or omit it.`,
  );
}

export type RecordOrigin = Pick<FileRecord, "topic" | "partition" | "partitionCount">;

/** A field that the record lacks is an empty string. */
export function parseOrigin(
  topic: string,
  partition: string,
  partitionCount: string,
  context: ReadContext,
): RecordOrigin {
  const { discardPartitions } = context.options;
  return {
    topic: topic.trim() || undefined,
    partition: discardPartitions ? undefined : parsePartition(partition, context),
    partitionCount: discardPartitions ? undefined : parsePartitionCount(partitionCount),
  };
}

/** Returns null for a record that a read_committed consumer receives. */
export function parseTransaction(cell: string): SkipReason | null {
  const state = cell.trim().toLowerCase();
  if (state === "" || state === "committed") return null;
  if (state === "aborted" || state === "pending") return state;
  throw new RecordProblem(
    `The transaction state ${
      excerpt(cell)
    } is unknown. Use committed, aborted or pending, or omit it.`,
  );
}
