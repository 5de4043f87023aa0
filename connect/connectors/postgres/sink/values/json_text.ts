/** Writes a value as JSON for a `json` or `jsonb` column. Numbers keep all their digits. */
import { Decimal } from "../../../../data/decimal.ts";
import { Struct, type Value } from "../../../../data/value.ts";

function objectText(entries: readonly (readonly [Value, Value])[]): string {
  const members = entries.map(([name, value]) => {
    const text = typeof name === "string" ? name : jsonText(name);
    return `${JSON.stringify(text)}:${jsonText(value)}`;
  });
  return `{${members.join(",")}}`;
}

export function jsonText(value: Value): string {
  if (typeof value === "bigint" || value instanceof Decimal) return String(value);
  if (typeof value === "number" && !Number.isFinite(value)) return `"${value}"`;
  if (value instanceof Uint8Array) return `"${value.toBase64()}"`;
  if (Array.isArray(value)) return `[${value.map(jsonText).join(",")}]`;
  if (value instanceof Map) return objectText([...value]);
  if (value instanceof Struct) {
    return objectText(value.schema.fields.map(({ name }, index) => [name, value.values[index]]));
  }
  return JSON.stringify(value);
}
