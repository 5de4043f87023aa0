/**
 * The offset file format of kafka-consumer-groups: CSV lines of topic, partition and offset,
 * preceded by the group if the file covers several groups. The parser also accepts spreadsheet
 * output: a header row, semicolons or tabs, quotes, spaces and trailing empty cells. It also accepts
 * the space-separated lines of `rpk group seek --to-file`.
 */
import { partitionName, type PartitionOffset } from "../../client/admin/group_offsets.ts";
import { InputError } from "../command.ts";

/** Kafka's tool quotes every string that is longer than this. */
const UNQUOTED_LENGTH_MAX = 24;

/** Candidate separators. The first one that yields a valid row is used. */
const SEPARATORS = [",", ";", "\t"] as const;

/** Matches a quoted or unquoted field up to its separator or the end of the line. */
const FIELDS = SEPARATORS.map((separator) =>
  new RegExp(` *(?:"((?:[^"]|"")*)" *|([^"${separator}]*))(${separator}|$)`, "y")
);

/** The line with which spreadsheets declare the separator. */
const SEPARATOR_LINE = /^"?sep=.?"?$/i;

/** Accepted column names, including those that `kafka-consumer-groups --describe` prints. */
const COLUMN_NAMES = {
  group: ["group", "group id", "groupid", "consumer group"],
  topic: ["topic", "topic name"],
  partition: ["partition"],
  offset: ["offset", "current offset", "committed offset"],
};

/** The offset to commit, in a file that may also list the current one. */
const NEW_OFFSET_NAMES = ["new offset", "target offset"];

type Columns = { readonly [name in keyof typeof COLUMN_NAMES]: number | undefined };

/** Formats one line, without a terminator. Topic names never need escaping. */
export function formatOffset({ topic, partition, offset }: PartitionOffset): string {
  const name = topic.length > UNQUOTED_LENGTH_MAX ? `"${topic}"` : topic;
  return `${name},${partition},${offset}`;
}

/** Splits a line into fields and drops trailing empty ones. Returns null if it is not valid CSV. */
function splitFields(line: string, field: RegExp): string[] | null {
  const fields: string[] = [];
  field.lastIndex = 0;
  for (;;) {
    const match = field.exec(line);
    if (match === null) return null;
    const [, quoted, plain, end] = match;
    fields.push((quoted?.replaceAll('""', '"') ?? plain).trim());
    if (end === "") break;
  }
  return fields.slice(0, fields.findLastIndex((field) => field !== "") + 1);
}

/** Spaces cannot mark an empty field, so the line must have exactly a topic, a partition and an offset. */
function splitAtSpaces(line: string): string[] | null {
  return /^([\w.-]+) +([\w.-]+) +([\w.-]+)$/.exec(line.trim())?.slice(1) ?? null;
}

function parseInteger(text: string | undefined): number | null {
  return /^\d+$/.test(text ?? "") && Number.isSafeInteger(Number(text)) ? Number(text) : null;
}

/** Returns the column positions from a header row, or null if the line is not a header. Throws `InputError`. */
function parseHeader(fields: readonly string[]): Columns | null {
  const names = fields.map((field) =>
    field.replace(/(?<=[a-z])(?=[A-Z])|[\s_-]+/g, " ").toLowerCase()
  );
  const findColumn = (accepted: readonly string[]) => {
    const at = names.findIndex((name) => accepted.includes(name));
    const last = names.findLastIndex((name) => accepted.includes(name));
    if (last !== at) {
      throw new InputError(
        `the columns "${fields[at]}" and "${fields[last]}" are ambiguous; remove one of them`,
      );
    }
    return at < 0 ? undefined : at;
  };
  const isHeader = [COLUMN_NAMES.topic, COLUMN_NAMES.partition].every((accepted) =>
    names.some((name) => accepted.includes(name))
  );
  if (!isHeader) return null;
  const columns = {
    group: findColumn(COLUMN_NAMES.group),
    topic: findColumn(COLUMN_NAMES.topic),
    partition: findColumn(COLUMN_NAMES.partition),
    offset: findColumn(NEW_OFFSET_NAMES) ?? findColumn(COLUMN_NAMES.offset),
  };
  return columns.offset === undefined ? null : columns;
}

/** The layout without a header: an optional group, then topic, partition and offset. */
function defaultColumns({ length }: readonly string[]): Columns | null {
  if (length === 3) return { group: undefined, topic: 0, partition: 1, offset: 2 };
  return length === 4 ? { group: 0, topic: 1, partition: 2, offset: 3 } : null;
}

interface Row extends PartitionOffset {
  readonly group: string | undefined;
}

function rowFrom(fields: readonly string[], columns: Columns | null): Row | null {
  const field = (name: keyof Columns) => fields[columns?.[name] ?? -1];
  const topic = field("topic") ?? "";
  const partition = parseInteger(field("partition"));
  const offset = parseInteger(field("offset"));
  if (topic === "" || partition === null || offset === null) return null;
  return { group: field("group"), topic, partition, offset };
}

/** Returns a hint about the likely cause of an invalid line, or an empty string. */
function hintFor(line: string): string {
  return /\d[eE]\+?\d/.test(line)
    ? "; a spreadsheet has rounded its numbers: format the cells as integers and save it again"
    : "";
}

/**
 * Parses an offset file, skipping empty lines and other groups. Throws `InputError` with the line
 * number for an invalid line.
 */
export function parseOffsets(text: string, groupId: string): PartitionOffset[] {
  const rows = new Map<string, PartitionOffset>();
  let header: Columns | null = null;
  for (const [i, line] of text.split(/\r\n|\n|\r/).entries()) {
    const candidates = [...FIELDS.map((field) => splitFields(line, field)), splitAtSpaces(line)];
    if (candidates.some((fields) => fields?.length === 0) || SEPARATOR_LINE.test(line.trim())) {
      continue;
    }
    if (header === null && rows.size === 0) {
      header = firstOf(candidates, parseHeader);
      if (header !== null) continue;
    }
    const row = firstOf(candidates, (fields) => rowFrom(fields, header ?? defaultColumns(fields)));
    if (row === null) {
      const reason = `"${line}" is not of the form topic,partition,offset${hintFor(line)}`;
      throw new InputError(`line ${i + 1}: ${reason}`);
    }
    const { group, topic, partition, offset } = row;
    if (group !== undefined && group !== groupId) continue;
    const name = partitionName(topic, partition);
    if (rows.has(name)) {
      throw new InputError(`line ${i + 1}: duplicate entry for partition ${partition} of ${topic}`);
    }
    rows.set(name, { topic, partition, offset });
  }
  return [...rows.values()];
}

/** Returns the first non-null result of `read` over the candidate splits of a line. */
function firstOf<T>(
  candidates: readonly (readonly string[] | null)[],
  read: (fields: readonly string[]) => T | null,
): T | null {
  for (const fields of candidates) {
    const result = fields === null ? null : read(fields);
    if (result !== null) return result;
  }
  return null;
}
