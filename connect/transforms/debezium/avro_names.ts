/** Debezium's adjustment of schema and field names to Avro's rules. */

export type AdjustmentMode = "none" | "avro" | "avro_unicode";

/** Debezium does not pad a three-digit or one-digit code to four digits. */
function unicodeEscape(character: string): string {
  const hex = character.charCodeAt(0).toString(16);
  return `_u${hex.length <= 2 ? "00" : ""}${hex}`;
}

export function adjustFieldName(name: string, mode: AdjustmentMode): string {
  if (mode === "none") return name;
  if (mode === "avro") return name.replace(/\W/g, "_").replace(/^\d/, "_$&");
  return name.replace(/^\d|[^a-zA-Z\d]/g, unicodeEscape);
}

/** Unlike a field name, a schema name may contain dots. */
export function adjustSchemaName(name: string, mode: AdjustmentMode): string {
  if (mode === "none") return name;
  if (mode === "avro") return name.replace(/^\.|[^\w.]/g, "_").replace(/^\d/, "_$&");
  return name.replace(/^[\d.]|[^a-zA-Z\d.]/g, unicodeEscape);
}
