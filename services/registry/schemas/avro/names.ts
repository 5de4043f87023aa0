/** Names of types, fields and symbols (Avro specification, "Names"). */
import { InvalidSchemaError } from "../parsed_schema.ts";

const VALID_NAME = /^[A-Za-z_][A-Za-z0-9_]*$/;

/**
 * Like Confluent Schema Registry, this accepts any name in a stored or imported schema. Throws
 * `InvalidSchemaError`.
 */
export function checkName(name: string, isStored: boolean): string {
  if (isStored || VALID_NAME.test(name)) return name;
  const problem = /^[A-Za-z_]/.test(name) ? "Illegal character in" : "Illegal initial character";
  throw new InvalidSchemaError(
    name === ""
      ? "Empty name"
      : `${problem}: ${name} (a name may contain only letters, digits and underscores, and ` +
        "must not start with a digit)",
  );
}

export interface Name {
  readonly name: string;
  readonly namespace: string | null;
}

/**
 * Splits a name. A dotted name includes its namespace, which may be empty and overrides
 * `namespace`.
 */
export function splitName(text: string, namespace: string | null): Name {
  const dot = text.lastIndexOf(".");
  if (dot < 0) return { name: text, namespace: namespace || null };
  return { name: text.slice(dot + 1), namespace: text.slice(0, dot) || null };
}
