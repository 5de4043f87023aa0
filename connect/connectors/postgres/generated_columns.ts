/** The headers that define the generated columns which a change event omits (`generated.column.headers`). */
import type { Header } from "../../data/record.ts";
import { STRING } from "../../data/schema.ts";

const KEY_PREFIX = "__takhin.generated.";
/** It keeps a header converter from parsing a quoted type name. */
const VALUE_PREFIX = "type ";

export function generatedColumnHeader(name: string, type: string, expression: string): Header {
  const value = `${VALUE_PREFIX}${type} GENERATED ALWAYS AS (${expression}) STORED`;
  return { key: KEY_PREFIX + name, schema: STRING, value };
}

/** Returns the SQL that follows each column's name. Any producer can write it, so a sink must not run it. */
export function generatedColumnsIn(headers: readonly Header[]): Map<string, string> {
  const definitions = new Map<string, string>();
  for (const { key, value } of headers) {
    if (!key.startsWith(KEY_PREFIX) || typeof value !== "string") continue;
    definitions.set(key.slice(KEY_PREFIX.length), value.slice(VALUE_PREFIX.length));
  }
  return definitions;
}
