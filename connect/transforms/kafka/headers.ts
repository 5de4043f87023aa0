/** The transformations of headers: InsertHeader, DropHeaders and HeaderFrom. */
import {
  type ConfigKey,
  customKey,
  InvalidValue,
  key,
  parseList,
} from "../../config/config_def.ts";
import { ConfigError } from "../../data/errors.ts";
import { parseString } from "../../data/parse_string.ts";
import type { StructSchema } from "../../data/schema.ts";
import {
  choiceKey,
  namesKey,
  NULL_DEFAULT_CONFIG,
  partTransformation,
  transformation,
} from "../definition.ts";
import {
  checkedHeader,
  fieldValue,
  perSchema,
  project,
  projection,
  requireField,
  requireMap,
  requireStruct,
} from "../structs.ts";

export const insertHeader = transformation({
  header: key.string({ doc: "Name of the header to add.", importance: "HIGH" }),
  "value.literal": key.string({
    doc: "Value of the header. Its type is inferred, so `42` is a number.",
    importance: "HIGH",
  }),
}, (settings) => {
  const header = { key: settings.header, ...parseString(settings["value.literal"]) };
  return (record) => ({ ...record, headers: [...record.headers, header] });
});

export const dropHeaders = transformation({
  headers: namesKey("Names of the headers to remove."),
}, (settings) => {
  const names = new Set(settings.headers);
  return (record) => ({ ...record, headers: record.headers.filter(({ key }) => !names.has(key)) });
});

/** The two lists of HeaderFrom correspond by position, so they can contain duplicates. */
function pairedListKey(doc: string): ConfigKey<readonly string[]> {
  return customKey("LIST", { doc, importance: "HIGH" }, (text) => {
    if (text === "") throw new InvalidValue("Empty list");
    return parseList(text);
  });
}

export const headerFrom = partTransformation({
  fields: pairedListKey("Fields to copy or move to headers."),
  headers: pairedListKey("Name of the header for each field, in the same order."),
  operation: choiceKey(["move", "copy"], {
    doc: "`move` removes the fields, and `copy` keeps them.",
    importance: "HIGH",
  }),
  ...NULL_DEFAULT_CONFIG,
}, ({ fields, headers: names, operation, "replace.null.with.default": usesDefault }) => {
  if (fields.length !== names.length) {
    const message = "'fields' config must have the same number of elements as 'headers' config.";
    throw new ConfigError("headers", message);
  }
  const purpose = `header ${operation}`;
  const remainder = perSchema((schema: StructSchema) =>
    projection(schema, (name) => fields.includes(name) ? null : name)
  );
  return (schema, value, record) => {
    const headers = [...record.headers];
    if (schema === null) {
      const map = requireMap(value, purpose);
      fields.forEach((field, index) => {
        headers.push({ key: names[index], schema: null, value: map.get(field) ?? null });
      });
      if (operation === "copy") return { schema, value, headers };
      const rest = new Map(map);
      for (const field of fields) rest.delete(field);
      return { schema, value: rest, headers };
    }
    const struct = requireStruct(value, purpose);
    fields.forEach((field, index) => {
      const position = requireField(struct.schema, field);
      const { schema } = struct.schema.fields[position];
      headers.push(checkedHeader(names[index], schema, fieldValue(struct, position, usesDefault)));
    });
    if (operation === "copy") return { schema, value, headers };
    const rest = project(struct, remainder(struct.schema), usesDefault);
    return { schema: rest.schema, value: rest, headers };
  };
});
