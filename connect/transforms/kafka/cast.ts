/** Cast, which converts fields, or a whole key or value, to another primitive type. */
import { customKey, InvalidValue, parseList } from "../../config/config_def.ts";
import { typeName } from "../../data/check_value.ts";
import { Decimal } from "../../data/decimal.ts";
import { DataError } from "../../data/errors.ts";
import { LogicalType, type Schema, type SchemaMetadata } from "../../data/schema.ts";
import type { Value } from "../../data/value.ts";
import { convertToString } from "../../data/value_text.ts";
import {
  NULL_DEFAULT_CONFIG,
  type PartTransform,
  partTransformation,
  splitAt,
} from "../definition.ts";
import {
  checkedStruct,
  fieldValues,
  inheritedMetadata,
  perSchema,
  requireMap,
  requireStruct,
  requireStructSchema,
  structSchema,
} from "../structs.ts";
import { convertNumber, parseNumber, toSchemaless } from "./numbers.ts";

const PURPOSE = "cast types";
const TYPES = [
  "int8",
  "int16",
  "int32",
  "int64",
  "float32",
  "float64",
  "boolean",
  "string",
] as const;
const LOGICAL_NAMES: ReadonlySet<string | undefined> = new Set(Object.values(LogicalType));

type CastType = (typeof TYPES)[number];
type FieldCasts = ReadonlyMap<string, CastType>;

function parseType(text: string): CastType {
  const type = TYPES.find((type) => type === text.trim().toLowerCase());
  if (type !== undefined) return type;
  throw new InvalidValue(`Invalid type found in casting spec: ${text}. Use ${TYPES.join(", ")}`);
}

function parseSpec(text: string): CastType | FieldCasts {
  const entries = parseList(text).map((entry) => splitAt(entry, ":"));
  if (entries.length === 0) throw new InvalidValue("Must specify at least one field to cast.");
  if (entries.length === 1 && entries[0].length === 1) return parseType(entries[0][0]);
  if (entries.some((parts) => parts.length !== 2)) {
    throw new InvalidValue("Expected a single type, or a list of field:type pairs");
  }
  return new Map(entries.map(([field, type]) => [field.trim(), parseType(type)]));
}

/** `subject` names the value in an error message. */
function castValue(schema: Schema | null, value: Value, type: CastType, subject: string): Value {
  if (value === null) return null;
  const isScalar = typeof value !== "object" || value instanceof Decimal;
  if (type === "string" && (isScalar || value instanceof Uint8Array)) {
    return convertToString(schema, value);
  }
  if (!isScalar || type === "string") {
    throw new DataError(`Cannot cast ${subject} from ${typeName(value)} to ${type}`);
  }
  const source = typeof value === "boolean" ? Number(value) : value;
  if (type === "boolean") {
    if (typeof source === "string") return source.toLowerCase() === "true";
    return convertNumber(source, "int64") !== 0n;
  }
  const number = typeof source === "string"
    ? parseNumber(source, type)
    : convertNumber(source, type);
  if (number === null) {
    throw new DataError(`Cannot cast ${subject} to ${type}: it is out of range or not a number`);
  }
  return schema === null ? toSchemaless(number, type) : number;
}

function castSchema(
  input: Schema,
  type: CastType,
  subject: string,
  metadata?: SchemaMetadata,
): Schema {
  const defaultValue = castValue(input, input.defaultValue ?? null, type, subject);
  return {
    ...metadata,
    type,
    optional: input.optional,
    ...(defaultValue !== null && { defaultValue }),
  };
}

function castWhole(type: CastType): PartTransform {
  const schemaOf = perSchema((input: Schema) => {
    // Java keeps the name of a logical type, so its converters then reject the value.
    const metadata = LOGICAL_NAMES.has(input.name) ? undefined : inheritedMetadata(input);
    return castSchema(input, type, "the value", metadata);
  });
  return (schema, value) => {
    if (value === null) return { schema, value };
    return {
      schema: schema && schemaOf(schema),
      value: castValue(schema, value, type, "the value"),
    };
  };
}

function castFields(casts: FieldCasts, usesDefault: boolean): PartTransform {
  const planOf = perSchema((schema: Schema) => {
    const input = requireStructSchema(schema, PURPOSE);
    if (input.defaultValue !== undefined) {
      throw new DataError("Cannot cast a struct with a default");
    }
    const fields = [...input.fields];
    const steps = input.fields.flatMap(({ name, schema }, index) => {
      const type = casts.get(name);
      if (type === undefined) return [];
      const subject = `field ${name}`;
      fields[index] = { name, schema: castSchema(schema, type, subject) };
      return [{ index, schema, type, subject }];
    });
    const metadata = { ...inheritedMetadata(input), optional: input.optional };
    return { output: structSchema(fields, metadata), steps };
  });
  return (schema, value) => {
    if (value === null) return { schema, value };
    if (schema === null) {
      const map = new Map(requireMap(value, PURPOSE));
      for (const [name, type] of casts) {
        map.set(name, castValue(null, map.get(name) ?? null, type, `field ${name}`));
      }
      return { schema, value: map };
    }
    const { output, steps } = planOf(schema);
    const values = fieldValues(requireStruct(value, PURPOSE), usesDefault);
    for (const { index, schema, type, subject } of steps) {
      values[index] = castValue(schema, values[index], type, subject);
    }
    return { schema: output, value: checkedStruct(output, values) };
  };
}

export const cast = partTransformation(
  {
    spec: customKey("LIST", {
      doc: "Fields to cast, as `field:type`, or a single type for the whole key or value. " +
        `The types are ${TYPES.join(", ")}.`,
      importance: "HIGH",
    }, parseSpec),
    ...NULL_DEFAULT_CONFIG,
  },
  ({ spec, "replace.null.with.default": usesDefault }) =>
    typeof spec === "string" ? castWhole(spec) : castFields(spec, usesDefault),
);
