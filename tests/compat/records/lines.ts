/**
 * The text format in which all client programs read and print records, one per line:
 *
 * `PARTITION <tab> OFFSET <tab> TIMESTAMP <tab> KEY <tab> VALUE <tab> HEADERS`
 *
 * Bytes are in hex, `-` is null, and headers are comma-separated `NAME=VALUE` pairs. A writer
 * produces the lines of a file in order, so a partition's line n has offset n. A reader must print
 * exactly the same lines.
 */
import { CheckError } from "../report.ts";

export type Bytes = Uint8Array | null;

export interface CompatRecord {
  readonly partition: number;
  readonly offset: number;
  /** Unix time in milliseconds. */
  readonly timestamp: number;
  readonly key: Bytes;
  readonly value: Bytes;
  readonly headers: readonly (readonly [name: Uint8Array, value: Bytes])[];
}

const hexOf = (bytes: Bytes) => bytes === null ? "-" : bytes.toHex();
const bytesOf = (hex: string): Bytes => hex === "-" ? null : Uint8Array.fromHex(hex);

/** Formats a record as a line. */
export function lineOf(record: CompatRecord): string {
  const { partition, offset, timestamp, key, value } = record;
  const headers = record.headers.map(([name, value]) => `${hexOf(name)}=${hexOf(value)}`).join(",");
  return `${partition}\t${offset}\t${timestamp}\t${hexOf(key)}\t${hexOf(value)}\t${headers}`;
}

/** Parses a line. */
export function recordOf(line: string): CompatRecord {
  const [partition, offset, timestamp, key, value, headers] = line.split("\t");
  return {
    partition: Number(partition),
    offset: Number(offset),
    timestamp: Number(timestamp),
    key: bytesOf(key),
    value: bytesOf(value),
    headers: headers === "" ? [] : headers.split(",").map((header) => {
      const [name, value] = header.split("=");
      return [Uint8Array.fromHex(name), bytesOf(value)] as const;
    }),
  };
}

/** Splits newline-terminated text into lines. */
export function linesOf(text: string): string[] {
  const lines = text.split("\n");
  lines.pop();
  return lines;
}

/** Sorts lines by partition, preserving their order within each partition. */
export function byPartition(lines: readonly string[]): string[] {
  const partitions = Map.groupBy(lines, (line) => Number(line.slice(0, line.indexOf("\t"))));
  return [...partitions.keys()].sort((a, b) => a - b).flatMap((key) => partitions.get(key)!);
}

/** Removes the timestamps, for clients that cannot set them. */
export function withoutTimestamps(lines: readonly string[]): string[] {
  return lines.map((line) => {
    const columns = line.split("\t");
    columns[2] = "";
    return columns.join("\t");
  });
}

/**
 * Returns a summary with the record count. Throws `CheckError` with the first record that differs.
 */
export function requireRecords(found: readonly string[], expected: readonly string[]): string {
  const at = expected.findIndex((line, i) => line !== found[i]);
  if (at < 0 && found.length === expected.length) return `${found.length} records`;
  const first = at < 0 ? expected.length : at;
  throw new CheckError(
    `${found.length} records instead of ${expected.length}; the first that differs is\n` +
      `        ${shortened(found[first])}\n        instead of\n        ${
        shortened(expected[first])
      }`,
  );
}

const SHOWN_CHARS = 300;

function shortened(line: string | undefined): string {
  if (line === undefined) return "(none)";
  const text = line.replaceAll("\t", " ");
  return text.length <= SHOWN_CHARS ? text : `${text.slice(0, SHOWN_CHARS)}…`;
}
