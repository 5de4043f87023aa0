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

const DEFINITION_CHARACTERS_MAX = 4_096;
const PLACEHOLDER = "<its definition in the source>";
/** NUL stands for quoted text. Any other word after the type's name could be a constraint. */
const NAME = String.raw`(?:\w+|\0+)`;
const WORD = "varying|precision|with(?:out)? time zone|year|month|day|hour|minute|second|to";
const TYPE = String.raw`${NAME}(?:\.${NAME})?(?: (?:${WORD})|\([\w,-]+\)|\[\])*`;
const DEFINITION = new RegExp(String.raw`^${TYPE} GENERATED ALWAYS AS \((.*)\) STORED$`, "s");

/** Whether the SQL is only a type and one expression, which PostgreSQL requires to be immutable. */
function isDefinition(sql: string): boolean {
  if (sql.length > DEFINITION_CHARACTERS_MAX || /[\\`\0]/.test(sql)) return false;
  const unquoted = sql.replace(/'[^']*'|"[^"]*"/g, "\0");
  if (/[;$'"]|--|\/\*/.test(unquoted)) return false;
  const match = DEFINITION.exec(unquoted);
  let depth = 0;
  for (const character of match?.[1] ?? "") {
    if (character === "(") depth++;
    if (character === ")" && --depth < 0) return false;
  }
  return match !== null && depth === 0;
}

/** Returns the SQL that follows each column's name. Any producer can write it, so a sink runs it only if configured to. */
export function generatedColumnsIn(headers: readonly Header[]): Map<string, string> {
  const definitions = new Map<string, string>();
  for (const { key, value } of headers) {
    if (!key.startsWith(KEY_PREFIX) || typeof value !== "string") continue;
    const sql = value.slice(VALUE_PREFIX.length);
    definitions.set(key.slice(KEY_PREFIX.length), isDefinition(sql) ? sql : PLACEHOLDER);
  }
  return definitions;
}
