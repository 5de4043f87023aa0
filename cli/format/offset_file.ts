/**
 * Offsets in a file as kafka-consumer-groups exports and reads them: CSV lines of topic, partition
 * and offset; of several groups at once, the group first. What spreadsheets make of such a file is
 * read as well: a line of column names, semicolons or tabs, quotes, blanks, empty cells at the end.
 */
import { partitionName, type PartitionOffset } from "../../client/admin/group_offsets.ts";
import { InputError } from "../command.ts";

/** Kafka's tool looks for no reason to quote in longer texts: it quotes them all. */
const UNQUOTED_LENGTH_MAX = 24;

/** What may separate fields; the first that makes sense of a line counts. */
const SEPARATORS = [",", ";", "\t"] as const;

/** A field, in quotes or not, up to its separator or the line's end. */
const FIELDS = SEPARATORS.map((separator) =>
  new RegExp(` *(?:"((?:[^"]|"")*)" *|([^"${separator}]*))(${separator}|$)`, "y")
);

/** With this line a spreadsheet is told the separator. */
const SEPARATOR_LINE = /^"?sep=.?"?$/i;

/** What columns are called, here and in what `kafka-consumer-groups --describe` prints. */
const COLUMN_NAMES = {
  group: ["group", "group id", "groupid", "consumer group"],
  topic: ["topic", "topic name"],
  partition: ["partition"],
  offset: ["offset", "new-offset", "current-offset", "committed offset"],
};

type Columns = { readonly [name in keyof typeof COLUMN_NAMES]: number | undefined };

/** One line, without its end. A topic's name has no characters that must be quoted. */
export function formatOffset({ topic, partition, offset }: PartitionOffset): string {
  const name = topic.length > UNQUOTED_LENGTH_MAX ? `"${topic}"` : topic;
  return `${name},${partition},${offset}`;
}

/** The fields of a line, without empty ones at its end; null where it is no CSV. */
function fieldsOf(line: string, field: RegExp): string[] | null {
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

function wholeNumber(text: string | undefined): number | null {
  return /^\d+$/.test(text ?? "") && Number.isSafeInteger(Number(text)) ? Number(text) : null;
}

/** Where a line of column names says that things stand, or null where it is none. */
function columnsOf(fields: readonly string[]): Columns | null {
  const names = fields.map((field) => field.toLowerCase());
  const columnOf = (known: readonly string[]) => {
    const at = names.findIndex((name) => known.includes(name));
    return at < 0 ? undefined : at;
  };
  const columns = {
    group: columnOf(COLUMN_NAMES.group),
    topic: columnOf(COLUMN_NAMES.topic),
    partition: columnOf(COLUMN_NAMES.partition),
    offset: columnOf(COLUMN_NAMES.offset),
  };
  const { topic, partition, offset } = columns;
  return topic === undefined || partition === undefined || offset === undefined ? null : columns;
}

/** Without column names: the last three, and the group before them. */
function usualColumns({ length }: readonly string[]): Columns | null {
  if (length === 3) return { group: undefined, topic: 0, partition: 1, offset: 2 };
  return length === 4 ? { group: 0, topic: 1, partition: 2, offset: 3 } : null;
}

interface Row extends PartitionOffset {
  readonly group: string | undefined;
}

function rowFrom(fields: readonly string[], columns: Columns | null): Row | null {
  const field = (name: keyof Columns) => fields[columns?.[name] ?? -1];
  const topic = field("topic") ?? "";
  const partition = wholeNumber(field("partition"));
  const offset = wholeNumber(field("offset"));
  if (topic === "" || partition === null || offset === null) return null;
  return { group: field("group"), topic, partition, offset };
}

/** Why a line may have been refused, where that can be guessed. */
function hintFor(line: string): string {
  return /\d[eE]\+?\d/.test(line)
    ? "; a spreadsheet has rounded its numbers: format the cells as whole numbers and save it again"
    : "";
}

/**
 * Reads a file's lines; empty ones and those of other groups are passed over. Throws `InputError`
 * for a line that is wrong, with its number.
 */
export function parseOffsets(text: string, groupId: string): PartitionOffset[] {
  const rows = new Map<string, PartitionOffset>();
  let named: Columns | null = null;
  for (const [i, line] of text.split(/\r\n|\n|\r/).entries()) {
    const readings = FIELDS.map((field) => fieldsOf(line, field));
    if (readings.some((fields) => fields?.length === 0) || SEPARATOR_LINE.test(line.trim())) {
      continue;
    }
    if (named === null && rows.size === 0) {
      named = firstOf(readings, columnsOf);
      if (named !== null) continue;
    }
    const row = firstOf(readings, (fields) => rowFrom(fields, named ?? usualColumns(fields)));
    if (row === null) {
      const why = `"${line}" is not of the form topic,partition,offset${hintFor(line)}`;
      throw new InputError(`line ${i + 1}: ${why}`);
    }
    const { group, topic, partition, offset } = row;
    if (group !== undefined && group !== groupId) continue;
    const name = partitionName(topic, partition);
    if (rows.has(name)) {
      throw new InputError(`line ${i + 1}: partition ${partition} of ${topic} is there twice`);
    }
    rows.set(name, { topic, partition, offset });
  }
  return [...rows.values()];
}

/** What the first reading of a line that makes sense gives. */
function firstOf<T>(
  readings: readonly (readonly string[] | null)[],
  read: (fields: readonly string[]) => T | null,
): T | null {
  for (const fields of readings) {
    const result = fields === null ? null : read(fields);
    if (result !== null) return result;
  }
  return null;
}
