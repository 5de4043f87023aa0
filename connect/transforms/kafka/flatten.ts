/** Flatten, which replaces nested structs or maps with fields that are named after their paths. */
import { key } from "../../config/config_def.ts";
import { typeName } from "../../data/check_value.ts";
import { DataError } from "../../data/errors.ts";
import type { Field, StructSchema } from "../../data/schema.ts";
import { Struct, type Value } from "../../data/value.ts";
import { partTransformation } from "../definition.ts";
import {
  fieldValue,
  inheritedMetadata,
  perSchema,
  requireMap,
  requireStruct,
  structSchema,
} from "../structs.ts";

const PURPOSE = "flattening";

type Join = (prefix: string, name: string) => string;

function flattenMap(
  map: ReadonlyMap<Value, Value>,
  prefix: string,
  join: Join,
  output: Map<Value, Value>,
): void {
  for (const [name, value] of map) {
    if (typeof name !== "string") {
      throw new DataError(`Flatten transformation does not support ${typeName(name)} keys`);
    }
    const path = join(prefix, name);
    if (value instanceof Struct || value instanceof Date) {
      throw new DataError(
        `Flatten transformation does not support ${typeName(value)} for record without schemas ` +
          `(for field ${path}).`,
      );
    }
    if (value instanceof Map) flattenMap(value, path, join, output);
    else output.set(path, value);
  }
}

/** The fields inherit `optional` and the default from the struct that contains them. */
function flatFields(parent: StructSchema, prefix: string, join: Join): Field[] {
  return parent.fields.flatMap((field, index) => {
    const name = join(prefix, field.name);
    const defaultValue = field.schema.defaultValue ??
      (parent.defaultValue instanceof Struct ? parent.defaultValue.values[index] : null);
    const schema = {
      ...field.schema,
      optional: parent.optional || field.schema.optional,
      ...(defaultValue !== null && { defaultValue }),
    };
    if (schema.type === "map") {
      throw new DataError(
        `Flatten transformation does not support MAP for record with schemas (for field ${name}).`,
      );
    }
    return schema.type === "struct" ? flatFields(schema, name, join) : [{ name, schema }];
  });
}

/** A null struct contributes null for each of its fields, without defaults. */
function flattenStruct(schema: StructSchema, struct: Struct | null, output: Value[]): void {
  schema.fields.forEach((field, index) => {
    if (field.schema.type === "struct") {
      flattenStruct(field.schema, (struct?.values[index] ?? null) as Struct | null, output);
    } else {
      output.push(struct === null ? null : fieldValue(struct, index, true));
    }
  });
}

export const flatten = partTransformation({
  delimiter: key.string({ doc: "Separator between the names of nested fields.", default: "." }),
}, ({ delimiter }) => {
  const join: Join = (prefix, name) => prefix === "" ? name : prefix + delimiter + name;
  const flatSchemaOf = perSchema((schema: StructSchema) =>
    structSchema(flatFields(schema, "", join), inheritedMetadata(schema))
  );
  return (schema, value) => {
    if (value === null) return { schema, value };
    if (schema === null) {
      const flat = new Map<Value, Value>();
      flattenMap(requireMap(value, PURPOSE), "", join, flat);
      return { schema, value: flat };
    }
    const struct = requireStruct(value, PURPOSE);
    const flatSchema = flatSchemaOf(schema as StructSchema);
    const values: Value[] = [];
    flattenStruct(struct.schema, struct, values);
    return { schema: flatSchema, value: new Struct(flatSchema, values) };
  };
});
