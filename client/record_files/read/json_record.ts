/** Reads one JSON record as Takhin, kcat or rpk prints it, or as a user writes it. */
import type { JsonSource } from "../../../lib/text/json_source.ts";
import { fileContent, fileRecord, REPLACEMENT_CHARACTER } from "./content.ts";
import { excerpt, type ReadContext, RecordProblem } from "./context.ts";
import { rejectIfStoredByColumn, warnIfStoredByColumn } from "./json_columns.ts";
import {
  compactContent,
  createSlot,
  decodedContent,
  exportContent,
  headerSlots,
  type Slot,
} from "./json_content.ts";
import { fieldNames, type JsonFields } from "./json_fields.ts";
import {
  checkTimestampUnit,
  NO_TIMESTAMP,
  parseOrigin,
  parseTimestamp,
  parseTransaction,
} from "./metadata.ts";
import type { FileRecord, JsonDialect, SkipReason } from "../types.ts";

const EXPORT_FIELDS = ["timestampType", "control", "batch", "partitionCount"];
const COMPACT_FIELDS = [
  "keyBase64",
  "valueBase64",
  "keySchema",
  "valueSchema",
  "keyOriginal",
  "valueOriginal",
  "payload",
  "ts",
  "tstype",
  "broker",
  "key_schema_id",
  "value_schema_id",
];

export const RECORD_FIELDS = fieldNames([
  "topic",
  "partition",
  "offset",
  "timestamp",
  "key",
  "value",
  "headers",
  "transaction",
  "key_error",
  "payload_error",
  "value_size",
  ...EXPORT_FIELDS,
  ...COMPACT_FIELDS,
]);

/** Control characters that text does not contain, as kcat escapes them. */
const BINARY_ESCAPE = /\\u00[01]/;

/** Go escapes the U+FFFD that replaces an invalid byte, and leaves a real U+FFFD unescaped. */
function hasReplacedByte(source: string): boolean {
  if (!source.includes("\\ufffd")) return false;
  for (let at = source.indexOf("\\"); at >= 0; at = source.indexOf("\\", at + 2)) {
    if (source.startsWith("ufffd", at + 1)) return true;
  }
  return false;
}

/** Whether a consumer printed the record. Exports write the offset as a string. */
function isConsumerOutput(fields: JsonFields): boolean {
  return fields.has("topic") && fields.get("offset")?.kind === "number";
}

