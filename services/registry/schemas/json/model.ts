/**
 * What a JSON Schema says, in the form in which Confluent's registry compares it: one node for what is said
 * about one type. A schema with keywords for several types, or with `allOf` beside others, is an `allOf`.
 */
import type { JsonValue } from "./json_text.ts";
import type { TextPattern } from "./patterns.ts";

interface Common {
  /** Where it is from. Parts of one combination that say the same count once. */
  readonly source: readonly [keyword: string, raw: JsonValue];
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

/** A decimal number, whole with its text. */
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
  /** False: none; undefined: any. */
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
  /** What every item is. */
  readonly items?: SchemaNode;
  /** What the first items are, one by one. */
  readonly prefixItems: readonly SchemaNode[];
  /** What the items after these are. False: there are none; undefined: anything. */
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
  /** By what makes two values equal. */
  readonly values: ReadonlyMap<string, JsonValue>;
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

/** Another schema, by `$ref`. Its target is set once all is read. */
export interface ReferenceNode extends Common {
  readonly kind: "reference";
  target?: SchemaNode;
}

/** `any` takes everything, `never` nothing; of `conditional` (`if`) no change is a difference. */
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
