/** Converts the strings that the CLI and the API accept into the reader's options. */
import { InvalidOptionError } from "./types.ts";
import { COLUMN_TYPES, type ColumnType, type ReadOptions, type TableOptions } from "../types.ts";

export interface TableArguments {
  readonly table?: boolean;
  readonly keyColumn?: string;
  /** Each is `COLUMN:TYPE`. */
  readonly types?: readonly string[];
}

function columnType(text: string): [column: string, type: ColumnType] {
  const at = text.lastIndexOf(":");
  const type = COLUMN_TYPES.find((type) => type === text.slice(at + 1));
  if (at > 0 && type !== undefined) return [text.slice(0, at), type];
  throw new InvalidOptionError(
    "types",
    `expected COLUMN:TYPE with one of ${COLUMN_TYPES.join(", ")}, got ${JSON.stringify(text)}`,
  );
}

/** `names.table` is how the user turns on table mode. Throws `InvalidOptionError`. */
export function tableOptions(
  { table, keyColumn, types = [] }: TableArguments,
  names: { readonly table: string },
): TableOptions | undefined {
  if (table) return { keyColumn, types: new Map(types.map(columnType)) };
  if (keyColumn === undefined && types.length === 0) return undefined;
  const option = keyColumn === undefined ? "types" : "keyColumn";
  throw new InvalidOptionError(option, `requires ${names.table}`);
}

/** `name` is a file name or a media type. */
export function inferFormatHint(name: string): ReadOptions["formatHint"] {
  if (/[./](?:csv|tsv)$/i.test(name)) return "csv";
  return /[./+-](?:nd)?jsonl?$/i.test(name) ? "json" : undefined;
}
