/** The transformations that rearrange fields without changing them: ReplaceField, HoistField, ValueToKey and SetSchemaMetadata. */
import { customKey, InvalidValue, key, parseList } from "../../config/config_def.ts";
import { ConfigError, DataError } from "../../data/errors.ts";
import { fieldIndex, type Schema, type StructSchema } from "../../data/schema.ts";
import type { Value } from "../../data/value.ts";
import { inHashMapOrder } from "../../data/value_text.ts";
import {
  namesKey,
  NULL_DEFAULT_CONFIG,
  parseNames,
  partTransformation,
  splitAt,
  transformation,
} from "../definition.ts";
import {
  checkedStruct,
  fieldValues,
  perSchema,
  project,
  type Projection,
  projection,
  requireMap,
  requireStruct,
  requireStructSchema,
  structSchema,
} from "../structs.ts";

function parseRenames(text: string): ReadonlyMap<string, string> {
  return new Map(
    parseList(text).map((mapping) => {
      const parts = splitAt(mapping, ":");
      if (parts.length !== 2) throw new InvalidValue(`Invalid rename mapping: ${mapping}`);
      return [parts[0], parts[1]];
    }),
  );
}

export const replaceField = partTransformation({
  exclude: customKey(
    "LIST",
    { doc: "Fields to remove. Overrides `include`.", default: "" },
    parseNames,
  ),
  include: customKey("LIST", { doc: "Fields to keep (default: all).", default: "" }, parseNames),
  renames: customKey("LIST", { doc: "Fields to rename, as `old:new`.", default: "" }, parseRenames),
  ...NULL_DEFAULT_CONFIG,
  // Kafka 4 ignores these two keys, which would pass on the fields that they were meant to remove.
  blacklist: customKey(
    "LIST",
    { doc: "Former name of `exclude`.", default: "", importance: "LOW" },
    parseNames,
  ),
  whitelist: customKey(
    "LIST",
    { doc: "Former name of `include`.", default: "", importance: "LOW" },
    parseNames,
  ),
}, (settings) => {
  const excluded = new Set<Value>(
    settings.exclude.length > 0 ? settings.exclude : settings.blacklist,
  );
  const included = new Set<Value>(
    settings.include.length > 0 ? settings.include : settings.whitelist,
  );
  const renames: ReadonlyMap<Value, string> = settings.renames;
  const isKept = (name: Value) =>
    !excluded.has(name) && (included.size === 0 || included.has(name));
  const projectionOf = perSchema((schema: StructSchema) =>
    projection(schema, (name) => isKept(name) ? renames.get(name) ?? name : null)
  );
  return (schema, value) => {
    if (value === null) return { schema, value };
    if (schema === null) {
      const replaced = new Map<Value, Value>();
      for (const [name, item] of requireMap(value, "field replacement")) {
        if (isKept(name)) replaced.set(renames.get(name) ?? name, item);
      }
      return { schema, value: replaced };
    }
    const struct = requireStruct(value, "field replacement");
    const replaced = project(
      struct,
      projectionOf(struct.schema),
      settings["replace.null.with.default"],
    );
    return { schema: replaced.schema, value: replaced };
  };
});

export const hoistField = partTransformation({
  field: key.string({ doc: "Name of the only field of the new struct or map." }),
}, ({ field }) => {
  const wrapperOf = perSchema((schema: Schema) => structSchema([{ name: field, schema }]));
  return (schema, value) => {
    if (schema === null) return { schema, value: new Map([[field, value]]) };
    const wrapper = wrapperOf(schema);
    return { schema: wrapper, value: checkedStruct(wrapper, [value]) };
  };
});

function keyProjection(schema: StructSchema, fields: readonly string[]): Projection {
  const indexes = fields.map((field) => {
    const index = fieldIndex(schema, field);
    if (index < 0) throw new DataError(`Field does not exist: ${field}`);
    return index;
  });
  return { schema: structSchema(indexes.map((index) => schema.fields[index])), indexes };
}

export const valueToKey = transformation({
  fields: namesKey("Fields of the value that form the new key."),
  ...NULL_DEFAULT_CONFIG,
}, ({ fields, "replace.null.with.default": usesDefault }) => {
  const purpose = "copying fields from value to key";
  const projectionOf = perSchema((schema: StructSchema) => keyProjection(schema, fields));
  // The order of the entries determines the key's bytes, and so its partition.
  const ordered = inHashMapOrder(new Map(fields.map((field) => [field, null])), 1);
  return (record) => {
    if (record.valueSchema === null) {
      const map = requireMap(record.value, purpose);
      const key = new Map(ordered.map(([field]) => [field, map.get(field) ?? null]));
      return { ...record, keySchema: null, key };
    }
    const struct = requireStruct(record.value, purpose);
    const key = project(struct, projectionOf(struct.schema), usesDefault);
    return { ...record, keySchema: key.schema, key };
  };
});

export const setSchemaMetadata = partTransformation(
  {
    "schema.name": key.string({ doc: "Schema name to set.", default: null, importance: "HIGH" }),
    "schema.version": key.int({ doc: "Schema version to set.", default: null, importance: "HIGH" }),
    ...NULL_DEFAULT_CONFIG,
  },
  (
    { "schema.name": name, "schema.version": version, "replace.null.with.default": usesDefault },
  ) => {
    if (name === null && version === null) {
      throw new ConfigError("schema.name", "Neither schema name nor version configured");
    }
    const purpose = "updating schema metadata";
    const renamedOf = perSchema((schema: Schema): StructSchema => ({
      ...requireStructSchema(schema, purpose),
      ...(name !== null && { name }),
      ...(version !== null && { version }),
    }));
    return (schema, value) => {
      if (schema === null && value === null) return { schema, value };
      if (schema === null) throw new DataError(`Schema required for [${purpose}]`);
      const renamed = renamedOf(schema);
      if (value === null) return { schema: renamed, value };
      const values = fieldValues(requireStruct(value, purpose), usesDefault);
      return { schema: renamed, value: checkedStruct(renamed, values) };
    };
  },
);
