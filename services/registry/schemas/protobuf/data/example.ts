/** Generates example data for a Protobuf message, in its JSON form. */
import { SchemaDataError } from "../../parsed_schema.ts";
import { type DescField, type DescMessage, type JsonValue, ScalarType } from "../runtime.ts";

/** Messages are shared, so a small schema can expand to a huge value. */
const VALUES_MAX = 2_000;

/** Returns undefined for the well-known types that have no obvious example. */
function wellKnownExample({ name, fields }: DescMessage, nowMs: number): JsonValue | undefined {
  if (name === "Timestamp") return new Date(nowMs).toISOString();
  if (name === "Duration") return "0s";
  if (name === "Struct" || name === "Empty") return {};
  const isWrapper = fields.length === 1 && fields[0].name === "value";
  return isWrapper ? scalarExample(fields[0].scalar) : undefined;
}

function scalarExample(type: ScalarType | undefined): JsonValue {
  if (type === ScalarType.STRING) return "text";
  if (type === ScalarType.BYTES) return "";
  return type === ScalarType.BOOL ? false : 0;
}

/** Sets one field of each oneof, and omits recursive fields. Throws `SchemaDataError` if it would be too large. */
export function protobufExample(root: DescMessage, nowMs: number): string {
  let values = 0;
  const ofField = (field: DescField, enclosing: readonly DescMessage[]): JsonValue | undefined => {
    if (++values > VALUES_MAX) throw new SchemaDataError("the schema is too large for an example");
    if (field.fieldKind === "map") return {};
    const value = field.message !== undefined
      ? ofMessage(field.message, enclosing)
      : field.enum?.values[0].name ?? scalarExample(field.scalar);
    if (field.fieldKind !== "list") return value;
    return value === undefined ? [] : [value];
  };
  const ofMessage = (
    type: DescMessage,
    enclosing: readonly DescMessage[],
  ): JsonValue | undefined => {
    if (enclosing.includes(type)) return undefined;
    if (type.typeName.startsWith("google.protobuf.")) return wellKnownExample(type, nowMs);
    const entries = type.fields
      .filter((field) => field.oneof === undefined || field.oneof.fields[0] === field)
      .map((field) => [field.jsonName, ofField(field, [...enclosing, type])]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  };
  return JSON.stringify(ofMessage(root, []) ?? {});
}
