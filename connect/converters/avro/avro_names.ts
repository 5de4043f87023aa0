/** The names by which Confluent's converter represents Avro's types in Connect, and Connect's in Avro. */
import { DataError } from "../../data/errors.ts";
import type { Schema } from "../../data/schema.ts";
import type { AvroOptions } from "./avro_options.ts";

const NAMESPACE = "io.confluent.connect.avro";

export const TypeName = {
  unnamed: `${NAMESPACE}.ConnectDefault`,
  mapEntry: `${NAMESPACE}.MapEntry`,
  union: `${NAMESPACE}.Union`,
  anything: `${NAMESPACE}.Anything`,
} as const;

/** Parameters of a Connect schema. A prefix is followed by the name of a symbol, an enum or a field. */
export const Parameter = {
  enum: `${NAMESPACE}.Enum`,
  symbolPrefix: `${NAMESPACE}.Enum.`,
  enumDocPrefix: `${NAMESPACE}.enum.doc.`,
  enumDefaultPrefix: `${NAMESPACE}.enum.default.`,
  recordDoc: `${NAMESPACE}.record.doc`,
  fieldDocPrefix: `${NAMESPACE}.field.doc.`,
  /** Marks a default that belongs to the Avro field, not to its type. */
  isFieldDefault: `${NAMESPACE}.field.default`,
  fixedSize: "connect.fixed.size",
  precision: "connect.decimal.precision",
} as const;

export const DEFAULT_PRECISION = 64;

/** A union is a struct with an optional field for each member. */
export function isUnionStruct(schema: Schema): boolean {
  return schema.type === "struct" && schema.name === TypeName.union;
}

/** URL-encodes a name as Java does, and then replaces each invalid character. */
function scrub(name: string): string {
  const scrubbed = name.replace(/\W/gu, (character) => {
    if (" .*-".includes(character)) return "_";
    return new TextEncoder().encode(character).toHex().toUpperCase().replace(/../g, "_$&");
  });
  return /^\d/.test(scrubbed) ? `x${scrubbed}` : scrubbed;
}

export function scrubbedName(name: string, options: AvroOptions): string {
  return options["scrub.invalid.names"] ? scrub(name) : name;
}

export function scrubbedFullName(name: string, options: AvroOptions): string {
  return name.split(".").map((part) => scrubbedName(part, options)).join(".");
}

/** Throws `DataError` unless Java accepts `part` of `name`, which allows letters outside ASCII. */
export function checkName(part: string, name: string): void {
  if (/^[\p{L}_][\p{L}\p{Nd}_]*$/u.test(part)) return;
  throw new DataError(
    `"${name}" is not a valid Avro name. Set scrub.invalid.names=true on the converter, or rename it.`,
  );
}
