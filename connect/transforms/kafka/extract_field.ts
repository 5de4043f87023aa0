/** ExtractField, which replaces a struct or map with one of its fields. */
import { InvalidValue, key } from "../../config/config_def.ts";
import { DataError } from "../../data/errors.ts";
import { fieldIndex, type Schema } from "../../data/schema.ts";
import { compileKey, NULL_DEFAULT_CONFIG, partTransformation } from "../definition.ts";
import {
  fieldValue,
  perSchema,
  requireMap,
  requireStruct,
  requireStructSchema,
} from "../structs.ts";

const PURPOSE = "field extraction";

/** A backtick closes a name only before a dot or at the end, and not after a backslash. */
const QUOTED_STEP = /^`(.*?)(?<!\\)`(?=\.|$)/s;

/** Parses a path in syntax V2 (KIP-821). */
function parsePath(path: string): string[] {
  const steps: string[] = [];
  for (let position = 0; position <= path.length;) {
    const rest = path.slice(position);
    const match = rest.startsWith("`") ? QUOTED_STEP.exec(rest) : /^[^.]*/.exec(rest);
    if (match === null) {
      throw new InvalidValue(`Incomplete backtick pair at position ${position} of the path`);
    }
    steps.push(match[1]?.replaceAll("\\`.", "`.") ?? match[0]);
    position += match[0].length + 1;
  }
  return steps;
}

/** Returns the schema at the end of a path, and the position of each field on the way. */
function resolve(root: Schema, steps: readonly string[], path: string) {
  let schema = root;
  const indexes = steps.map((step) => {
    const parent = requireStructSchema(schema, PURPOSE);
    const index = fieldIndex(parent, step);
    if (index < 0) throw new DataError(`Unknown field: ${path}`);
    schema = parent.fields[index].schema;
    return index;
  });
  return { schema, indexes };
}

export const extractField = partTransformation({
  field: key.string({ doc: "Field to extract." }),
  ...NULL_DEFAULT_CONFIG,
  "field.syntax.version": key.oneOf(["V1", "V2"], {
    doc: "With `V2`, dots in `field` separate nested fields, and backticks quote a name with dots.",
    default: "V1",
    importance: "HIGH",
  }),
}, ({ field, "field.syntax.version": syntax, "replace.null.with.default": usesDefault }) => {
  const steps = syntax === "V1" ? [field] : compileKey("field", field, parsePath);
  const targetOf = perSchema((schema: Schema) => resolve(schema, steps, field));
  return (schema, root) => {
    let value = root;
    if (schema === null) {
      for (const step of steps) {
        if (value !== null) value = requireMap(value, PURPOSE).get(step) ?? null;
      }
      return { schema, value };
    }
    const target = targetOf(schema);
    for (let depth = 0; depth < steps.length && value !== null; depth++) {
      // Java applies the defaults of enclosing structs regardless of the setting.
      const isParent = depth < steps.length - 1;
      value = fieldValue(
        requireStruct(value, PURPOSE),
        target.indexes[depth],
        usesDefault || isParent,
      );
    }
    return { schema: target.schema, value };
  };
});
