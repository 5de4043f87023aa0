/** Extracts a schema's record name, for the subject name strategies that use it. */
import type { SchemaType } from "../../registry/schemas/parsed_schema.ts";

interface Named {
  readonly name?: unknown;
  readonly namespace?: unknown;
  readonly title?: unknown;
}

function parseNamedSchema(text: string): Named {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {}; // The registry reports the syntax error.
  }
}

function avroName({ name, namespace }: Named): string | null {
  if (typeof name !== "string") return null;
  return typeof namespace === "string" && namespace !== "" && !name.includes(".")
    ? `${namespace}.${name}`
    : name;
}

/** Returns the fully qualified name of the first Protobuf message. */
function messageName(text: string): string | null {
  const code = text.replace(/\/\/.*|\/\*[\s\S]*?(?:\*\/|$)/g, "");
  const message = /(?:^|[;}\s])message\s+(\w+)/.exec(code)?.[1];
  const scope = /(?:^|[;\s])package\s+([\w.]+)\s*;/.exec(code)?.[1];
  return message === undefined ? null : scope === undefined ? message : `${scope}.${message}`;
}

/** Returns null if the schema has no name. */
export function recordName(
  { type, text }: { readonly type: SchemaType; readonly text: string },
): string | null {
  if (type === "PROTOBUF") return messageName(text);
  const schema = parseNamedSchema(text);
  if (type === "AVRO") return avroName(schema);
  return typeof schema.title === "string" ? schema.title : null;
}
