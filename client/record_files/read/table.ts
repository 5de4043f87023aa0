/** Table mode: each CSV row or JSON object becomes the JSON value of one record. */
import type { JsonSource } from "../../../lib/text/json_source.ts";
import { parseJson, textBytes } from "./content.ts";
import { excerpt, formatNames, type ReadContext, RecordProblem } from "./context.ts";
import { literalBytes } from "./json_content.ts";
import {
  type ColumnType,
  type FileRecord,
  type OptionName,
  RecordFileError,
  type TableOptions,
} from "../types.ts";

const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

function tableRecord(key: Uint8Array | null, json: string): FileRecord {
  const value = textBytes(json, "The value");
  return { key, value, headers: [], timestamp: undefined, partition: undefined };
}

/** Throws `RecordProblem`. */
export function jsonTableRecord(json: JsonSource, { keyColumn }: TableOptions): FileRecord {
  if (keyColumn === undefined) return tableRecord(null, json.minified());
  let key: JsonSource | undefined;
  for (const [name, value] of json.members()) {
    if (name !== keyColumn) continue;
    if (key !== undefined) {
      throw new RecordProblem(`The object has the key field ${excerpt(name)} twice. Remove one.`);
    }
    key = value;
  }
  if (key !== undefined) return tableRecord(literalBytes(key, "The key"), json.minified());
  throw new RecordProblem(
    `The object has no field ${excerpt(keyColumn)}. Add it, or choose another key field.`,
    ["keyColumn"],
  );
}

function cellJson(cell: string, type: ColumnType, column: string): string {
  if (type === "string") return JSON.stringify(cell);
  const text = cell.trim();
  if (text === "") return "null";
  if (type === "json") return parseJson(text, `Column ${excerpt(column)}`).minified();
  if (type === "number" && JSON_NUMBER.test(text)) return text;
  if (type === "boolean" && /^(?:true|false)$/i.test(text)) return text.toLowerCase();
  const form = type === "number"
    ? "a number such as 1234.5, without grouping or leading zeros"
    : "true or false";
  throw new RecordProblem(
    `Column ${excerpt(column)} has ${excerpt(cell)}. Write ${form}, or change the column's type.`,
    ["types"],
  );
}

export class CsvTable {
  private readonly keyIndex: number | undefined;
  private readonly columns: { index: number; prefix: string; type: ColumnType }[];
  private readonly untypedColumns: ReadonlySet<string>;

  /** Columns without a name are omitted. Throws `RecordFileError`. */
  constructor(
    private readonly names: readonly string[],
    private readonly line: number,
    private readonly context: ReadContext,
  ) {
    const { keyColumn, types = [] } = context.options.table!;
    this.keyIndex = keyColumn === undefined ? undefined : this.indexOf(keyColumn, "keyColumn");
    const typeAt = new Map([...types].map(([name, type]) => [this.indexOf(name, "types"), type]));
    this.untypedColumns = new Set(names.filter((_, index) => !typeAt.has(index)));
    this.columns = names.flatMap((name, index) =>
      name === ""
        ? []
        : [{ index, prefix: `${JSON.stringify(name)}:`, type: typeAt.get(index) ?? "string" }]
    );
  }

  /** Throws `RecordProblem`. */
  record(cells: readonly string[]): FileRecord {
    const members = this.columns.map(({ index, prefix, type }) =>
      prefix + cellJson(cells[index], type, this.names[index])
    );
    const key = this.keyIndex === undefined ? null : cells[this.keyIndex];
    if (key === "") this.context.warn("emptyKey", "An empty key cell is imported as a null key.");
    const record = tableRecord(key ? textBytes(key, "The key") : null, `{${members.join(",")}}`);
    return { ...record, untypedColumns: this.untypedColumns };
  }

  /** The letter case matters only if several columns differ in nothing else. */
  private indexOf(name: string, option: OptionName): number {
    const named = this.names.filter((each) => each !== "");
    const similar = named.filter((each) => each.toLowerCase() === name.trim().toLowerCase());
    const found = similar.length === 1 ? similar[0] : similar.find((each) => each === name);
    if (found !== undefined) return this.names.indexOf(found);
    throw new RecordFileError(
      this.line,
      `The table has no column ${excerpt(name)}. Set ${this.context.option(option)} to one of ${
        formatNames(named)
      }.`,
      [option],
    );
  }
}
