/**
 * The model in which Confluent Schema Registry compares JSON Schemas: each node holds the
 * constraints for one type. A schema that has keywords for several types, or a combination next to
 * other keywords, becomes an `allOf`.
 */
import type { JsonNode } from "../../../../lib/text/json_tree.ts";
import type { TextPattern } from "./patterns.ts";

interface Common {
  /** The origin of the node, used to deduplicate identical subschemas of a combination. */
  readonly source: readonly [keyword: string, raw: JsonNode];
  readonly hasDefault: boolean;
  /** Kafka Connect's bytes, such as decimals, may change between string and number. */
  readonly isConnectBytes: boolean;
}

export interface StringNode extends Common {
  readonly kind: "string";
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly pattern?: string;
}

/** A decimal number with its exact text. */
export interface Limit {
  readonly text: string;
  readonly value: number;
}

export interface NumberNode extends Common {
  readonly kind: "number";
  readonly isInteger: boolean;
  readonly minimum?: Limit;
  readonly maximum?: Limit;
  readonly exclusiveMinimum?: Limit;
  readonly exclusiveMaximum?: Limit;
  readonly multipleOf?: Limit;
}

export interface PatternProperty {
  readonly pattern: TextPattern;
  readonly schema: SchemaNode;
}

export interface ObjectNode extends Common {
  readonly kind: "object";
  readonly properties: ReadonlyMap<string, SchemaNode>;
  readonly patternProperties: readonly PatternProperty[];
  /** False allows none, and undefined allows any. */
  readonly additionalProperties: SchemaNode | false | undefined;
  readonly unevaluatedProperties?: SchemaNode;
  readonly required: ReadonlySet<string>;
  readonly dependentRequired: ReadonlyMap<string, ReadonlySet<string>>;
  readonly dependentSchemas: ReadonlyMap<string, SchemaNode>;
  readonly minProperties?: number;
  readonly maxProperties?: number;
}

export interface ArrayNode extends Common {
  readonly kind: "array";
  /** The schema for every item. */
  readonly items?: SchemaNode;
  /** The schemas for the positional (tuple) items. */
  readonly prefixItems: readonly SchemaNode[];
  /** The schema for the items after `prefixItems`. False allows none, and undefined allows any. */
  readonly additionalItems: SchemaNode | false | undefined;
  readonly unevaluatedItems?: SchemaNode;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly minContains?: number;
  readonly maxContains?: number;
  readonly uniqueItems: boolean;
}

export interface EnumNode extends Common {
  readonly kind: "enum";
  /** Keyed by `valueKey`. */
  readonly values: ReadonlyMap<string, JsonNode>;
}

export interface ConstNode extends Common {
  readonly kind: "const";
  readonly value: string;
}

export type Criterion = "allOf" | "anyOf" | "oneOf";

export interface CombinedNode extends Common {
  readonly kind: "combined";
  readonly criterion: Criterion;
  readonly parts: readonly SchemaNode[];
}

export interface NotNode extends Common {
  readonly kind: "not";
  readonly not: SchemaNode;
}

/** A `$ref`. Its target is set after the enclosing schema is loaded. */
export interface ReferenceNode extends Common {
  readonly kind: "reference";
  target?: SchemaNode;
}

/**
 * `any` accepts every value and `never` accepts none. Changes inside a `conditional` (`if`) are
 * ignored.
 */
export interface PlainNode extends Common {
  readonly kind: "any" | "never" | "boolean" | "null" | "conditional";
}

export type SchemaNode =
  | PlainNode
  | StringNode
  | NumberNode
  | ObjectNode
  | ArrayNode
  | EnumNode
  | ConstNode
  | CombinedNode
  | NotNode
  | ReferenceNode;
