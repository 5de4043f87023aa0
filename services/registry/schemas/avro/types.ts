/**
 * An Avro schema as a graph of types. Named types are shared objects, so a recursive schema forms a
 * cycle.
 */
import type { Json } from "./json.ts";

const PRIMITIVES = [
  "null",
  "boolean",
  "int",
  "long",
  "float",
  "double",
  "bytes",
  "string",
] as const;
export type PrimitiveName = typeof PRIMITIVES[number];

/** Custom attributes, including logical types, in source order. */
export type Attributes = readonly (readonly [name: string, value: Json])[];

export interface PrimitiveType {
  readonly kind: PrimitiveName;
  readonly attributes: Attributes;
}

export interface ArrayType {
  readonly kind: "array";
  readonly attributes: Attributes;
  items: AvroType;
}

export interface MapType {
  readonly kind: "map";
  readonly attributes: Attributes;
  values: AvroType;
}

export interface UnionType {
  readonly kind: "union";
  readonly branches: AvroType[];
}

interface NamedType {
  readonly name: string;
  readonly namespace: string | null;
  readonly doc: string | null;
  /** Full names. */
  readonly aliases: readonly string[];
  readonly attributes: Attributes;
}

export interface FixedType extends NamedType {
  readonly kind: "fixed";
  /** In bytes. */
  readonly size: number;
}

export interface EnumType extends NamedType {
  readonly kind: "enum";
  readonly symbols: readonly string[];
  readonly default: string | null;
}

export interface Field {
  readonly name: string;
  type: AvroType;
  readonly doc: string | null;
  /** Undefined if the field has no default. */
  readonly default: Json | undefined;
  readonly order: "ascending" | "descending" | "ignore";
  readonly aliases: readonly string[];
  readonly attributes: Attributes;
}

export interface RecordType extends NamedType {
  readonly kind: "record";
  /** Whether it was declared as an `error`, which otherwise behaves like a record. */
  readonly isError: boolean;
  readonly fields: Field[];
}

export type NamedAvroType = RecordType | EnumType | FixedType;
export type AvroType = PrimitiveType | ArrayType | MapType | UnionType | NamedAvroType;

export function isPrimitive(name: string): name is PrimitiveName {
  return (PRIMITIVES as readonly string[]).includes(name);
}

export function isNamed(type: AvroType): type is NamedAvroType {
  return type.kind === "record" || type.kind === "enum" || type.kind === "fixed";
}

export function qualify(name: string, namespace: string | null): string {
  return namespace === null ? name : `${namespace}.${name}`;
}

/**
 * Returns the name that identifies a union branch: the full name of a named type, or else its kind.
 */
export function fullName(type: AvroType): string {
  return isNamed(type) ? qualify(type.name, type.namespace) : type.kind;
}
