/**
 * The model of an Avro schema. `avsc` does not fit here: it drops the properties that carry Connect's
 * metadata, and rounds 64-bit defaults.
 */
import type { JsonNode } from "../json/json_parser.ts";

export const PRIMITIVES = [
  "null",
  "boolean",
  "int",
  "long",
  "float",
  "double",
  "bytes",
  "string",
] as const;

interface Annotated {
  /** The attributes that Avro itself does not define, in order. */
  readonly properties: Map<string, JsonNode>;
}

interface Named extends Annotated {
  /** For a type, this is the full name. */
  readonly name: string;
  readonly doc?: string;
}

export interface AvroField extends Named {
  readonly type: AvroType;
  readonly default?: JsonNode;
  readonly aliases?: readonly JsonNode[];
}

export interface AvroRecord extends Named {
  readonly kind: "record";
  readonly fields: AvroField[];
}

export interface AvroEnum extends Named {
  readonly kind: "enum";
  readonly symbols: readonly string[];
  readonly default?: string;
}

export interface AvroFixed extends Named {
  readonly kind: "fixed";
  readonly size: number;
}

export interface AvroUnion extends Annotated {
  readonly kind: "union";
  readonly members: readonly AvroType[];
}

export type NamedType = AvroRecord | AvroEnum | AvroFixed;

export type AvroType =
  | Annotated & { readonly kind: typeof PRIMITIVES[number] }
  | Annotated & { readonly kind: "array" | "map"; readonly items: AvroType }
  | AvroUnion
  | NamedType;

export function isNamed(type: AvroType): type is NamedType {
  return "name" in type;
}

export function unionOf(members: readonly AvroType[]): AvroUnion {
  return { kind: "union", members, properties: new Map() };
}

export function membersOf(type: AvroType): readonly AvroType[] {
  return type.kind === "union" ? type.members : [type];
}

export const simpleName = (name: string) => name.slice(name.lastIndexOf(".") + 1);
export const namespaceOf = (name: string) => name.slice(0, Math.max(0, name.lastIndexOf(".")));
