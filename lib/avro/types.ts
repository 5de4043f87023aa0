/**
 * An Avro schema as a graph of types. Named types are shared objects, so a recursive schema forms a
 * cycle. `avsc` does not fit: it drops custom attributes, rounds 64-bit numbers, and trusts the item
 * counts of corrupt data.
 */
import type { JsonNode } from "../text/json_tree.ts";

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
export type Attributes = Map<string, JsonNode>;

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
  /** Always empty, because a union has no syntax for attributes. */
  readonly attributes: Attributes;
  readonly branches: AvroType[];
}

export interface Name {
  readonly name: string;
  readonly namespace: string | null;
}

interface NamedType extends Name {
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
  readonly default: JsonNode | undefined;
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

/**
 * Splits a name. A dotted name includes its namespace, which may be empty and overrides
 * `namespace`.
 */
export function splitName(text: string, namespace: string | null): Name {
  const dot = text.lastIndexOf(".");
  if (dot < 0) return { name: text, namespace: namespace || null };
  return { name: text.slice(dot + 1), namespace: text.slice(0, dot) || null };
}

export const simpleName = (name: string): string => name.slice(name.lastIndexOf(".") + 1);

export function unionOf(branches: AvroType[]): UnionType {
  return { kind: "union", branches, attributes: new Map() };
}

export function branchesOf(type: AvroType): readonly AvroType[] {
  return type.kind === "union" ? type.branches : [type];
}