/** rpk omits an empty list of headers, and calls the name of a header "key". */
function mayBeRpk(fields: JsonFields): boolean {
  return !fields.has("payload") &&
    !/^\[\s*(?:\]|\{\s*"name)/.test(fields.get("headers")?.source ?? "");
}

/** Whether the key or value is valid in the compact dialect only. */
function isLiteral({ json, base64, envelope }: Slot): boolean {
  return base64 !== undefined || (json !== undefined && json.kind !== "null" && envelope === null);
}

function detectDialect(
  fields: JsonFields,
  slots: readonly Slot[],
  defaultDialect: JsonDialect | undefined,
  context: ReadContext,
): JsonDialect {
  const candidates = slots.filter(({ envelope }) => envelope !== null);
  const isExport = EXPORT_FIELDS.some((name) => fields.has(name));
  if (candidates.length === 0) return isExport && fields.has("offset") ? "export" : "compact";
  if (context.options.dialect !== undefined) return context.options.dialect;
  if (isExport) return "export";
  if (COMPACT_FIELDS.some((name) => fields.has(name))) return "compact";
  if (defaultDialect === "compact") return "compact";
  const envelopes = candidates.filter(({ envelope }) => envelope!.unknown === undefined);
  const hasLiteral = slots.some(isLiteral);
  const matchesExport = !hasLiteral && envelopes.length === candidates.length;
  if (matchesExport && defaultDialect === "export") return "export";
  if (isConsumerOutput(fields)) return "compact";
  const hasEncoding = candidates.some(({ envelope }) => envelope!.has("encoding"));
  if (envelopes.length === 0 && (hasLiteral || (defaultDialect === undefined && !hasEncoding))) {
    return "compact";
  }
  if (matchesExport && (envelopes.length > 1 || hasEncoding)) {
    return "export";
  }
  throw new RecordProblem(
    `${candidates[0].subject} is an object with a "data" field, which is ambiguous. Set ${
      context.option("dialect")
    } to "export" to import the content of "data", or to "compact" to import the whole object.`,
    ["dialect"],
  );
}

/** Rejects text from which another tool has removed data, and binary data that may be text. */
function checkIntact(json: JsonSource, fields: JsonFields, context: ReadContext): void {
  if (fields.has("value_size")) {
    throw new RecordProblem("The record has no value. Run rpk again without --meta-only.");
  }
  if (fields.has("key_error") || fields.has("payload_error")) {
    throw new RecordProblem("kcat failed to deserialize the record. Run it again without -s.");
  }
  const { source } = json;
  if (!source.isWellFormed()) {
    const { encoding } = context.options;
    const isKcat = fields.has("payload");
    if (!isKcat || (encoding === undefined && !BINARY_ESCAPE.test(source))) {
      const option = context.option("encoding");
      const fix = isKcat
        ? "set it to utf-8 to import the bytes unchanged"
        : "save the file as UTF-8";
      throw new RecordProblem(
        `The record is not valid UTF-8. Name the file's encoding with ${option}, or ${fix}.`,
        ["encoding"],
      );
    }
    context.warn("binary", "kcat printed bytes that are not UTF-8. They are imported unchanged.");
  }
  if (!isConsumerOutput(fields)) return;
  if (context.options.dialect === undefined && hasReplacedByte(source) && mayBeRpk(fields)) {
    throw new RecordProblem(
      "The record has \\ufffd, which rpk prints in place of binary data. Export it with takhin " +
        `or kcat, or set ${context.option("dialect")} to "compact" if the text is correct.`,
      ["dialect"],
    );
  }
  if (source.includes(REPLACEMENT_CHARACTER)) {
    context.warn("replacement", "The record contains U+FFFD, which may have replaced binary data.");
  }
}

function unknownField(name: string, hasValue: boolean, context: ReadContext): RecordProblem {
  const fix = hasValue ? "Remove it, or use" : 'Write {"value": {...}}, or use';
  return new RecordProblem(
    `Unknown field ${excerpt(name)}: a record has key, value, headers, timestamp and partition. ` +
      `${fix} ${context.option("table")} to import each whole object as a value.`,
    ["table"],
  );
}

function missingValue(fields: JsonFields): RecordProblem {
  const cause = isConsumerOutput(fields) ? ", which rpk omits for tombstones and empty values" : "";
  return new RecordProblem(
    `The record has no "value"${cause}. Add "value": null for a tombstone, or "value": "" for an empty value.`,
  );
}

/** Returns the field that the record has under either name. */
function either(fields: JsonFields, name: string, alias: string): JsonSource | undefined {
  if (!fields.has(name) || !fields.has(alias)) return fields.get(name) ?? fields.get(alias);
  throw new RecordProblem(`The record has both "${name}" and "${alias}". Remove one.`);
}

/** A JSON number is exact in any notation, unlike the text of a spreadsheet cell. */
function scalarText(json: JsonSource | undefined): string {
  if (json === undefined || json.kind === "null") return "";
  const isInteger = json.kind === "number" && Number.isSafeInteger(Number(json.source));
  return isInteger ? String(Number(json.source)) : json.toString();
}

function readTimestamp(fields: JsonFields, context: ReadContext): number | undefined {
  if (context.options.discardTimestamps) return undefined;
  const text = scalarText(either(fields, "timestamp", "ts"));
  const timestamp = parseTimestamp(text, context);
  // A record with an offset was read from a topic, which may have any timestamp.
  if (!fields.has("offset")) checkTimestampUnit(timestamp, text, context);
  return timestamp ?? (fields.text("timestampType") === "none" ? NO_TIMESTAMP : undefined);
}

/** Throws `RecordProblem`. */
export function jsonRecord(
  json: JsonSource,
  fields: JsonFields,
  defaultDialect: JsonDialect | undefined,
  context: ReadContext,
): FileRecord | SkipReason {
  fields.requireValid("The record");
  const value = createSlot(
    "The value",
    either(fields, "value", "payload"),
    fields.get("valueBase64"),
  );
  const hasValue = value.json !== undefined || value.base64 !== undefined;
  const { unknown } = fields;
  if (unknown !== undefined && !hasValue) throw unknownField(unknown, false, context);
  checkIntact(json, fields, context);
  const key = createSlot("The key", fields.get("key"), fields.get("keyBase64"));
  const headers = headerSlots(fields.present("headers"));
  const slots = [value, key, ...headers.map((header) => header.value)];
  const dialect = detectDialect(fields, slots, defaultDialect, context);
  if (unknown !== undefined) {
    if (dialect === "compact") throw unknownField(unknown, true, context);
    // The import API has always accepted extra fields next to those of an export.
    context.warn("unknown", `Unknown fields such as ${excerpt(unknown)} are not imported.`);
  }
  if (fields.isSet("control")) {
    if (fields.has("offset")) return "control";
    throw unknownField("control", hasValue, context);
  }
  const skipped = parseTransaction(fields.text("transaction") ?? "");
  if (skipped !== null) return skipped;
  if (!hasValue) throw missingValue(fields);
  if ((context.options.dialect ?? defaultDialect) !== "compact") {
    // A list is a plausible composite key, but an object with row numbers as names is not.
    if (key.json?.kind === "object") rejectIfStoredByColumn(json, context);
    else if (key.json?.kind === "array") warnIfStoredByColumn(json, context);
  }
  const content = dialect === "export" ? exportContent : compactContent;
  const read = (slot: Slot, name: string) =>
    fields.present(`${name}Schema`) ?? fields.present(`${name}_schema_id`)
      ? decodedContent(slot, fields, name)
      : content(slot);
  return fileRecord(
    read(key, "key"),
    read(value, "value"),
    headers.map((header) => [header.name, fileContent(content(header.value))]),
    readTimestamp(fields, context),
    parseOrigin(
      fields.text("topic") ?? "",
      scalarText(fields.get("partition")),
      scalarText(fields.get("partitionCount")),
      context,
    ),
  );
}
