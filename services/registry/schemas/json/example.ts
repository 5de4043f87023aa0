/**
 * Generates example data for a JSON Schema. It ignores patterns and most combinations of constraints, so the
 * user may have to correct it.
 */
import { SchemaDataError } from "../parsed_schema.ts";
import { writeJson } from "./json_text.ts";
import type { NumberNode, SchemaNode } from "./model.ts";

/** References are shared, so a small schema can expand to a huge value. */
const VALUES_MAX = 2_000;
const STRING_LENGTH_MAX = 256;

function numberExample(node: NumberNode): string {
  const { minimum, exclusiveMinimum, maximum, exclusiveMaximum } = node;
  const low = exclusiveMinimum ? Math.floor(exclusiveMinimum.value) + 1 : minimum?.value;
  const high = exclusiveMaximum ? Math.ceil(exclusiveMaximum.value) - 1 : maximum?.value;
  return JSON.stringify(Math.min(Math.max(0, low ?? 0), high ?? Infinity));
}

/** Omits recursive properties. Throws `SchemaDataError` if the example would be too large. */
export function jsonExample(root: SchemaNode): string {
  let values = 0;
  const example = (node: SchemaNode | undefined, path: readonly SchemaNode[]): string | null => {
    if (node === undefined || path.includes(node)) return null;
    if (++values > VALUES_MAX) throw new SchemaDataError("the schema is too large for an example");
    const child = (each: SchemaNode | undefined) => example(each, [...path, node]);
    switch (node.kind) {
      case "string": {
        const length = Math.min(node.minLength ?? 0, STRING_LENGTH_MAX);
        return JSON.stringify("text".padEnd(length, "t").slice(0, node.maxLength));
      }
      case "number":
        return numberExample(node);
      case "boolean":
        return "false";
      case "enum":
        return writeJson([...node.values.values()][0] ?? null);
      case "array":
        return `[${child(node.items) ?? ""}]`;
      case "object": {
        const members = [...node.properties].flatMap(([name, property]) => {
          const value = child(property);
          return value === null ? [] : [`${JSON.stringify(name)}:${value}`];
        });
        return `{${members.join(",")}}`;
      }
      case "combined": {
        const { parts } = node;
        const typed = parts.find(({ kind }) => kind !== "null" && kind !== "any");
        return child(parts.find(({ kind }) => kind === "enum") ?? typed ?? parts[0]);
      }
      case "reference":
        return child(node.target);
      case "never":
        return null;
      default:
        return "null";
    }
  };
  return example(root, []) ?? "null";
}
